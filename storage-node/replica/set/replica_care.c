/* Periodic care for the logs of a loop: soon after an append, and rarely for all. A part of it in each turn. */
#include "storage-node/replica/set/replica_set.h"

#include "common/base/integers.h"
#include "common/env/agreed_time.h"
#include "common/trace/trace.h"
#include "storage-node/replica/remote_log.h"
#include "storage-node/replica/set/replica_power_loss.h"
#include "storage-node/replica/set/replica_stalls.h"
#include "storage-node/replica/shared_loss.h"

/* Partitions with recent appends are looked at this often: time-based rolls, interval flushes, files to remove. */
#define CARE_INTERVAL_NS NS_PER_SECOND
/* Where no other producer can be remembered, those go that were idle for so long: more than twice the two minutes for
 * which Kafka's clients send a batch again. */
#define PRODUCER_IDLE_MS 300000
#define PRODUCER_SWEEP_MS 10000
/* Producers that are looked at in a microsecond. */
#define PRODUCERS_PER_COST 16
/* A look at a log that needs nothing, and at one whose files were moved, closed or synced. */
#define LOOK_COST 1
#define WORK_COST 30
/* What idempotent producers may take of the process's memory, and what one takes, its place in the map included. */
#define PRODUCERS_MEMORY_PERCENT 20
#define PRODUCER_SIZE 256

/* Returns what it has cost beside the look. */
static uint32_t partition_maintain(struct partition *partition, int64_t now_ms)
{
    struct partition_log *log = partition->log;
    const size_t segments = partition_log_segment_count(log);
    const bool syncing = partition_log_syncing(log);
    const bool quiet = partition_log_quiet(log);
    const bool moved = partition_log_maintain(log, now_ms, partition->high_watermark);

    return moved || partition_log_segment_count(log) != segments || partition_log_syncing(log) != syncing ||
                   partition_log_quiet(log) != quiet
               ? WORK_COST
               : 0;
}

/* A mirror's log start offset follows its source's. A tiered partition has its own retention, unless it has stopped
 * uploading and all its records are local. */
static bool partition_retains_itself(const struct partition *partition)
{
    const struct remote_log *remote = partition_remote(partition);

    if (partition->role.mirror.active || !partition_is_tiered(partition)) {
        return !partition->role.mirror.active;
    }
    return partition->topic->config.remote_copy_disable &&
           (remote == NULL || remote->pointer.start_offset == remote->pointer.end_offset);
}

/* Removes the expired records below `limit`. Returns what it has cost. */
static uint32_t partition_retain(struct partition *partition, int64_t limit)
{
    const int64_t now_ms = env_earliest_ms(partition->set->env);
    struct partition_log *log = partition->log;
    struct log_expired expired;

    if (!replica_may_expire(partition) || !partition_retains_itself(partition) ||
        partition_log_start_offset(log) >= limit) {
        return 0;
    }
    const int64_t bound = int64_min(limit, partition->high_watermark);
    const int64_t end = int64_min(partition_log_retention_end(log, now_ms, partition->high_watermark), limit);
    const struct backup_cover cover =
        end > partition_log_start_offset(log) ? replica_backup_cover(partition) : (struct backup_cover){0};

    /* Ordinary expiry must not pass records that wait for their backup either. */
    if (cover.enabled && (cover.watched || partition_hides_records(partition))) {
        if (partition->role.leader && end > partition_start_offset(partition)) {
            partition_hide_before(partition, end, cover.watched ? REMOVAL_RETENTION : REMOVAL_EXPIRY, 0);
            trace_info("records_expired", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
                       T_INT("log_start_offset", end));
        }
        return WORK_COST;
    }
    const bool deleted = partition_log_retain(log, now_ms, bound, &expired);

    if ((partition->role.replica_count > 1 || bound < partition->high_watermark) &&
        partition_log_expire_committed(log, now_ms, bound)) {
        expired.old = true;
    } else if (!deleted) {
        return 0;
    }
    trace_info("segments_expired", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
               T_UINT("segments", expired.segments), T_UINT("bytes", expired.bytes),
               T_INT("log_start_offset", partition_log_start_offset(log)),
               T_TEXT("why", expired.old ? "retention.ms" : "retention.bytes"));
    if (expired.scheduled) {
        trace_warn("scheduled_records_deleted", T_TEXT("topic", partition->topic->name),
                   T_INT("partition", partition->index), T_INT("log_start_offset", partition_log_start_offset(log)));
    }
    /* Followers hear of it at once: else the log would begin further back again when one of them leads. */
    partition_advance(partition);
    return WORK_COST;
}

/* The offset below which retention.bytes alone deletes records. */
static int64_t partition_oversize_end(const struct partition *partition)
{
    const struct retention_limits limits = {.ms = -1, .bytes = partition->topic->log.retention_bytes};

    return partition_log_expired_end(partition->log, limits, 0, partition->high_watermark);
}

/* The offset below which the periodic check may delete records without asking anybody. */
static int64_t partition_expiry_limit(const struct partition *partition)
{
    const struct replica_set_options *options = &partition->set->options;

    if (!partition->topic->log.delivery_headers || options->holds_expiry == NULL || !replica_may_expire(partition) ||
        !partition_retains_itself(partition)) {
        return INT64_MAX;
    }
    const int64_t oversize_end = partition_oversize_end(partition);
    const int64_t end =
        partition_log_retention_end(partition->log, env_earliest_ms(options->env), partition->high_watermark);

    return end > oversize_end && options->holds_expiry(options->context, partition) ? oversize_end : INT64_MAX;
}

void replica_set_expire_below(struct partition *partition, int64_t end)
{
    if (partition->set->stopping) {
        return;
    }
    if (partition_is_dirty(partition)) {
        partition_flush(partition); /* retention leaves a log with a queue alone */
    }
    if (partition->state == PARTITION_ONLINE &&
        partition_retain(partition, int64_max(end, partition_oversize_end(partition))) > 0) {
        replica_set_activate(partition); /* maintenance removes the files */
    }
}

void replica_set_inspect(struct partition *partition)
{
    replica_stalls_inspect(partition);
    replica_power_loss_inspect(partition);
}

/* Returns what it has cost, as a visit of a walk. */
static uint32_t replica_set_care_for(struct partition *partition, int64_t now_ms)
{
    uint32_t cost = 0;

    if (partition->state == PARTITION_ONLINE && partition_log_dirty(partition->log)) {
        /* Maintenance leaves a log with a queue alone, and under load there is one whenever a timer fires. */
        cost += partition_flush_cost(partition);
        partition_flush(partition);
    }
    if (partition->state == PARTITION_ONLINE && partition_log_stale(partition->log)) {
        (void)replica_set_cut(partition->set, partition, &(struct replica_cut){.reason = DISCARD_NOTHING});
        cost += WORK_COST;
    }
    if (partition->state == PARTITION_ONLINE) {
        cost += partition_maintain(partition, now_ms);
        cost += (uint32_t)partition_log_expire_producers(partition->log) / PRODUCERS_PER_COST;
        partition_advance(partition);
    }
    replica_set_inspect(partition);
    return cost + LOOK_COST;
}

/* --- producers --- */

static uint32_t replica_set_forget_producers(struct replica_walk *walk, struct partition *partition)
{
    size_t looked = 0;

    (void)walk;
    if (partition->state == PARTITION_ONLINE) {
        looked = partition_log_forget_producers(partition->log, PRODUCER_IDLE_MS);
    }
    if (looked == PRODUCERS_PER_STEP) {
        walk->next = &partition->set_link; /* it may have more */
    }
    return LOOK_COST + (uint32_t)(looked / PRODUCERS_PER_COST);
}

static void replica_set_swept(struct replica_walk *walk)
{
    const struct replica_set *set = CONTAINER_OF(walk, struct replica_set, care.sweep);

    trace_warn("producers_full", T_UINT("most", set->producers.max), T_UINT("left", set->producers.count),
               T_TEXT("why", "the limit of idempotent producers is reached: new producers are rejected until others "
                             "have been idle for five minutes"));
}

/* Whoever makes up producers by the hundred thousand has the idle ones forgotten early, and new ones refused. */
static void replica_set_sweep_producers(struct replica_set *set, int64_t now_ms)
{
    const int64_t since_ms = now_ms - set->care.producers_swept_ms;

    if (set->producers.count < set->producers.max || (since_ms >= 0 && since_ms < PRODUCER_SWEEP_MS) ||
        replica_walk_active(&set->care.sweep)) {
        return;
    }
    set->care.producers_swept_ms = now_ms;
    replica_walk_start(&set->care.sweep);
}

/* --- partitions with recent appends --- */

/* See partition_must_restart. */
static void replica_set_restart_at_remote_end(struct replica_set *set, struct partition *partition)
{
    const struct tier_pointer *pointer = &partition->role.remote->pointer;
    const int64_t end = partition_log_end_offset(partition->log);
    const bool restart = remote_log_contradicts(partition->role.remote, partition->log);
    struct replica_cut cut = {.reason = restart ? DISCARD_DIVERGED : DISCARD_NOTHING,
                              .offset = restart ? pointer->end_offset : end,
                              .restart = restart};
    const bool blank = partition_log_is_blank(partition->log) ||
                       (end == cut.offset && partition_log_start_offset(partition->log) == end);
    struct buffer producers = {0};

    /* Until the node is registered, its roles may come from old metadata. */
    if (set->unregistered ||
        (pointer->has_producers && !set->options.remote_producers(set->options.context, partition, &producers))) {
        return;
    }
    cut.producers = buffer_bytes(&producers);
    const bool begun = replica_set_cut(set, partition, &cut);

    buffer_deinit(&producers);
    if (!begun || !restart || blank) {
        return; /* a restored or undeleted partition begins empty, and loses nothing */
    }
    set->host.tally.remote_restarts++;
    trace_warn("log_restarted_at_remote_end", T_TEXT("topic", partition->topic->name),
               T_INT("partition", partition->index), T_INT("end", end), T_INT("remote_end", cut.offset));
}

static void replica_set_skip_lost(struct partition *partition)
{
    const int64_t lost = shared_loss_skip_head(partition);

    if (lost >= 0) {
        replica_repair_note_skipped(partition, lost);
    }
    shared_loss_skip_end(partition);
}

/* False: nothing more is to be done soon, the rare check of all partitions is enough. */
static bool replica_set_needs_care(struct replica_set *set, struct partition *partition)
{
    bool busy;

    if (partition->state != PARTITION_ONLINE) {
        return false;
    }
    if (partition_must_restart(partition)) {
        replica_set_restart_at_remote_end(set, partition);
        return true;
    }
    busy = set->unregistered ? partition->progress.adopting : !partition_adopt_copy(partition);
    if (partition->state == PARTITION_ONLINE && partition->role.leader && !set->unregistered) {
        replica_set_skip_lost(partition);
    }
    busy |= shared_loss_is_pending(partition);
    if (partition->state != PARTITION_ONLINE) {
        return false;
    }
    busy |= replica_review_hidden(partition);
    busy |= replica_repair_review(partition);
    busy |= partition_review_isr(partition);
    busy |= !replica_journal_add(set, partition);
    busy |= replica_set_compact(set, partition);
    return busy || !partition_log_quiet(partition->log);
}

/* The journal gets what a round has gathered, in one write. */
static void replica_set_end_round(struct replica_set *set, int64_t now_ms)
{
    replica_set_sweep_producers(set, now_ms);
    replica_journal_write(set);
    if (!list_empty(&set->care.active)) {
        env_timer_start(set->env, &set->care.care_timer, CARE_INTERVAL_NS);
    }
}

static void replica_set_care_on(struct env_step *step)
{
    struct replica_set *set = CONTAINER_OF(step, struct replica_set, care.care_step);
    const int64_t now_ms = env_wall_ms(set->env);
    struct list *link;

    if (set->stopping) {
        return;
    }
    while ((link = list_take_first(&set->care.due)) != NULL) {
        struct partition *partition = LIST_ENTRY(link, struct partition, active_link);
        const uint32_t cost = replica_set_care_for(partition, now_ms);

        if (replica_set_needs_care(set, partition)) {
            replica_set_activate(partition);
        }
        if (env_step_spend(set->env, step, cost)) {
            return;
        }
    }
    replica_set_end_round(set, now_ms);
}

static void replica_set_care(void *context)
{
    struct replica_set *set = context;

    list_move_all(&set->care.due, &set->care.active);
    if (list_empty(&set->care.care_step.link)) {
        replica_set_care_on(&set->care.care_step);
    }
}

void replica_set_activate(struct partition *partition)
{
    struct replica_set *set = partition->set;

    if (!set->stopping && list_empty(&partition->active_link)) {
        list_append(&set->care.active, &partition->active_link);
        /* The end of a round starts it too. */
        if (!env_timer_active(&set->care.care_timer) && list_empty(&set->care.due)) {
            env_timer_start(set->env, &set->care.care_timer, CARE_INTERVAL_NS);
        }
    }
}

/* --- all partitions --- */

static uint32_t replica_set_check_one(struct replica_walk *walk, struct partition *partition)
{
    uint32_t cost;

    if (walk->set->stopping) {
        return LOOK_COST;
    }
    cost = replica_set_care_for(partition, env_wall_ms(walk->set->env));
    if (partition->state == PARTITION_ONLINE) {
        cost += partition_retain(partition, partition_expiry_limit(partition));
    }
    if (replica_set_compact(walk->set, partition) ||
        (partition->state == PARTITION_ONLINE && !partition_log_quiet(partition->log))) {
        replica_set_activate(partition);
    }
    return cost;
}

static void replica_set_checked(struct replica_walk *walk)
{
    struct replica_set *set = walk->set;

    if (!set->stopping) {
        env_timer_start(set->env, &set->care.check_timer, set->options.check_interval_ns);
    }
}

static void replica_set_check(void *context)
{
    struct replica_set *set = context;

    replica_walk_start(&set->care.check);
}

void replica_set_init_care(struct replica_set *set)
{
    list_init(&set->host.missing);
    env_timer_init(&set->host.missing_timer, partition_review_missing, &set->host);
    list_init(&set->host.unacked);
    list_init(&set->host.unacked_due);
    env_timer_init(&set->host.unacked_timer, partition_poll_unacked, &set->host);
    list_init(&set->host.resigned);
    env_timer_init(&set->host.resigned_timer, partition_review_resigned, &set->host);
    list_init(&set->care.active);
    list_init(&set->care.due);
    list_init(&set->care.care_step.link);
    set->care.care_step.run = replica_set_care_on;
    replica_walk_init(&set->care.check, set, replica_set_check_one, replica_set_checked);
    replica_walk_init(&set->care.sweep, set, replica_set_forget_producers, replica_set_swept);
    env_timer_init(&set->care.care_timer, replica_set_care, set);
    env_timer_init(&set->care.check_timer, replica_set_check, set);
    env_timer_start(set->env, &set->care.check_timer, set->options.check_interval_ns);
}

void replica_set_end_care(struct replica_set *set)
{
    env_timer_stop(set->env, &set->care.care_timer);
    env_timer_stop(set->env, &set->care.check_timer);
    env_timer_stop(set->env, &set->host.missing_timer);
    env_timer_stop(set->env, &set->host.unacked_timer);
    env_timer_stop(set->env, &set->host.resigned_timer);
}

size_t replica_producers_max(uint64_t memory, uint32_t loops)
{
    const uint64_t count = memory / 100 * PRODUCERS_MEMORY_PERCENT / PRODUCER_SIZE;
    const uint64_t assumed = (uint64_t)REPLICA_PRODUCERS_MAX * (loops > 1 ? 2 : 1);

    return (size_t)(memory > 0 ? count : assumed) / loops;
}
