/* Jobs whose disk work cannot be divided by the caller, and which wait for their turn in a device's scheduler. */
#ifndef ENV_BULK_JOB_H
#define ENV_BULK_JOB_H

#include "common/env/disk_queue.h"
#include "common/env/env.h"

struct bulk_work {
    enum env_lane lane;
    uint16_t drive;  /* whose scheduler counts the work */
    bool any_worker; /* the job runs on the workers that all drives share, and not on those of `drive` */
    enum disk_class class;
};

/* As env_submit_to, but the job reaches its lane only when its turn has come, or at once if the drive has no scheduler.
 * job->done must not be NULL. */
void bulk_job_submit(struct env *env, struct bulk_work work, struct env_job *job);
/* The same for a job that reads records on ENV_LANE_READ. */
void bulk_job_read(struct env *env, uint16_t drive, struct env_job *job);

#endif
