/* The blocking end of a clean stop: makes every log of a shard durable, and notes the directories that fail. */
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/env/disk.h"
#include "common/trace/trace.h"
#include "storage-node/replica/set/replica_set.h"

/* From so many logs on a stop makes the whole file system durable instead of each of their files. */
#define SYNC_ONE_BY_ONE_MAX THRESHOLD("node.stop_syncs", 16, 0, 2)

/* Who knows what the disk has dropped of what it could not keep: it is as good as out of service. */
static void replica_set_lose(struct replica_set *set, uint16_t directory)
{
    set->unclean |= directory_bit(directory);
    set->failed |= directory_bit(directory);
}

/* `tried`: log directories that are not synced as a whole any more. */
static void replica_set_shut(struct replica_set *set, struct partition *partition, bool sync, uint64_t *tried)
{
    const enum status status = partition_log_shutdown(partition->log, sync);

    partition->shut = status == STATUS_OK;
    if (!partition->shut) {
        /* The system tells of lost pages once: a later sync might succeed without them. */
        if (status == STATUS_IO) {
            *tried |= directory_bit(partition->directory);
            set->dropped |= directory_bit(partition->directory);
        }
        replica_set_lose(set, partition->directory);
        trace_error("partition_shutdown_failed", T_TEXT("topic", partition->topic->name),
                    T_INT("partition", partition->index), T_STATUS("why", status));
    }
}

/* One call makes durable what lies around this partition: true if it has, for its log directory. Another partition that
 * found no room, or could not be opened, is no reason against it. */
static bool replica_set_sync_around(struct replica_set *set, const struct partition *partition, uint64_t *tried,
                                    uint64_t *synced)
{
    const uint64_t bit = directory_bit(partition->directory);

    if ((*tried & bit) == 0) {
        char *path = partition_log_copy_directory(partition->log);
        enum status status = replica_set_hold(set, partition->directory, path);

        if (status == STATUS_OK) {
            status = file_sync_below(set->held[partition->directory]);
        }
        memory_free(path);
        *tried |= bit;
        *synced |= status == STATUS_OK ? bit : 0;
    }
    return (*synced & bit) != 0;
}

/* Syncs a log whose directory could not be synced as a whole. If that sync has failed, only a log of class fsync can
 * tell whether the lost write was its own, because it keeps its unsynced segments open. */
static void replica_set_sync_alone(struct replica_set *set, struct partition *partition, uint64_t *tried)
{
    if ((set->dropped & directory_bit(partition->directory)) != 0) {
        return;
    }
    if (set->held[partition->directory] == NULL || partition->topic->log.durability == DURABILITY_FSYNC) {
        replica_set_shut(set, partition, true, tried);
        return;
    }
    set->dropped |= directory_bit(partition->directory);
    trace_error("directory_sync_failed", T_UINT("directory", partition->directory), T_STATUS("why", STATUS_IO));
}

void replica_set_shutdown(struct replica_set *set)
{
    struct partition *partition;
    uint64_t tried = 0;
    uint64_t synced = 0;
    size_t unsettled = 0;
    size_t at = 0;
    bool one_by_one;

    ASSERT(set->stopping);
    while ((partition = map_next(&set->partitions, &at)) != NULL) {
        /* After a clean stop, the next start would lead without waiting for a replica that has the lost records. */
        if (partition->state == PARTITION_ONLINE && partition_tail_is_in_doubt(partition) &&
            !partition_log_doubt_tail(partition->log)) {
            set->unclean |= directory_bit(partition->directory);
        }
        unsettled += partition->state == PARTITION_ONLINE && partition_log_unsettled(partition->log) ? 1 : 0;
    }
    one_by_one = unsettled <= SYNC_ONE_BY_ONE_MAX;
    replica_journal_close(set, one_by_one);
    for (at = 0; (partition = map_next(&set->partitions, &at)) != NULL;) {
        if (partition->state == PARTITION_ONLINE) {
            /* After a clean stop, the next start would trust a log that may lack its first segments. */
            set->unclean |= partition_log_head_is_doubtful(partition->log) ? directory_bit(partition->directory) : 0;
            replica_set_shut(set, partition, one_by_one, &tried);
        }
    }
    for (at = 0; (partition = map_next(&set->partitions, &at)) != NULL;) {
        if (partition->state != PARTITION_ONLINE || !partition_log_unsettled(partition->log)) {
            continue;
        }
        if (!replica_set_sync_around(set, partition, &tried, &synced)) {
            replica_set_sync_alone(set, partition, &tried);
        } else if (partition->shut) {
            partition_log_settle(partition->log);
        }
    }
    if (!one_by_one && tried != synced) {
        replica_journal_close(set, true);
    }
    set->dropped |= replica_set_shut_wals(set);
    set->failed |= set->dropped;
}

bool replica_set_left_clean(const struct replica_set *set, uint16_t directory)
{
    return ((set->failed | set->unclean) & directory_bit(directory)) == 0;
}
