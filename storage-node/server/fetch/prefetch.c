/* See prefetch.h. */
#include "storage-node/server/fetch/prefetch.h"

#include "common/base/memory.h"
#include "common/env/disk.h"
#include "storage-node/log/segment/backfill.h"

/* The allocation of prefetch_slice, whose `next` is NULL. */
struct single_prefetch {
    struct prefetch prefetch;
    struct log_slice slice;
};

bool prefetch_is_needed(const struct log_slice *slice)
{
    return slice->size > 0 && !file_is_cached(slice->file, slice->position, slice->size);
}

static void prefetch_work(struct env_job *job)
{
    struct prefetch *prefetch = CONTAINER_OF(job, struct prefetch, job);
    const struct log_slice *slice = prefetch->next != NULL
                                        ? prefetch->next(prefetch->context)
                                        : &CONTAINER_OF(prefetch, struct single_prefetch, prefetch)->slice;

    while (slice != NULL) {
        backfill_load(slice->file, slice->position, slice->size);
        slice = prefetch->next != NULL ? prefetch->next(prefetch->context) : NULL;
    }
}

static void prefetch_done(struct env_job *job)
{
    const struct prefetch prefetch = *CONTAINER_OF(job, struct prefetch, job);

    if (prefetch.next == NULL) {
        struct single_prefetch *single = CONTAINER_OF(job, struct single_prefetch, prefetch.job);

        file_unref(single->slice.file);
        memory_free(single);
    }
    prefetch.done(prefetch.context);
}

void prefetch_start(struct env *env, uint16_t drive, struct prefetch *prefetch)
{
    prefetch->job.work = prefetch_work;
    prefetch->job.done = prefetch_done;
    env_submit_to(env, ENV_LANE_READ, drive, &prefetch->job);
}

void prefetch_slice(struct env *env, const struct log_slice *slice, void (*done)(void *context), void *context)
{
    struct single_prefetch *single = memory_alloc(sizeof(*single));

    *single = (struct single_prefetch){.prefetch = {.done = done, .context = context}, .slice = *slice};
    prefetch_start(env, slice->file->drive, &single->prefetch);
}
