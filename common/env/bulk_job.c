/* See bulk_job.h. */
#include "common/env/bulk_job.h"

#include "common/base/assert.h"
#include "common/base/memory.h"

/* About what such a job gives the device at once: a piece that it writes, or the kernel's read-ahead. */
#define BULK_JOB_BYTES (128U << 10)

struct bulk_job {
    struct env_job outer;
    struct env_job *inner;
    struct disk_turn turn;
    struct disk_grant grant;
    struct bulk_work work;
};

static void bulk_job_work(struct env_job *outer)
{
    struct env_job *inner = CONTAINER_OF(outer, struct bulk_job, outer)->inner;

    inner->work(inner);
}

static void bulk_job_done(struct env_job *outer)
{
    struct bulk_job *bulk = CONTAINER_OF(outer, struct bulk_job, outer);
    struct env_job *inner = bulk->inner;

    disk_queue_end(bulk->grant);
    memory_free(bulk);
    inner->done(inner);
}

static void bulk_job_start(struct disk_turn *turn)
{
    struct bulk_job *bulk = CONTAINER_OF(turn, struct bulk_job, turn);
    struct env *env = bulk->inner->env;

    bulk->grant = disk_queue_begin(env_disk_queue(env, bulk->work.drive), bulk->work.class, BULK_JOB_BYTES);
    env_submit_to(env, bulk->work.lane, bulk->inner->drive, &bulk->outer);
}

void bulk_job_submit(struct env *env, struct bulk_work work, struct env_job *job)
{
    struct disk_queue *queue = env_disk_queue(env, work.drive);

    ASSERT(job->done != NULL);
    job->env = env;
    job->drive = work.any_worker ? 0 : work.drive;
    if (queue == NULL) {
        env_submit_to(env, work.lane, job->drive, job);
        return;
    }
    struct bulk_job *bulk = memory_alloc(sizeof(*bulk));

    *bulk = (struct bulk_job){.outer = {.work = bulk_job_work, .done = bulk_job_done},
                              .inner = job,
                              .turn.start = bulk_job_start,
                              .work = work};
    list_init(&bulk->turn.link);
    if (disk_queue_admits(queue, work.class)) {
        bulk_job_start(&bulk->turn);
    } else {
        disk_queue_wait(queue, &bulk->turn, work.class);
    }
}

void bulk_job_read(struct env *env, uint16_t drive, struct env_job *job)
{
    bulk_job_submit(env, (struct bulk_work){.lane = ENV_LANE_READ, .drive = drive, .class = DISK_CLASS_READ}, job);
}
