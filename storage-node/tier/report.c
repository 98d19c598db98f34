/* See report.h. */
#include "storage-node/tier/report.h"

#include "common/rpc/problems.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/tier/tier_private.h"
#include "storage-node/tier/unreadable.h"

#include <inttypes.h>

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
    }
    return true;
}

/* Any partition that the shard leads, and that has records only in the store. NULL: none. */
static const struct partition *report_find_offloaded(const struct shard *shard)
{
    const struct partition *partition;
    size_t at = 0;

    do {
        partition = map_next(&shard->replicas.partitions, &at);
    } while (partition != NULL && !(partition->role.leader && unreadable_needs_store(partition, 0)));
    return partition;
}

bool tier_report_unreadable(const struct shard *shard, struct problems *problems)
{
    int64_t offset = 0;

    if (shard->replicas.stopping) {
        return false;
    }
    const struct partition *partition = unreadable_find(shard, &offset);

    if (partition == NULL && (shard->service->store == NULL || tier_store_problem(shard) != NULL)) {
        partition = report_find_offloaded(shard);
        offset = partition != NULL ? partition_start_offset(partition) : 0;
    }
    if (partition != NULL) {
        problems_add(problems, PROBLEM_UNHEALTHY, "remote_unreadable",
                     "records in the object store cannot be read, such as those of %s-%d from offset %" PRId64
                     ": run millrace doctor, and see the node's log",
                     partition->topic->name, partition->index, offset);
    }
    return partition != NULL;
}

/* Only a notice: while all records are on the disks, clients miss nothing. */
void tier_report_problems(const struct shard *shard, struct problems *problems)
{
    const char *problem = tier_store_problem(shard);

    if (problem != NULL) {
        problems_add(problems, PROBLEM_NOTICE, "store_unusable", "cannot use the object store: %s", problem);
    } else if (tier_ownership_problem(shard) != NULL) {
        problems_add(problems, PROBLEM_NOTICE, "store_not_owned", "%s", tier_ownership_problem(shard));
    } else if (shard->service->store == NULL && shard->image != NULL && !uuid_is_zero(tier_store_id(shard->image)) &&
               tier_store_is_needed(shard->image)) {
        problems_add(problems, PROBLEM_NOTICE, "store_unusable",
                     "topics use the object store, but remote.storage.url is not set");
    }
}
