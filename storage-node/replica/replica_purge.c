/* The two rules of replica_purge.h. */
#include "storage-node/replica/replica_purge.h"

#include "common/base/integers.h"
#include "common/trace/trace.h"
#include "storage-node/replica/partition.h"

/* Whether every follower has been fetching for REPLICAS_SETTLE_NS. While that time runs, keeps the partition active, so
 * that its end is noticed on an idle partition too. */
static bool partition_replicas_settled(struct partition *partition)
{
    const struct followers *followers = partition->followers;
    const uint64_t now_ns = env_now_ns(partition->host->env);

    for (uint16_t i = 0; i < followers->count; i++) {
        if (followers->list[i].source == NULL) {
            partition->purge.settled_ns = 0;
            return false;
        }
    }
    if (partition->purge.settled_ns == 0) {
        partition->purge.settled_ns = now_ns + REPLICAS_SETTLE_NS;
    }
    if (now_ns < partition->purge.settled_ns) {
        partition->host->activate(partition);
    }
    return now_ns >= partition->purge.settled_ns;
}

bool partition_update_replicated_end(struct partition *partition)
{
    const struct followers *followers = partition->followers;
    int64_t end;

    if (followers == NULL || !partition->topic->log.compact) {
        return false;
    }
    end = partition_replicas_settled(partition) ? partition->high_watermark : partition->purge.replicated_end;
    for (uint16_t i = 0; i < followers->count; i++) {
        end = followers->list[i].durable_end < end ? followers->list[i].durable_end : end;
    }
    end = end > 0 ? end : 0; /* a follower that has not fetched in this epoch may have nothing */
    partition->purge.replicated_end = end;
    end = int64_min(end, partition_log_purged_end(partition->log));
    if (end == partition->purge.granted_end) {
        return false;
    }
    partition->purge.granted_end = end;
    return true;
}

bool partition_must_recopy(const struct partition *partition, int64_t purged_end, int32_t recopy_epoch,
                           struct purge_baseline *baseline)
{
    const struct partition_log *log = partition->log;
    const int64_t end = partition_log_end_offset(log);
    const int32_t own_epoch = partition_log_recopy_epoch(log);
    const bool has_baseline =
        baseline->leader_epoch == partition->role.leader_epoch && purged_end <= baseline->purged_end;

    if (own_epoch > 0 && own_epoch == recopy_epoch) {
        return false;
    }
    /* Below its purged end, a log with a recopy epoch takes no records from another copy: its own may lack their
     * tombstones. */
    if ((own_epoch == 0 || end >= partition_log_purged_end(log)) && (end >= purged_end || has_baseline)) {
        return false;
    }
    if (!partition_log_is_blank(log)) {
        trace_warn("replica_recopied", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
                   T_INT("end", end), T_INT("purged_end", purged_end),
                   T_TEXT("why", "the leader has removed tombstones or transaction markers that this replica lacks"));
        return true;
    }
    /* The copy will lack whatever the leader has purged. That must be on the disk before the first record is, because
     * this replica may lead one day. */
    if (partition_log_purged_end(log) < purged_end || own_epoch != recopy_epoch) {
        return true;
    }
    *baseline = (struct purge_baseline){.leader_epoch = partition->role.leader_epoch, .purged_end = purged_end};
    return false;
}

void partition_follow_replicated_end(struct partition *partition, int64_t end)
{
    partition->purge.replicated_end = end;
}
