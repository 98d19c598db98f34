/* See report.h. */
#include "storage-node/tier/report.h"

#include "common/rpc/problems.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/tier/tier_private.h"
#include "storage-node/tier/unreadable.h"
#include "wire/describe_cluster.h"

#include <inttypes.h>

#define STORE_GONE_NS (60 * NS_PER_SECOND)

/* Whether the repair of the present generation has found a loss. */
static bool report_has_loss(const struct shard *shard, const struct partition *partition)
{
    const struct remote_log *remote = partition_remote(partition);

    return remote != NULL && remote->pointer.lost_offsets > 0 && shard->tier != NULL &&
           remote->pointer.generation == shard->tier->ownership.generation;
}

/* Whether consumers would stop at that loss. */
static bool report_has_hole(const struct shard *shard, const struct partition *partition)
{
    return report_has_loss(shard, partition) && !shard->tier->ownership.accepts_loss &&
           partition_remote(partition)->pointer.lost_end > partition_start_offset(partition);
}

static bool report_is_offloaded(const struct shard *shard, const struct partition *partition)
{
    (void)shard;
    return partition->role.leader && unreadable_needs_store(partition, 0);
}

/* After a restore, or the loss of its log or its producers, a leader serves nothing until it has a manifest, although
 * the metadata shows it as online. */
static bool report_is_blocked(const struct shard *shard, const struct partition *partition)
{
    struct tier_progress progress;

    if (partition->role.leader) {
        return false;
    }
    return shard->tier == NULL || (tier_partition_progress(shard, partition, &progress) &&
                                   (progress.error != NULL || tier_leader_find(partition)->recall_failed));
}

bool tier_report_partition(const struct shard *shard, const struct partition *partition,
                           struct tier_partition_status *status)
{
    struct tier_progress progress;

    /* While the node stops, a worker may have the logs. */
    if (partition->state != PARTITION_ONLINE || shard->replicas.stopping ||
        !tier_partition_progress(shard, partition, &progress)) {
        return false;
    }
    const struct remote_log *remote = partition_remote(partition);

    *status = (struct tier_partition_status){.partition = partition->index,
                                             .remote_start = remote != NULL ? remote->pointer.start_offset : 0,
                                             .remote_end = remote != NULL ? remote->pointer.end_offset : 0,
                                             .remote_bytes = remote != NULL ? remote->pointer.bytes : 0,
                                             .leader_epoch = partition->role.leader_epoch,
                                             .local_start = partition_log_start_offset(partition->log),
                                             .local_bytes = (int64_t)partition_log_size(partition->log),
                                             .pending_bytes = progress.pending_bytes,
                                             .pending_age_ms = progress.pending_age_ms,
                                             .overdue = progress.overdue,
                                             .error = progress.error != NULL ? string_of(progress.error) : STRING_NULL};
    status->generation = shard->tier->ownership.generation;
    status->unchecked = partition->role.remote->blocks;
    if (remote != NULL) {
        status->unchecked |= remote->pointer.generation < status->generation;
        status->lost_offsets = remote->pointer.lost_offsets;
        status->lost_start = remote->pointer.lost_start;
        status->lost_end = remote->pointer.lost_end;
        status->given_up = report_has_loss(shard, partition) && !report_has_hole(shard, partition);
        status->unreadable = unreadable_find(shard, partition, &(int64_t){0}) != NULL;
    }
    return true;
}

/* Any tiered partition that the shard leads, and that matches. NULL: none. */
static const struct partition *report_find(const struct shard *shard,
                                           bool (*matches)(const struct shard *, const struct partition *))
{
    const struct partition *partition;
    size_t at = 0;

    do {
        partition = map_next(&shard->replicas.partitions, &at);
    } while (partition != NULL && !(partition->role.remote != NULL && partition->state == PARTITION_ONLINE &&
                                    partition_is_elected(partition) && matches(shard, partition)));
    return partition;
}

/* No command has shown the loss of a guest, or of a partition that was offline or deleted during the repair. */
static void report_given_up(const struct shard *shard, struct problems *problems)
{
    if (problems_have(problems, PROBLEM_REMOTE_RECORDS_LOST)) {
        return; /* from another shard */
    }
    if (report_find(shard, report_has_loss) != NULL) {
        problems_add(problems, PROBLEM_REMOTE_RECORDS_LOST,
                     "records that the store lacked were given up: millrace store repair lists them, and ends this "
                     "notice");
    }
}

bool tier_report_unreadable(const struct shard *shard, struct problems *problems)
{
    const bool unusable = shard->service->store == NULL || tier_store_problem(shard) != NULL;
    int64_t offset = 0;

    if (shard->replicas.stopping) {
        return false;
    }
    const struct partition *partition = unreadable_find(shard, NULL, &offset);

    if (partition == NULL && (partition = report_find(shard, report_has_hole)) != NULL) {
        offset = partition_remote(partition)->pointer.lost_start;
    }
    if (partition == NULL) {
        partition = report_find(shard, report_is_blocked);
        partition = partition == NULL && unusable ? report_find(shard, report_is_offloaded) : partition;
        offset = partition != NULL ? partition_start_offset(partition) : 0;
    }
    if (partition == NULL) {
        report_given_up(shard, problems);
        return false;
    }
    problems_add(problems, PROBLEM_REMOTE_UNREADABLE,
                 "records in the object store cannot be read, such as those of %s-%d from offset %" PRId64
                 ": run millrace %s, and see the node's log",
                 partition->topic->name, partition->index, offset, unusable ? "doctor" : "store repair");
    return true;
}

static bool report_is_overdue(const struct shard *shard, const struct partition *partition)
{
    struct tier_progress progress;

    return tier_partition_progress(shard, partition, &progress) && progress.overdue;
}

bool tier_report_overdue(const struct shard *shard)
{
    return shard->tier != NULL && !shard->replicas.stopping && report_find(shard, report_is_overdue) != NULL;
}

struct backup_progress tier_report_backup(const struct partition *partition, int64_t request)
{
    const struct tier_leader *leader = tier_leader_find(partition);

    if (leader == NULL) {
        return (struct backup_progress){0};
    }
    return (struct backup_progress){
        .stored = leader->backup_request >= request && tier_leader_pending_from(leader) >= leader->backup_end,
        .held_back = leader->backup_held,
        .working = leader->work != NULL || env_timer_active(&leader->tier->throttle_timer),
        .error = leader->error};
}

/* A short outage is only a notice. */
void tier_report_problems(const struct shard *shard, struct problems *problems)
{
    const char *problem = tier_store_problem(shard);

    if (problem != NULL && shard->tier->marker.differs) {
        problems_add(problems, PROBLEM_STORE_DIFFERS, "uploads nothing: %s", problem);
    } else if (problem != NULL) {
        const bool lasts = env_now_ns(shard->env) - shard->tier->marker.problem_ns >= STORE_GONE_NS;

        problems_add(problems, lasts ? PROBLEM_STORE_GONE : PROBLEM_STORE_UNUSABLE, "cannot use the object store: %s",
                     problem);
    } else if (tier_ownership_problem(shard) != NULL) {
        problems_add(problems,
                     shard->tier->ownership.role == TIER_GUEST ? PROBLEM_STORE_GUEST : PROBLEM_STORE_NOT_OWNED,
                     "%s", tier_ownership_problem(shard));
    } else if (shard->service->store == NULL && shard->image != NULL && !uuid_is_zero(tier_store_id(shard->image)) &&
               tier_store_is_needed(shard->image)) {
        problems_add(problems, PROBLEM_STORE_UNUSABLE,
                     "topics use the object store, but remote.storage.url is not set");
    }
}
