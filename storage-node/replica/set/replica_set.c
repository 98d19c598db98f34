/* Creates, stops and destroys the set of a shard's partitions. */
#include "storage-node/replica/set/replica_set.h"

#include "common/base/assert.h"

/* During a stop, those whose sync is not back. */
#define STOP_CARE_NS (5 * NS_PER_MS)

/* A sync that found no room is tried again by the care for its partition, which has ended: it would hold up the stop
 * for ever. The shutdown of the log makes the last try, and says if it fails. */
static void replica_set_give_up(void *context)
{
    struct replica_set *set = context;
    bool syncing = false;

    LIST_EACH(link, &set->all) {
        struct partition *partition = LIST_ENTRY(link, struct partition, set_link);

        if (partition->progress.syncing && !partition_log_syncing(partition->log)) {
            partition_log_give_up(partition->log);
        }
        syncing = syncing || partition->progress.syncing;
    }
    if (syncing) {
        env_timer_start(set->env, &set->stop_timer, STOP_CARE_NS);
    }
}

void replica_set_init(struct replica_set *set, const struct replica_set_options *options)
{
    *set = (struct replica_set){.options = *options, .env = options->env};
    set->host = (struct partition_host){
        .env = set->env, .node_id = options->node_id, .replica_lag_ns = options->replica_lag_ns,
        .wait_expired = options->wait_expired, .unregistered = &set->unregistered,
        .is_dispensable = options->is_dispensable, .paces = set->paces,
        .isr_proposed = options->isr_proposed, .context = options->context, .stopping = &set->stopping,
        .mark_dirty = replica_set_mark_dirty, .begin_sync = replica_set_begin_sync, .end_sync = replica_set_end_sync,
        .activate = replica_set_activate, .reopen = replica_set_reopen, .role_changed_in_gap = replica_set_look_at_gap};
    set->files = file_cache_create(set->env->disk, options->files_open_max);
    set->producers.max = options->producers_max > 0 ? options->producers_max : REPLICA_PRODUCERS_MAX;
    set->producers.loan.budget = options->producer_budget;
    set->producers.reserve_size = set->producers.max / 8;
    fair_limit_init(&set->producers.reserve);
    map_init(&set->partitions);
    map_init(&set->closing);
    list_init(&set->stalls);
    list_init(&set->power_losses);
    map_init(&set->removals);
    map_init(&set->topics);
    list_init(&set->all);
    list_init(&set->walks);
    list_init(&set->repairs);
    list_init(&set->recovered_tails);
    env_timer_init(&set->stop_timer, replica_set_give_up, set);
    replica_set_init_writes(set);
    replica_set_init_care(set);
    replica_set_init_unopened(set);
    replica_set_init_compaction(set);
}

/* Work in parts that is not at its end. */
static bool replica_set_works(const struct replica_set *set)
{
    return !list_empty(&set->walks) || !list_empty(&set->writes.backlog_step.link) ||
           !list_empty(&set->care.care_step.link);
}

void replica_set_deinit(struct replica_set *set)
{
    struct partition *partition;
    size_t at = 0;

    ASSERT(set->stopping);
    ASSERT(!replica_set_works(set));
    replica_set_review_recovered_tails(set);
    while ((partition = map_next(&set->partitions, &at)) != NULL) {
        if (partition->log != NULL) {
            partition_log_close(partition->log);
        }
        partition_free(set, partition);
    }
    for (size_t i = 0; i < ARRAY_COUNT(set->held); i++) {
        file_unref(set->held[i]);
    }
    env_hook_cancel(&set->writes.flush_hook);
    env_timer_stop(set->env, &set->stop_timer);
    replica_set_end_care(set);
    fair_limit_deinit(&set->producers.reserve);
    map_deinit(&set->partitions);
    map_deinit(&set->closing);
    map_deinit(&set->unopened);
    replica_set_end_removals(set);
    map_deinit(&set->topics);
    replica_journal_free(set);
    replica_set_free_reserves(set);
    replica_set_each_wal(set, shared_wal_destroy);
    file_cache_destroy(set->files);
}

void replica_set_stop(struct replica_set *set)
{
    __atomic_store_n(&set->stopping, true, __ATOMIC_RELAXED);
    replica_set_end_care(set);
    replica_set_stop_reserves(set);
    replica_set_finish_removals(set);
    replica_set_each_wal(set, shared_wal_stop);
    replica_set_flush(set);
    /* The list is in the order of allocation, which misses the cache less often than that of the map. */
    LIST_EACH(link, &set->all) {
        struct partition *partition = LIST_ENTRY(link, struct partition, set_link);

        partition_fail_waiters(partition, STATUS_CLOSED);
        replica_unopened_end(partition);
        replica_move_end(partition);
        replica_repair_end(partition);
        replica_set_abandon_gap(partition);
        if (partition->log != NULL) {
            partition_log_prepare_stop(partition->log);
        }
    }
    env_timer_stop(set->env, &set->stop_timer); /* the set may be stopped twice */
    replica_set_give_up(set);
}

bool replica_set_settled(const struct replica_set *set)
{
    if (set->loading > 0 || set->closing.count > 0 || set->journaling > 0 || set->moving > 0 || set->reserving > 0 ||
        set->compaction.taken || replica_set_works(set) || !replica_set_wals_idle(set)) {
        return false;
    }
    LIST_EACH(link, &set->all) {
        const struct partition *partition = LIST_ENTRY(link, struct partition, set_link);

        /* A sync that a roll has started has nobody who waits for it, but the log cannot leave the loop before its
         * end. */
        if (partition->log != NULL &&
            (!partition_log_idle(partition->log) || partition_log_syncing(partition->log))) {
            return false;
        }
    }
    return true;
}

void replica_set_detach(struct replica_set *set)
{
    ASSERT(replica_set_settled(set));
    env_timer_stop(set->env, &set->stop_timer);
    LIST_EACH(link, &set->all) {
        struct partition *partition = LIST_ENTRY(link, struct partition, set_link);

        if (partition->log != NULL) {
            partition_log_detach(partition->log);
        }
    }
}

void replica_set_note_registered(struct replica_set *set)
{
    if (!set->unregistered) {
        return;
    }
    set->unregistered = false;
    replica_set_review_recovered_tails(set);
    LIST_EACH(link, &set->all)
    {
        struct partition *partition = LIST_ENTRY(link, struct partition, set_link);

        replica_set_inspect(partition);
        if (!set->stopping && partition->state == PARTITION_ONLINE && partition->followers != NULL &&
            partition->high_watermark < partition_log_end_offset(partition->log)) {
            replica_set_mark_dirty(partition, true);
        }
    }
}
