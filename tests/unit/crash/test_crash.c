/* Crash reports: each test crashes a child process and reads its standard error. */
#include "common/base/assert.h"
#include "common/base/version.h"
#include "common/crash/crash.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#define OWN_FRAME __attribute__((noinline, no_sanitize("address", "undefined")))

static char report[1 << 16];
static volatile int never;

/* Runs `body` in a child, which must die of the signal `expected`. The pipe holds a whole report. */
static void run_child(void (*body)(void *), int expected)
{
    int ends[2];
    int status;

    assert_int_equal(pipe(ends), 0);
    const pid_t child = fork();

    if (child == 0) {
        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
        (void)setrlimit(RLIMIT_STACK, &(struct rlimit){1 << 20, 1 << 20});
        (void)dup2(ends[1], STDERR_FILENO);
        crash_install("child");
        body(NULL);
        _exit(0);
    }
    (void)close(ends[1]);
    assert_int_equal(waitpid(child, &status, 0), child);
    memset(report, 0, sizeof(report));
    assert_true(read(ends[0], report, sizeof(report) - 1) >= 0);
    (void)close(ends[0]);
    assert_true(WIFSIGNALED(status));
    assert_int_equal(WTERMSIG(status), expected);
}

/* Where the report has this text, which it must. */
static const char *reported(const char *text)
{
    const char *found = strstr(report, text);

    if (found == NULL) {
        fail_msg("no `%s` in:\n%s", text, report);
    }
    return found;
}

OWN_FRAME static void write_to_bad_address(void *unused UNUSED)
{
    static int *volatile address = (int *)16;

    *address = 1;
}

static void a_fault_names_the_build_and_the_function(void **state UNUSED)
{
    run_child(write_to_bad_address, SIGSEGV);
    reported(" level=error from=child event=crashed signal=SIGSEGV cause=\"fault at 0x10\" version=" MILLRACE_VERSION);
    assert_true(strspn(reported("build_id=") + strlen("build_id="), "0123456789abcdef") >= 16);
    reported("event=stack_frame depth=0 function=write_to_bad_address address=test_crash+0x");
    reported("function=main ");
}

OWN_FRAME static void log_and_fail_assertion(void *unused UNUSED)
{
    const struct trace_options options = trace_options_stderr();

    crash_set_log(TRACE_JSON, "node-7");
    trace_install(trace_create(&options));
    trace_info("last_line");
    ASSERT(never);
}

static void a_failed_assertion_follows_the_queued_lines(void **state UNUSED)
{
    run_child(log_and_fail_assertion, SIGABRT);
    assert_true(reported("last_line") < reported("\"from\":\"node-7\",\"event\":\"crashed\",\"signal\":\"SIGABRT\""));
    reported("\"function\":\"log_and_fail_assertion");
}

OWN_FRAME static void call_null(void *unused UNUSED)
{
    static void (*volatile function)(void);

    function(); /* NOLINT(clang-analyzer-core.CallAndMessage) */
    never++;
}

static void a_null_callback_names_its_caller(void **state UNUSED)
{
    run_child(call_null, SIGSEGV);
    reported("depth=1 function=call_null ");
}

OWN_FRAME static void recurse(void *unused) /* NOLINT(misc-no-recursion) */
{
    if (!never) {
        recurse(unused);
    }
    never++;
}

static void recurse_on_a_librarys_thread(void *unused UNUSED)
{
    uv_thread_t thread;
    sigset_t all;

    sigfillset(&all);
    (void)pthread_sigmask(SIG_BLOCK, &all, NULL);
    if (uv_thread_create(&thread, recurse, NULL) == 0) {
        (void)uv_thread_join(&thread);
    }
}

static void a_stack_overflow_is_reported_on_any_thread(void **state UNUSED)
{
    run_child(recurse, SIGSEGV);
    reported("depth=63 function=recurse");
    assert_null(strstr(report, "depth=64"));
    run_child(recurse_on_a_librarys_thread, SIGSEGV);
    reported("depth=63 function=recurse");
}

/* Standard error is a pipe that takes only the beginning of the report. */
static void exit_during_a_blocked_report(void *unused UNUSED)
{
    uv_thread_t thread;
    int ends[2];
    char first;

    if (pipe(ends) == 0 && fcntl(ends[1], F_SETPIPE_SZ, 4096) > 0 && dup2(ends[1], STDERR_FILENO) >= 0 &&
        uv_thread_create(&thread, recurse, NULL) == 0 && read(ends[0], &first, 1) == 1) {
        exit(0);
    }
}

static void neither_a_blocked_log_nor_an_exit_hides_the_signal(void **state UNUSED)
{
    run_child(exit_during_a_blocked_report, SIGSEGV);
}

static void fail_assertion_with_a_full_pipe(void *unused UNUSED)
{
    int ends[2];
    const int size = pipe(ends) == 0 ? fcntl(ends[1], F_SETPIPE_SZ, 4096) : -1;

    if (size > 0 && write(ends[1], report, (size_t)size) == size && dup2(ends[1], STDERR_FILENO) >= 0) {
        (void)alarm(60);
        ASSERT(never);
    }
}

static void a_blocked_log_does_not_outlast_a_failed_assertion(void **state UNUSED)
{
    run_child(fail_assertion_with_a_full_pipe, SIGKILL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_fault_names_the_build_and_the_function),
        cmocka_unit_test(a_failed_assertion_follows_the_queued_lines),
        cmocka_unit_test(a_null_callback_names_its_caller),
        cmocka_unit_test(a_stack_overflow_is_reported_on_any_thread),
        cmocka_unit_test(a_blocked_log_does_not_outlast_a_failed_assertion),
        cmocka_unit_test(neither_a_blocked_log_nor_an_exit_hides_the_signal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
