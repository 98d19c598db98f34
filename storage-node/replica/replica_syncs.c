/* Which logs are synced when.
 *
 * A log that was written is synced at once; what is written meanwhile shares its next sync. Only the logs of a request
 * that names thousands of them take turns: the disk has a queue, and a small producer's sync would wait behind them
 * all. A log keeps its file open until it is synced, so few of them wait for that, and the others to be written.
 * Writes in the write-ahead log share one sync, and take no turns. */
#include "storage-node/replica/replica_set.h"

#include "common/base/threshold.h"

/* Logs of such requests that are being synced: about what the workers do at a time, and as many that wait for them. */
#define BULK_SYNCS_MAX THRESHOLD("replica.bulk_syncs", 4, 1, 2)
#define BULK_UNSYNCED_MAX THRESHOLD("replica.bulk_unsynced", 256, 1, 3)

void replica_set_forget_sync(struct replica_set *set, struct partition *partition)
{
    if (!list_empty(&partition->sync_link)) {
        list_remove(&partition->sync_link);
        set->unsynced_count--;
    }
}

bool replica_set_begin_sync(struct replica_set *set, struct partition *partition)
{
    if (partition->bulk && !set->stopping && !partition_log_is_logged(partition->log)) {
        if (set->bulk_syncs >= BULK_SYNCS_MAX) {
            if (list_empty(&partition->sync_link)) {
                list_append(&set->unsynced, &partition->sync_link);
                set->unsynced_count++;
            }
            return false;
        }
        set->bulk_syncs++;
        partition->syncs_in_bulk = true;
    }
    replica_set_forget_sync(set, partition);
    return true;
}

bool replica_set_lags(const struct replica_set *set)
{
    return set->unsynced_count >= BULK_UNSYNCED_MAX && !set->stopping;
}

void replica_set_end_sync(struct replica_set *set, struct partition *partition)
{
    if (!partition->syncs_in_bulk) {
        return;
    }
    partition->syncs_in_bulk = false;
    set->bulk_syncs--;
    while (set->bulk_syncs < BULK_SYNCS_MAX && !list_empty(&set->unsynced)) {
        struct partition *next = LIST_ENTRY(set->unsynced.next, struct partition, sync_link);

        replica_set_forget_sync(set, next);
        if (next->state == PARTITION_ONLINE) {
            partition_advance(next);
        }
    }
    replica_set_write_on(set);
}
