/* Schedules log compaction. A loop compacts one log at a time. Logs that are due wait in a first-in, first-out queue,
 * and the end of one compaction starts the next. The checks of replica_last_record.h use the same queue.
 *
 * Only a few loops compact at a time, because they share the memory for keys, and a log is rewritten once for each map
 * that its keys fill. A loop passes its permit on after each log, round-robin. */
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/env/agreed_time.h"
#include "common/trace/trace.h"
#include "storage-node/replica/set/replica_last_record.h"
#include "storage-node/replica/set/replica_set.h"

#include <stdatomic.h>

#define PERMITS THRESHOLD("compaction.permits", 4U, 1, 2)

/* A permit on its way to another loop. */
struct compaction_permit {
    struct env_message message;
    struct replica_set *set;
};

static void replica_set_compacted(struct compaction_slot *place, const struct compaction_result *result)
{
    (void)place;
    if (result->status == STATUS_OK) {
        trace_info("log_compacted", T_TEXT("path", result->directory), T_INT("up_to", result->end),
                   T_UINT("bytes_before", result->bytes_before), T_UINT("bytes_after", result->bytes_after));
    } else {
        trace_warn("compaction_failed", T_TEXT("path", result->directory), T_STATUS("why", result->status),
                   T_INT("again_after_ms", result->pause_ms));
    }
}

/* The longest throttle pause, so that a raised limit also applies to a compaction that is already waiting. */
#define PAUSE_MAX_NS NS_PER_SECOND

static uint64_t compaction_pause_ns(struct compaction_slot *place, uint64_t moved)
{
    const struct replica_set *set = CONTAINER_OF(place, struct replica_set, compaction);
    struct throttle *throttle = &set->options.compaction->throttle;
    const uint64_t now_ns = env_now_ns(set->env);
    uint64_t wait_ns;

    throttle_take(throttle, moved, now_ns);
    wait_ns = throttle_wait(throttle, now_ns);
    return wait_ns < PAUSE_MAX_NS ? wait_ns : PAUSE_MAX_NS;
}

/* With NOW, sets *bound to the offset up to which the log may be compacted. */
static enum compaction_need partition_compaction_need(struct partition *partition, int64_t now_ms, int64_t *bound)
{
    if (partition->state != PARTITION_ONLINE || partition->move != NULL || partition_has_doomed_tail(partition)) {
        return COMPACTION_NONE;
    }
    partition_log_set_replicated_end(partition->log,
                                     partition->role.replica_count > 1 ? partition->purge.replicated_end : INT64_MAX);
    const enum compaction_need need = partition_log_compaction_need(partition->log, now_ms, partition->high_watermark);

    if (need != COMPACTION_NOW) {
        return need;
    }
    const int64_t end = int64_min(partition_log_active_base(partition->log), partition_stable_end(partition));
    const struct backup_cover cover = replica_backup_cover(partition);
    const int64_t removable = cover.watched && !cover.needs_room ? cover.end : INT64_MAX;

    /* A busy log may begin a segment during every backup, so it does not wait until one has all of them. */
    *bound = removable < end ? removable : partition->high_watermark;
    return removable >= end || partition_log_compaction_need(partition->log, now_ms, *bound) == COMPACTION_NOW
               ? COMPACTION_NOW
               : COMPACTION_LATER;
}

static void replica_set_compact_next(struct replica_set *set);
static void permit_arrived(struct env_message *message);

/* False: the loop waits for one. If the last holder misses that, the next maintenance round tries again. */
static bool permit_take(struct replica_set *set)
{
    struct compaction_limits *limits = set->options.compaction;
    uint32_t taken = atomic_load(&limits->permits_taken);

    while (!set->compaction_permit && taken < PERMITS) {
        set->compaction_permit = atomic_compare_exchange_weak(&limits->permits_taken, &taken, taken + 1);
    }
    atomic_store(&limits->waiting[set->options.index], set->compaction_permit ? NULL : set);
    return set->compaction_permit;
}

static void permit_pass_on(const struct replica_set *set)
{
    struct compaction_limits *limits = set->options.compaction;

    /* The loops stop together, and one that has stopped must get no message. */
    for (uint32_t i = 1; i < REPLICA_LOOPS_MAX && !set->stopping; i++) {
        struct replica_set *next =
            atomic_exchange(&limits->waiting[(set->options.index + i) % REPLICA_LOOPS_MAX], NULL);

        if (next != NULL) {
            struct compaction_permit *permit = memory_alloc(sizeof(*permit));

            *permit = (struct compaction_permit){.message.deliver = permit_arrived, .set = next};
            env_post(next->env, &permit->message);
            return;
        }
    }
    atomic_fetch_sub(&limits->permits_taken, 1);
}

static void permit_return_unused(struct replica_set *set)
{
    if (set->compaction_permit && !set->compaction.taken) {
        set->compaction_permit = false;
        permit_pass_on(set);
    }
}

static void permit_arrived(struct env_message *message)
{
    struct compaction_permit *permit = CONTAINER_OF(message, struct compaction_permit, message);
    struct replica_set *set = permit->set;

    memory_free(permit);
    if (set->compaction_permit || set->stopping) {
        permit_pass_on(set);
    } else {
        set->compaction_permit = true;
        replica_set_compact_next(set);
    }
}

/* Starts the first log of the queue that is still due. If the throttle forbids that, the next maintenance round tries
 * again: queued partitions stay active. */
static void replica_set_compact_next(struct replica_set *set)
{
    struct compaction_limits *limits = set->options.compaction;
    const int64_t now_ms = env_earliest_ms(set->env);

    while (!set->compaction.taken && !set->stopping && !list_empty(&set->compaction_queue) &&
           throttle_wait(&limits->throttle, env_now_ns(set->env)) == 0 && permit_take(set)) {
        struct partition *partition =
            LIST_ENTRY(list_take_first(&set->compaction_queue), struct partition, compaction_link);
        int64_t bound;

        if (partition_compaction_need(partition, now_ms, &bound) == COMPACTION_NOW) {
            set->compaction.map_size = __atomic_load_n(&limits->map_size, __ATOMIC_RELAXED);
            set->compaction.pause_ms = __atomic_load_n(&limits->pause_ms, __ATOMIC_RELAXED);
            set->compaction.kept_end = partition_hides_records(partition) ? partition_start_offset(partition) : 0;
            partition_log_compact(partition->log, now_ms, bound, &set->compaction);
        } else if (partition_last_record_need(partition) == COMPACTION_NOW) {
            partition_check_last_record(partition);
        }
    }
    permit_return_unused(set);
}

static void replica_set_compaction_released(struct compaction_slot *place, uint64_t moved)
{
    struct replica_set *set = CONTAINER_OF(place, struct replica_set, compaction);

    throttle_take(&set->options.compaction->throttle, moved, env_now_ns(set->env));
    permit_return_unused(set);
    replica_set_compact_next(set);
}

void replica_set_init_compaction(struct replica_set *set)
{
    list_init(&set->compaction_queue);
    set->compaction = (struct compaction_slot){
        .rest_ns = compaction_pause_ns, .ended = replica_set_compacted, .released = replica_set_compaction_released};
}

void compaction_limits_set(struct compaction_limits *limits, const struct topic_config_sources *sources,
                           uint32_t loops)
{
    const size_t map_size =
        (size_t)node_config_number(sources, "log.cleaner.dedupe.buffer.size") / (loops < PERMITS ? loops : PERMITS);

    throttle_set(&limits->throttle, node_config_number(sources, "log.cleaner.io.max.bytes.per.second"));
    __atomic_store_n(&limits->map_size, map_size, __ATOMIC_RELAXED);
    __atomic_store_n(&limits->pause_ms, node_config_number(sources, "log.cleaner.backoff.ms"), __ATOMIC_RELAXED);
}

bool replica_set_compact(struct replica_set *set, struct partition *partition)
{
    const int64_t now_ms = env_earliest_ms(set->env);
    const enum compaction_need need = partition_compaction_need(partition, now_ms, &(int64_t){0});
    const enum compaction_need check = partition_last_record_need(partition);
    /* The check of all partitions finds later deadlines in time. Twice its interval, because a check takes time too. */
    const int64_t until_ms = time_ms_after(now_ms, 2 * (int64_t)(set->options.check_interval_ns / NS_PER_MS));

    if (need == COMPACTION_NOW || check == COMPACTION_NOW) {
        if (list_empty(&partition->compaction_link)) {
            list_append(&set->compaction_queue, &partition->compaction_link);
        }
        replica_set_compact_next(set);
    }
    return need != COMPACTION_NONE || check != COMPACTION_NONE ||
           (partition->state == PARTITION_ONLINE && partition_log_compaction_expected(partition->log, until_ms));
}
