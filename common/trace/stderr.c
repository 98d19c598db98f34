/* The log's way out: standard error. Whoever reads it may hang: a pipe or a terminal that nobody reads, a file on a
 * disk that is stuck. No check beforehand tells whether a whole line will go through, and the descriptor may be shared
 * with other programs, so it is not made non-blocking either. So a thread of its own does the writing, and alone waits:
 *
 *     any thread --line--> waiting --(swapped when the thread is free)--> leaving --write--> standard error
 *
 * A process has one standard error, and so one of these, made with the first line. */
#include "common/base/assert.h"
#include "common/trace/trace.h"

#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

_Static_assert(TRACE_LINE_MAX <= PIPE_BUF, "a line must fit in one atomic pipe write");

/* Bytes of lines that may wait while others are being written. */
#define QUEUE_SIZE ((size_t)64 << 10)
/* So long the end of a process waits for its last lines. */
#define FLUSH_SECONDS 1

struct stderr_queue {
    char text[QUEUE_SIZE];
    size_t size;
};

static struct {
    pthread_mutex_t mutex;  /* guards all but the text that is leaving */
    pthread_cond_t filled;  /* there is a line */
    pthread_cond_t emptied; /* nothing waits and nothing is leaving */
    struct stderr_queue queues[2];
    struct stderr_queue *waiting;
    bool started;
    bool writing;
} stderr_out = {.mutex = PTHREAD_MUTEX_INITIALIZER,
                .filled = PTHREAD_COND_INITIALIZER,
                .emptied = PTHREAD_COND_INITIALIZER,
                .waiting = &stderr_out.queues[0]};

/* As many whole lines as a pipe takes without mixing them with what others write to it. */
static size_t stderr_piece(const char *text, size_t size)
{
    return size <= PIPE_BUF ? size : (size_t)((const char *)memrchr(text, '\n', PIPE_BUF) - text) + 1;
}

/* What cannot be written is lost: there is nobody to tell. */
static void stderr_put(const char *text, size_t size)
{
    while (size > 0) {
        const ssize_t written = write(STDERR_FILENO, text, size);

        if (written < 0 && errno == EINTR) {
            continue;
        }
        if (written <= 0) {
            return;
        }
        text += written;
        size -= (size_t)written;
    }
}

static void *stderr_run(void *context UNUSED)
{
    pthread_mutex_lock(&stderr_out.mutex);
    for (;;) {
        struct stderr_queue *leaving = stderr_out.waiting;

        if (leaving->size == 0) {
            stderr_out.writing = false;
            pthread_cond_broadcast(&stderr_out.emptied);
            pthread_cond_wait(&stderr_out.filled, &stderr_out.mutex);
            continue;
        }
        stderr_out.waiting = &stderr_out.queues[leaving == &stderr_out.queues[0] ? 1 : 0];
        stderr_out.writing = true;
        pthread_mutex_unlock(&stderr_out.mutex);
        for (size_t at = 0; at < leaving->size;) {
            const size_t piece = stderr_piece(leaving->text + at, leaving->size - at);

            stderr_put(leaving->text + at, piece);
            at += piece;
        }
        pthread_mutex_lock(&stderr_out.mutex);
        leaving->size = 0;
    }
    return NULL;
}

static bool stderr_flush(void *context UNUSED)
{
    struct timespec deadline;
    const int failed = clock_gettime(CLOCK_REALTIME, &deadline);
    bool done;

    ASSERT(failed == 0);
    deadline.tv_sec += FLUSH_SECONDS;
    /* The crash handler flushes too, and its thread may hold the mutex. */
    if (pthread_mutex_timedlock(&stderr_out.mutex, &deadline) != 0) {
        return false;
    }
    while ((stderr_out.waiting->size > 0 || stderr_out.writing) &&
           pthread_cond_timedwait(&stderr_out.emptied, &stderr_out.mutex, &deadline) == 0) {
    }
    done = stderr_out.waiting->size == 0 && !stderr_out.writing;
    pthread_mutex_unlock(&stderr_out.mutex);
    return done;
}

/* Starts the thread, with signals blocked: they are for the loops, and a reader that has gone is an error of write. */
static bool stderr_start(void)
{
    pthread_t thread;
    sigset_t all;
    sigset_t before;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    stderr_out.started = pthread_create(&thread, NULL, stderr_run, NULL) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (stderr_out.started) {
        pthread_setname_np(thread, "log");
        pthread_detach(thread);
    }
    return stderr_out.started;
}

static bool stderr_write(void *context UNUSED, const char *line, size_t size)
{
    struct stderr_queue *queue;
    bool taken = false;

    pthread_mutex_lock(&stderr_out.mutex);
    queue = stderr_out.waiting;
    if ((stderr_out.started || stderr_start()) && size <= QUEUE_SIZE - queue->size) {
        memcpy(queue->text + queue->size, line, size);
        queue->size += size;
        taken = true;
        pthread_cond_signal(&stderr_out.filled);
    }
    pthread_mutex_unlock(&stderr_out.mutex);
    return taken;
}

static int64_t stderr_wall_ms(void *context UNUSED)
{
    struct timespec now;

    const int failed = clock_gettime(CLOCK_REALTIME, &now);

    ASSERT(failed == 0);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

struct trace_options trace_options_stderr(void)
{
    return (struct trace_options){
        .level = TRACE_INFO,
        .format = TRACE_LOGFMT,
        .burst = 20,
        .window_ms = 10000,
        .wall_ms = stderr_wall_ms,
        .write = stderr_write,
        .flush = stderr_flush,
    };
}
