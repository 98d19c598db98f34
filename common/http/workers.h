/* The threads that run an HTTP application's requests, and their bounded queue, in which callers take turns. Threads
 * start when there is work for them, and have a lower priority than the event loops. */
#ifndef HTTP_WORKERS_H
#define HTTP_WORKERS_H

#include "common/base/list.h"

#include <stdint.h>

struct http_workers;

struct http_job {
    uint64_t caller;                        /* a fair_user_id */
    void (*accepted)(struct http_job *job); /* inside http_workers_submit, before `run` can begin */
    void (*run)(struct http_job *job, unsigned worker);
    /* Instead of `run`, inside the http_workers_submit of a caller with fewer waiting jobs, if the queue is full. */
    void (*displaced)(struct http_job *job);
    struct list link; /* private */
};

/* `jobs_max` counts those that wait and those that run. */
struct http_workers *http_workers_create(unsigned threads_max, unsigned jobs_max);
/* No job may be left. NULL is allowed. */
void http_workers_destroy(struct http_workers *workers);
/* Borrows `job` until its `run` or `displaced` is called. False if the queue is full or paused, or no thread can be
 * started. */
bool http_workers_submit(struct http_workers *workers, struct http_job *job);
/* Called by a running job: it counts as not ended until http_workers_release, which any thread may call. */
void http_workers_hold(struct http_workers *workers);
void http_workers_release(struct http_workers *workers);
/* Pausing refuses new jobs and waits until the others have ended. NULL is allowed. */
void http_workers_pause(struct http_workers *workers, bool paused);
/* For a long job, which should then end. */
bool http_workers_are_paused(struct http_workers *workers);

/* Names the calling thread and lowers its priority to that of a worker. */
void http_thread_in_background(const char *name);

#endif
