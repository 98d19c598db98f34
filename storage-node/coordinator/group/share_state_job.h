/* Changes a share group's state at the share coordinators. A group has one job at a time, in three phases:
 *
 *     1. commit the group's record of the partitions that may have state, so that none is ever forgotten
 *     2. initialize or delete the state of each partition
 *     3. commit the record of the result
 *
 * A job may fail in any phase, and is not resumed: the next heartbeat or the administrator's retry starts another. Each
 * job has a higher generation (share_state.h) than all before it, those of earlier coordinators included, so a late
 * request of a failed job cannot undo the work of a later one. */
#ifndef COORDINATOR_SHARE_STATE_JOB_H
#define COORDINATOR_SHARE_STATE_JOB_H

#include "storage-node/coordinator/group/group_coordinator_private.h"
#include "storage-node/coordinator/share/share_state.h"

enum share_job_kind {
    SHARE_JOB_INITIALIZE,    /* the partitions that are planned but not ready */
    SHARE_JOB_RESET,         /* the same, and those of share_job_reset */
    SHARE_JOB_DELETE_TOPICS, /* the topics that are being deleted */
    SHARE_JOB_DELETE_GROUP,  /* the same; then continues with group_coordinator_delete */
};

struct share_job;

/* `group` is a share group without a job, whose topics have been planned or marked for deletion. `wait`, if not NULL,
 * completes with the job, and gets its error in wait->error_code. */
struct share_job *share_job_create(struct group_coordinator *groups, struct group *group, enum share_job_kind kind,
                                   struct group_wait *wait);
/* Adds a partition whose start offset is reset. With seek.drop_scheduled, the cursor of scheduled delivery in `cursor`
 * replaces the partition's, unless its due_ms is 0. */
void share_job_reset(struct share_job *job, struct uuid topic_id, int32_t partition, struct share_seek seek,
                     struct share_progress cursor);
/* Ends `step` in place of group_step_end. The job frees itself. */
void share_job_start(struct share_job *job, struct group_step *step);
/* Fails all jobs of a coordinator that has resigned. */
void share_jobs_abandon(struct group_coordinator *groups);

#endif
