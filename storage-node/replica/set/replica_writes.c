/* Which logs are written and synced when.
 *
 * What a turn has appended is written at its end. That is in proportion to the requests that the turn has read, unless
 * one of them names thousands of partitions: those are a backlog, of which each turn writes a part. So everybody else's
 * appends are written in their turn as ever, with all that came for the same log in one write, and a flood costs each
 * turn the same little. A log of the backlog that somebody else appends to does not wait any longer.
 *
 * Until its log is written a request keeps its bytes, and whoever looks for the log to be still writes it first:
 * partition_flush may come at any time.
 *
 * The logs of such a request are synced in rounds, which other writers pass (log/log_round.c). A log keeps its file
 * open until it is synced, so the backlog is written only as fast as that goes. Writes in the write-ahead log share one
 * sync, and do not count. */
#include "storage-node/replica/set/replica_set.h"

#include "common/base/threshold.h"
#include "common/env/disk_queue.h"

/* Logs of such requests that are written and not synced yet. */
#define BULK_UNSYNCED_MAX THRESHOLD("replica.bulk_unsynced", 256, 1, 3)

void replica_set_begin_sync(struct partition *partition)
{
    partition->writes.syncs_in_bulk = partition->writes.bulk && !partition_log_is_logged(partition->log);
    partition->set->writes.bulk_syncs += partition->writes.syncs_in_bulk ? 1 : 0;
    partition_log_set_wide(partition->log, partition->writes.syncs_in_bulk);
}

/* Whether so many logs wait for their sync that no more of the backlog is to be written. */
static bool replica_set_lags(const struct replica_set *set)
{
    return set->writes.bulk_syncs >= BULK_UNSYNCED_MAX && !set->stopping;
}

static void replica_set_write_on(struct replica_set *set)
{
    if (!list_empty(&set->writes.backlog) && !replica_set_lags(set)) {
        env_step_later(set->env, &set->writes.backlog_step);
    }
}

void replica_set_end_sync(struct partition *partition)
{
    struct replica_set *set = partition->set;

    if (!partition->writes.syncs_in_bulk) {
        return;
    }
    partition->writes.syncs_in_bulk = false;
    set->writes.bulk_syncs--;
    replica_set_write_on(set);
}

static void replica_set_flush_dirty(void *context)
{
    struct replica_set *set = context;
    struct list *link;

    while ((link = list_take_first(&set->writes.dirty)) != NULL) {
        partition_flush(LIST_ENTRY(link, struct partition, writes.dirty_link));
    }
}

static void replica_set_flush_backlog(struct env_step *step)
{
    struct replica_set *set = CONTAINER_OF(step, struct replica_set, writes.backlog_step);
    struct list *link;

    while (!replica_set_lags(set) && (link = list_take_first(&set->writes.backlog)) != NULL) {
        struct partition *partition = LIST_ENTRY(link, struct partition, writes.dirty_link);
        const uint32_t cost = partition_flush_cost(partition);

        partition_flush(partition);
        if (env_step_spend(set->env, step, cost)) {
            return;
        }
    }
}

void replica_set_mark_dirty(struct partition *partition, bool bulk)
{
    struct replica_set *set = partition->set;

    if (!bulk) {
        partition->writes.bulk = false;
        list_remove(&partition->writes.dirty_link);
        list_append(&set->writes.dirty, &partition->writes.dirty_link);
        env_at_turn_end(set->env, &set->writes.flush_hook);
    } else if (list_empty(&partition->writes.dirty_link)) {
        partition->writes.bulk = true;
        list_append(&set->writes.backlog, &partition->writes.dirty_link);
        replica_set_write_on(set);
    }
    partition->host->activate(partition);
}

void replica_set_init_writes(struct replica_set *set)
{
    list_init(&set->writes.dirty);
    list_init(&set->writes.backlog);
    list_init(&set->writes.backlog_step.link);
    set->writes.backlog_step.run = replica_set_flush_backlog;
    env_hook_init(&set->writes.flush_hook, replica_set_flush_dirty, set);
}

struct disk_estimate *replica_set_estimate(const struct replica_set *set, size_t directory)
{
    return disk_queue_estimate(env_disk_queue(set->env, replica_drive((uint16_t)directory)));
}

void replica_set_flush(struct replica_set *set)
{
    list_move_all(&set->writes.dirty, &set->writes.backlog);
    replica_set_flush_dirty(set);
}
