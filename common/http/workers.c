/* See workers.h. */
#include "common/http/workers.h"

#include "common/base/fair_limit.h"
#include "common/base/memory.h"

#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

/* The scheduler gives such a thread a third of the share of an event loop. */
#define NICENESS 5

struct worker {
    struct http_workers *pool;
    pthread_t thread;
};

struct http_workers {
    pthread_mutex_t lock;
    pthread_cond_t work;  /* a job was queued, or `ending` was set */
    pthread_cond_t empty; /* `jobs` became 0 */
    struct fair_limit queue;
    unsigned jobs;
    unsigned jobs_max;
    unsigned threads;
    unsigned threads_max;
    atomic_bool paused;
    bool ending;
    struct worker each[];
};

void http_thread_in_background(const char *name)
{
    (void)pthread_setname_np(pthread_self(), name);
    (void)!nice(NICENESS); /* on Linux, of this thread only */
}

static void *worker_run(void *context)
{
    const struct worker *worker = context;
    struct http_workers *pool = worker->pool;

    http_thread_in_background("http-worker");
    pthread_mutex_lock(&pool->lock);
    while (!pool->ending) {
        struct list *link = fair_limit_dequeue(&pool->queue);

        if (link == NULL) {
            pthread_cond_wait(&pool->work, &pool->lock);
            continue;
        }
        struct http_job *job = LIST_ENTRY(link, struct http_job, link);

        pthread_mutex_unlock(&pool->lock);
        job->run(job, (unsigned)(worker - pool->each));
        pthread_mutex_lock(&pool->lock);
        if (--pool->jobs == 0) {
            pthread_cond_broadcast(&pool->empty);
        }
    }
    pthread_mutex_unlock(&pool->lock);
    return NULL;
}

struct http_workers *http_workers_create(unsigned threads_max, unsigned jobs_max)
{
    struct http_workers *pool = memory_alloc_zero(1, sizeof(*pool) + threads_max * sizeof(struct worker));

    pthread_mutex_init(&pool->lock, NULL);
    pthread_cond_init(&pool->work, NULL);
    pthread_cond_init(&pool->empty, NULL);
    fair_limit_init(&pool->queue);
    atomic_init(&pool->paused, false);
    pool->jobs_max = jobs_max;
    pool->threads_max = threads_max;
    return pool;
}

void http_workers_destroy(struct http_workers *workers)
{
    if (workers == NULL) {
        return;
    }
    pthread_mutex_lock(&workers->lock);
    workers->ending = true;
    pthread_cond_broadcast(&workers->work);
    pthread_mutex_unlock(&workers->lock);
    for (unsigned i = 0; i < workers->threads; i++) {
        (void)pthread_join(workers->each[i].thread, NULL);
    }
    fair_limit_deinit(&workers->queue);
    pthread_cond_destroy(&workers->empty);
    pthread_cond_destroy(&workers->work);
    pthread_mutex_destroy(&workers->lock);
    memory_free(workers);
}

/* With the lock. */
static bool make_room(struct http_workers *workers, uint64_t caller)
{
    const struct fair_user *donor = fair_limit_donor(&workers->queue, caller, 1);

    if (workers->jobs >= workers->jobs_max && donor != NULL) {
        struct http_job *newest = LIST_ENTRY(donor->items.previous, struct http_job, link);

        fair_limit_remove(&workers->queue, newest->caller, 1, &newest->link);
        workers->jobs--;
        newest->displaced(newest);
    }
    return workers->jobs < workers->jobs_max;
}

bool http_workers_submit(struct http_workers *workers, struct http_job *job)
{
    bool accepted;

    pthread_mutex_lock(&workers->lock);
    accepted = !atomic_load(&workers->paused) && make_room(workers, job->caller);
    if (accepted && workers->jobs >= workers->threads && workers->threads < workers->threads_max) {
        struct worker *worker = &workers->each[workers->threads];

        worker->pool = workers;
        workers->threads += pthread_create(&worker->thread, NULL, worker_run, worker) == 0 ? 1 : 0;
        accepted = workers->threads > 0;
    }
    if (accepted) {
        job->accepted(job);
        workers->jobs++;
        fair_limit_add(&workers->queue, job->caller, 1, &job->link);
        pthread_cond_signal(&workers->work);
    }
    pthread_mutex_unlock(&workers->lock);
    return accepted;
}

void http_workers_hold(struct http_workers *workers)
{
    pthread_mutex_lock(&workers->lock);
    workers->jobs++;
    pthread_mutex_unlock(&workers->lock);
}

void http_workers_release(struct http_workers *workers)
{
    pthread_mutex_lock(&workers->lock);
    if (--workers->jobs == 0) {
        pthread_cond_broadcast(&workers->empty);
    }
    pthread_mutex_unlock(&workers->lock);
}

void http_workers_pause(struct http_workers *workers, bool paused)
{
    if (workers == NULL) {
        return;
    }
    pthread_mutex_lock(&workers->lock);
    atomic_store(&workers->paused, paused);
    while (workers->jobs > 0) {
        pthread_cond_wait(&workers->empty, &workers->lock);
    }
    pthread_mutex_unlock(&workers->lock);
}

bool http_workers_are_paused(struct http_workers *workers)
{
    return workers != NULL && atomic_load(&workers->paused);
}
