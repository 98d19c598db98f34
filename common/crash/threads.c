/* Alternate signal stacks and signal masks for all threads of a server. */
#include "common/crash/threads.h"

#include "common/base/assert.h"

#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <sys/mman.h>

/* Only address space until a signal is handled. */
#define SIGNAL_STACK_BYTES ((size_t)256 << 10)

/* Passed to a new thread in the memory that becomes its signal stack. */
struct thread_start {
    void *(*run)(void *argument);
    void *argument;
};

typedef int thread_create_fn(pthread_t *, const pthread_attr_t *, void *(*)(void *), void *);

/* A sanitizer must see each new thread. Clang links its runtime into the program, where RTLD_NEXT would skip it. */
extern thread_create_fn sanitizer_pthread_create __asm__("__interceptor_pthread_create") __attribute__((weak));

sigset_t crash_signals(void)
{
    sigset_t signals;

    sigemptyset(&signals);
    sigaddset(&signals, SIGABRT);
    sigaddset(&signals, SIGBUS);
    sigaddset(&signals, SIGFPE);
    sigaddset(&signals, SIGILL);
    sigaddset(&signals, SIGSEGV);
    sigaddset(&signals, SIGSYS);
    sigaddset(&signals, SIGTRAP);
    return signals;
}

static void *map_signal_stack(void)
{
    return mmap(NULL, SIGNAL_STACK_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
}

/* Returns the thread's previous signal stack. */
static stack_t prepare_thread(void *stack)
{
    const sigset_t signals = crash_signals();
    stack_t previous = {.ss_flags = SS_DISABLE};

    (void)sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = SIGNAL_STACK_BYTES}, &previous);
    (void)pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
    return previous;
}

void crash_prepare_main_thread(void)
{
    void *stack = map_signal_stack();

    ASSERT(stack != MAP_FAILED);
    (void)prepare_thread(stack);
}

static void *run_prepared_thread(void *stack)
{
    const struct thread_start start = *(struct thread_start *)stack;
    const stack_t previous = prepare_thread(stack);
    void *result = start.run(start.argument);

    /* AddressSanitizer unmaps the stack that is installed when a thread ends, so it must get its own back. */
    (void)sigaltstack(&previous, NULL);
    (void)munmap(stack, SIGNAL_STACK_BYTES);
    return result;
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the C library uses reserved names */
int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *), void *argument)
{
    thread_create_fn *create = sanitizer_pthread_create;
    struct thread_start *start = map_signal_stack();

    if (start == MAP_FAILED) {
        return EAGAIN;
    }
    if (create == NULL) {
        const void *symbol = dlsym(RTLD_NEXT, "pthread_create");

        ASSERT(symbol != NULL);
        memcpy(&create, &symbol, sizeof(create));
    }
    *start = (struct thread_start){run, argument};
    const int error = create(thread, attributes, run_prepared_thread, start);

    if (error != 0) {
        (void)munmap(start, SIGNAL_STACK_BYTES);
    }
    return error;
}
