/* Lets every thread run the crash handler. A thread needs an alternate signal stack to report a stack overflow, and the
 * kernel skips the handler if the faulting thread blocks the signal.
 *
 * Libraries create threads too, and libmicrohttpd runs our code on its own. A program that links this library therefore
 * gets a pthread_create that prepares each new thread. */
#ifndef CRASH_THREADS_H
#define CRASH_THREADS_H

#include <signal.h>

/* The signals that are reported. */
sigset_t crash_signals(void);

/* Prepares the calling thread, which pthread_create has not created. */
void crash_prepare_main_thread(void);

#endif
