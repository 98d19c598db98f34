/* The handler of fatal signals. The heap may be corrupt, and the current trace locked or already destroyed, so the
 * handler uses neither: it writes to standard error itself, and libbacktrace allocates with mmap. */
#include "common/crash/crash.h"

#include "common/base/assert.h"
#include "common/base/version.h"
#include "common/crash/threads.h"
#include "common/trace/line.h"

#include <backtrace.h>
#include <dlfcn.h>
#include <inttypes.h>
#include <link.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#define FRAMES_MAX 64
#define WRITE_TIMEOUT_SECONDS 5
/* For any other step. Reading debug information takes seconds on an overloaded machine. */
#define STEP_TIMEOUT_SECONDS 20
#define KILL_DELAY_SECONDS 2
#define BUILD_ID_BYTES_MAX 32

/* Like trace_error. tests/references/log_events.py knows this name. */
#define trace_crash(event, ...) write_event(event, (const struct trace_field[]){__VA_ARGS__, trace_end()})

/* Global, because a signal handler has no context. */
static struct {
    enum trace_format format;
    char from[32];
    char build_id[2 * BUILD_ID_BYTES_MAX + 1];
    struct backtrace_state *symbols;
    struct sigaction previous[NSIG];
    timer_t kill_timer;
    bool has_kill_timer;
    atomic_int signal; /* that is being reported; 0 before a crash */
} crash;

struct frame {
    int depth;
    const char *symbol; /* NULL if unknown */
    bool written;       /* it has a line in the log */
};

/* Schedules a SIGKILL; 0 cancels it. */
static void kill_after(unsigned seconds)
{
    if (crash.has_kill_timer) {
        (void)timer_settime(crash.kill_timer, 0, &(struct itimerspec){.it_value.tv_sec = seconds}, NULL);
    }
}

/* The alarm may go to a thread that waits for a hung disk and cannot handle it. SIGKILL then ends the others. */
static void set_deadline(unsigned seconds)
{
    (void)alarm(seconds);
    kill_after(seconds + KILL_DELAY_SECONDS);
}

static void limit_assertion_message(void)
{
    kill_after(WRITE_TIMEOUT_SECONDS);
}

static void write_event(const char *event, const struct trace_field *fields)
{
    const struct trace_field head[] = {T_TEXT("level", "error"), T_TEXT("from", crash.from), T_TEXT("event", event)};
    struct trace_line line;

    trace_line_begin(&line, crash.format);
    trace_line_time(&line, trace_options_stderr().wall_ms(NULL));
    for (size_t i = 0; i < ARRAY_COUNT(head); i++) {
        trace_line_field(&line, &head[i]);
    }
    for (; fields->kind != TRACE_END; fields++) {
        trace_line_field(&line, fields);
    }
    trace_line_end(&line);
    set_deadline(WRITE_TIMEOUT_SECONDS);
    (void)!write(STDERR_FILENO, line.text, line.size);
    set_deadline(STEP_TIMEOUT_SECONDS);
}

/* A frame without symbols is still written, with its address. */
static void ignore_error(void *context UNUSED, const char *message UNUSED, int error UNUSED)
{
}

static void keep_symbol(void *context, uintptr_t pc UNUSED, const char *name, uintptr_t at UNUSED,
                        uintptr_t size UNUSED)
{
    ((struct frame *)context)->symbol = name;
}

/* With debug information, a frame has a line for each function that was inlined into it. */
static int write_function(void *context, uintptr_t pc, const char *file, int line, const char *function)
{
    struct frame *frame = context;
    const char *name = function != NULL ? function : frame->symbol;
    Dl_info module;
    char address[128];

    if (dladdr((void *)pc, &module) == 0) { /* NOLINT(performance-no-int-to-ptr) */
        module = (Dl_info){.dli_fname = ""};
    }
    (void)snprintf(address, sizeof(address), "%s+0x%" PRIxPTR, basename(module.dli_fname),
                   pc - (uintptr_t)module.dli_fbase);
    if (file != NULL) {
        trace_crash("stack_frame", T_INT("depth", frame->depth), T_TEXT("function", name), T_TEXT("address", address),
                    T_TEXT("file", file), T_INT("line", line));
    } else {
        trace_crash("stack_frame", T_INT("depth", frame->depth), T_TEXT("function", name), T_TEXT("address", address));
    }
    frame->written = true;
    return 0;
}

/* Frames are written as they are found, because unwinding a corrupt stack may fault. Nonzero ends the walk. */
static int write_frame(void *context, uintptr_t pc)
{
    int *depth = context;
    struct frame frame = {.depth = *depth};

    if (pc == UINTPTR_MAX) { /* the outermost frame has no return address */
        return 1;
    }
    (void)backtrace_syminfo(crash.symbols, pc, keep_symbol, ignore_error, &frame);
    (void)backtrace_pcinfo(crash.symbols, pc, write_function, ignore_error, &frame);
    if (!frame.written) {
        (void)write_function(&frame, pc, NULL, 0, NULL);
    }
    return ++*depth == FRAMES_MAX;
}

static void write_summary(const siginfo_t *info)
{
    char thread[16] = "";
    char name[16];
    char cause[48];

    (void)prctl(PR_GET_NAME, thread);
    (void)snprintf(name, sizeof(name), "SIG%s", sigabbrev_np(info->si_signo));
    if (info->si_code > 0) {
        (void)snprintf(cause, sizeof(cause), "fault at 0x%" PRIxPTR, (uintptr_t)info->si_addr);
    } else if (info->si_pid == getpid()) {
        (void)snprintf(cause, sizeof(cause), "raised by the server");
    } else {
        (void)snprintf(cause, sizeof(cause), "sent by process %d", (int)info->si_pid);
    }
    trace_crash("crashed", T_TEXT("signal", name), T_TEXT("cause", cause), T_TEXT("version", MILLRACE_VERSION),
                T_TEXT("build", MILLRACE_BUILD), T_TEXT("build_id", crash.build_id), T_TEXT("thread", thread),
                T_INT("thread_id", gettid()));
}

/* The unwinder cannot start at an address without code. Right after a call the stack is the same whatever the target
 * was, so the entry of this function stands in for such an address, and its name appears in the report. */
static void invalid_function_pointer(void)
{
    UNREACHABLE();
}

/* Changes the interrupted program counter to `to` if it is `from`, and returns whether it was. */
static bool replace_pc(ucontext_t *context UNUSED, uintptr_t from UNUSED, uintptr_t to UNUSED)
{
#if defined(__x86_64__)
    if ((uintptr_t)context->uc_mcontext.gregs[REG_RIP] == from) {
        context->uc_mcontext.gregs[REG_RIP] = (greg_t)to;
        return true;
    }
#elif defined(__aarch64__)
    if (context->uc_mcontext.pc == from) {
        context->uc_mcontext.pc = to;
        return true;
    }
#endif
    return false;
}

/* Keeps a thread from ending the process during another thread's report: by a second crash, or by exit(0). */
static void wait_if_crashing(void)
{
    while (atomic_load(&crash.signal) != 0) {
        (void)pause();
    }
}

static void abandon_report(int alarm_signal UNUSED)
{
    const sigset_t signals = crash_signals();
    const int number = atomic_load(&crash.signal);

    kill_after(0);
    (void)signal(number, SIG_DFL);
    (void)pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
    (void)raise(number);
    _exit(128 + number); /* process 1 of a container is immune to its own signals */
}

static void handle_fatal_signal(int number, siginfo_t *info, void *context)
{
    const uintptr_t stand_in = (uintptr_t)invalid_function_pointer;
    int none = 0;
    int depth = 0;

    if (!atomic_compare_exchange_strong(&crash.signal, &none, number)) {
        wait_if_crashing();
    }
    (void)sigaction(SIGALRM, &(struct sigaction){.sa_handler = abandon_report}, NULL);
    set_deadline(STEP_TIMEOUT_SECONDS);
    (void)trace_options_stderr().flush(NULL);
    write_summary(info);
    const bool replaced = number == SIGSEGV && replace_pc(context, (uintptr_t)info->si_addr, stand_in);

    /* Skips this function and the signal trampoline. */
    (void)backtrace_simple(crash.symbols, 2, write_frame, ignore_error, &depth);
    if (replaced) {
        (void)replace_pc(context, stand_in, (uintptr_t)info->si_addr);
    }
    if ((crash.previous[number].sa_flags & SA_SIGINFO) != 0) {
        crash.previous[number].sa_sigaction(number, info, context); /* a sanitizer's handler */
    }
    kill_after(0); /* it would cut a long core dump short */
    /* In process 1 of a container, abort() ends with one of these faults, which must not enter this handler again. */
    (void)signal(SIGSEGV, SIG_DFL);
    (void)signal(SIGTRAP, SIG_DFL);
    /* The signal stays blocked until the handler returns, so the core dump has the registers of the crash. */
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

/* Reads the linker's build id from the notes of the first module, which is the program. */
static int read_build_id(struct dl_phdr_info *module, size_t size UNUSED, void *context UNUSED)
{
    for (size_t i = 0; i < module->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &module->dlpi_phdr[i];

        for (size_t at = 0; segment->p_type == PT_NOTE && at + sizeof(ElfW(Nhdr)) <= segment->p_memsz;) {
            /* NOLINTNEXTLINE(performance-no-int-to-ptr) */
            const ElfW(Nhdr) *note = (const void *)(module->dlpi_addr + segment->p_vaddr + at);
            const size_t head = sizeof(*note) + ((note->n_namesz + 3) & ~3U);
            const bool is_id = note->n_type == NT_GNU_BUILD_ID && note->n_descsz <= BUILD_ID_BYTES_MAX;

            for (size_t j = 0; is_id && j < note->n_descsz; j++) {
                (void)snprintf(crash.build_id + 2 * j, 3, "%02x", ((const uint8_t *)note)[head + j]);
            }
            at += head + ((note->n_descsz + 3) & ~3U);
        }
    }
    return 1;
}

void crash_set_log(enum trace_format format, const char *from)
{
    crash.format = format;
    (void)snprintf(crash.from, sizeof(crash.from), "%s", from);
}

void crash_install(const char *program)
{
    const struct sigaction action = {
        .sa_sigaction = handle_fatal_signal, .sa_mask = crash_signals(), .sa_flags = SA_SIGINFO | SA_ONSTACK};

    crash_set_log(TRACE_LOGFMT, program);
    (void)dl_iterate_phdr(read_build_id, NULL);
    /* Symbols are read only after a crash. This path leads to the running program even if an upgrade replaced it. */
    crash.symbols = backtrace_create_state("/proc/self/exe", 0, ignore_error, NULL);
    ASSERT(crash.symbols != NULL);
    struct sigevent expiry = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL};

    crash.has_kill_timer = timer_create(CLOCK_MONOTONIC, &expiry, &crash.kill_timer) == 0;
    assert_observer = limit_assertion_message;
    crash_prepare_main_thread();
    (void)atexit(wait_if_crashing);
    for (int number = 1; number < NSIG; number++) {
        if (sigismember(&action.sa_mask, number) == 1) {
            (void)sigaction(number, &action, &crash.previous[number]);
        }
    }
}
