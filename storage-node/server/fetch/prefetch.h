/* Reads file ranges into the page cache on a worker, so that a loop never waits for the disk. A failure is not reported
 * here: it shows when the range is read or sent. The pages may be evicted again, so a caller that repeats a look-up
 * limits its attempts. A prefetch cannot be cancelled: `context` must live until `done` runs on the calling loop. */
#ifndef SERVER_PREFETCH_H
#define SERVER_PREFETCH_H

#include "common/env/env.h"
#include "storage-node/log/partition_log.h"

/* A prefetch of several ranges, embedded in their owner. */
struct prefetch {
    struct env_job job;
    const struct log_slice *(*next)(void *context); /* on the worker: lends the next range; NULL: there is no more */
    void (*done)(void *context);
    void *context;
};

/* Whether the slice has bytes that are probably not in the page cache. */
bool prefetch_is_needed(const struct log_slice *slice);
/* Starts on a worker of `drive`. The caller has set `next`, `done` and `context`. */
void prefetch_start(struct env *env, uint16_t drive, struct prefetch *prefetch);
/* Prefetches one range. Takes over its file reference, and releases it before `done`. */
void prefetch_slice(struct env *env, const struct log_slice *slice, void (*done)(void *context), void *context);

#endif
