/* See replica_repair.h. */
#include "storage-node/replica/set/replica_repair.h"

#include "common/base/ids.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/trace/trace.h"
#include "storage-node/replica/set/replica_set.h"

#define SOURCE_STEP_BYTES THRESHOLD("verify.source_step_bytes", 8U << 20, 100, 4000)
/* A verification for which its follower has not asked in this time is too old to justify discarding a copy. */
#define SOURCE_IDLE_MAX_NS (600 * NS_PER_SECOND)
/* A log can be taken from its loop only between two syncs, so new batches are held back until the next attempt. */
#define REINDEX_RETRY_NS (2 * NS_PER_MS)
/* Read errors may pass, so damage that is not repaired is verified again, after pauses that double up to this. */
#define RECHECK_MAX_NS (3600 * NS_PER_SECOND)
/* Two damaged followers may leave the ISR together and find that it needs them. A random delay up to this separates
 * their next attempts. */
#define LEAVE_DELAY_MAX_NS (3 * NS_PER_SECOND)

/* A replica that is damaged or being repaired. */
struct replica_repair {
    struct list link; /* in the set's `repairs` */
    struct partition *partition;
    struct log_damage damage; /* the last that was known */
    bool damaged;             /* the log has it now */
    bool copying;             /* records were discarded or lost, and the replica has not been in the ISR since */
    bool lost;                /* see REPAIR_LOST */
    int32_t damaged_leader_epoch; /* in which the leader's own copy was last found damaged; -1: none */
    int32_t verdict_epoch;        /* in which the leader has last answered; -1: none */
    int32_t demanded_epoch;       /* of replica_repair_demand; -1: none */
    uint64_t leave_ns;            /* the replica keeps following at least until then */
    int32_t leaderless_epoch;     /* in which the loss left the partition without a leader; 0: it did not */
    int64_t committed_end;        /* the replica had committed records below this offset before the loss */
    int64_t skipped_from;         /* it has moved the log start over these offsets, which every replica lacked */
    int64_t skipped_to;           /* 0: it has not */
    uint64_t recheck_ns;          /* when the first damaged segment is verified again */
    uint64_t recheck_pause_ns;
    struct env_timer reindex_timer;
};

enum source_phase { SOURCE_PAUSED, SOURCE_VERIFYING, SOURCE_VERIFIED, SOURCE_GRANTED };

/* A leader's verification of its log for one damaged follower. */
struct repair_source {
    struct log_check check;
    struct partition *partition; /* NULL: abandoned while a step is in flight */
    int64_t from;
    int64_t end;
    uint64_t asked_ns; /* when the follower last asked */
    int32_t follower_id;
    int32_t leader_epoch;
    enum source_phase phase;
};

static bool repair_in_isr(const struct partition *partition, int32_t id)
{
    return ids_have(partition->role.isr, partition->role.isr_count, id);
}

/* --- the leader's side --- */

static void source_step(struct repair_source *source)
{
    struct partition *partition = source->partition;

    if (partition->state != PARTITION_ONLINE || partition->set->stopping || !partition->role.leader ||
        partition_log_failure(partition->log) != STATUS_OK) {
        source->phase = SOURCE_PAUSED;
    } else if (source->check.offset < source->end && partition_log_check(partition->log, &source->check)) {
        source->phase = SOURCE_VERIFYING;
    } else {
        source->phase = SOURCE_VERIFIED;
    }
}

static void source_step_done(struct log_check *check, enum status status)
{
    struct repair_source *source = CONTAINER_OF(check, struct repair_source, check);

    source->phase = SOURCE_PAUSED; /* until the follower asks again */
    if (source->partition == NULL) {
        memory_free(source);
    } else if (status == STATUS_OK) {
        source_step(source);
    }
}

static void source_end(struct partition *partition)
{
    struct repair_source *source = partition->repair.source;

    partition->repair.source = NULL;
    if (source != NULL && source->phase == SOURCE_VERIFYING) {
        source->partition = NULL;
    } else {
        memory_free(source);
    }
}

/* Only one replica of a partition is without its records at a time. An eligible one goes last, because the controllers
 * may need its copy until the other is in sync. */
static bool source_is_taken(const struct repair_source *source, int32_t follower_id)
{
    const struct partition *partition = source->partition;

    return source->follower_id != follower_id && !repair_in_isr(partition, source->follower_id) &&
           followers_is_connected(partition->followers, source->follower_id) &&
           (role_is_electable(&partition->role, follower_id) ||
            !role_is_electable(&partition->role, source->follower_id));
}

enum source_verdict replica_repair_ask_leader(struct partition *partition, int32_t follower_id, int64_t from)
{
    struct repair_source *source = partition->repair.source;
    const uint64_t now_ns = env_now_ns(partition->set->env);
    const bool current = source != NULL && source->leader_epoch == partition->role.leader_epoch;
    struct log_damage damage;

    ASSERT(partition->state == PARTITION_ONLINE);
    if (partition->followers == NULL) {
        return SOURCE_NOT_YET; /* a reassignment has removed the follower */
    }
    if (partition_log_damage(partition->log, &damage) && damage.to > from) {
        /* Another follower may need only the records after the damage. */
        if (source != NULL && damage.to > source->from) {
            source_end(partition);
        }
        return SOURCE_DAMAGED;
    }
    if (current && source_is_taken(source, follower_id)) {
        return SOURCE_NOT_YET;
    }
    if (!current || source->follower_id != follower_id || source->from > from || source->phase == SOURCE_GRANTED ||
        now_ns - source->asked_ns > SOURCE_IDLE_MAX_NS) {
        source_end(partition);
        source = memory_alloc(sizeof(*source));
        *source = (struct repair_source){
            .check = {.offset = from,
                      .bytes_max = SOURCE_STEP_BYTES,
                      .lane = ENV_LANE_BACKGROUND,
                      .done = source_step_done},
            .partition = partition,
            .from = from,
            .end = partition_log_written_end(partition->log),
            .follower_id = follower_id,
            .leader_epoch = partition->role.leader_epoch};
        partition->repair.source = source;
    }
    source->asked_ns = now_ns;
    if (source->phase == SOURCE_PAUSED) {
        source_step(source);
    }
    /* A leader that may have lost its tail cannot replace the follower's. */
    if (source->phase != SOURCE_VERIFIED || repair_in_isr(partition, follower_id) || partition_awaits_tail(partition)) {
        return SOURCE_NOT_YET;
    }
    source->phase = SOURCE_GRANTED;
    return SOURCE_INTACT;
}

/* --- the damaged replica's side --- */

static void repair_reindex(void *context)
{
    struct replica_repair *repair = context;
    struct partition *partition = repair->partition;
    struct replica_set *set = partition->set;
    const bool waits = partition->state == PARTITION_ONLINE && !set->stopping &&
                       partition_log_needs_reindex(partition->log) &&
                       !replica_set_cut(set, partition, &(struct replica_cut){.reindex = true});

    replica_hold_batches(partition, waits);
    if (waits) {
        env_timer_start(set->env, &repair->reindex_timer, REINDEX_RETRY_NS);
    }
}

static struct replica_repair *repair_of(struct partition *partition)
{
    struct replica_set *set = partition->set;

    if (partition->repair.own == NULL) {
        struct replica_repair *repair = memory_alloc(sizeof(*repair));

        *repair = (struct replica_repair){
            .partition = partition, .damaged_leader_epoch = -1, .verdict_epoch = -1, .demanded_epoch = -1};
        env_timer_init(&repair->reindex_timer, repair_reindex, repair);
        list_append(&set->repairs, &repair->link);
        partition->repair.own = repair;
    }
    return partition->repair.own;
}

static void repair_free(struct partition *partition)
{
    struct replica_repair *repair = partition->repair.own;

    if (repair != NULL) {
        env_timer_stop(partition->set->env, &repair->reindex_timer);
        list_remove(&repair->link);
        memory_free(repair);
        partition->repair.own = NULL;
    }
}

void replica_repair_end(struct partition *partition)
{
    source_end(partition);
    repair_free(partition);
}

/* An intact eligible replica joins the ISR by itself unless it needs the damaged records, or its log may end at a
 * guessed start of an epoch. Resigning to it any earlier would let two damaged replicas elect each other for ever. */
static bool repair_has_successor(const struct replica_repair *repair)
{
    const struct partition *partition = repair->partition;
    const bool blocks_followers = repair->damage.to > partition->high_watermark ||
                                  partition_log_guesses_epoch_start(partition->log, partition->high_watermark);

    return partition->role.isr_count > 1 || (partition->role.has_eligible && blocks_followers);
}

/* Whether writes go on without this replica, or no waiting would achieve that. */
static bool repair_isr_can_spare(const struct partition *partition)
{
    const struct partition_role *role = &partition->role;
    const int32_t others = role->isr_count - (repair_in_isr(partition, partition->host->node_id) ? 1 : 0);

    return others >= partition_min_isr(partition) || others >= role->replica_count - 1;
}

bool replica_repair_is_due(const struct partition *partition)
{
    const struct replica_repair *repair = partition->repair.own;
    const int32_t epoch = partition->role.leader_epoch;
    struct log_damage damage;

    if (!partition_log_damage(partition->log, &damage)) {
        return false;
    }
    /* Without an intact last batch the log cannot be compared with the leader's. */
    if (repair == NULL || damage.to >= partition_log_end_offset(partition->log) || repair->demanded_epoch == epoch) {
        return true;
    }
    /* A damaged leader resigns to any replica that joins the ISR, so two damaged ones would take turns for ever. */
    if (!repair_in_isr(partition, partition->host->node_id) &&
        (repair->verdict_epoch != epoch || repair->damaged_leader_epoch == epoch)) {
        return true;
    }
    return repair_isr_can_spare(partition) && env_now_ns(partition->set->env) >= repair->leave_ns;
}

void replica_repair_demand(struct partition *partition)
{
    repair_of(partition)->demanded_epoch = partition->role.leader_epoch;
}

static void repair_note_damage(struct replica_repair *repair, const struct log_damage *damage)
{
    struct partition *partition = repair->partition;
    struct replica_set *set = partition->set;
    const uint64_t now_ns = env_now_ns(set->env);

    if (!repair->damaged || damage->from != repair->damage.from || damage->to != repair->damage.to) {
        char *path = partition_log_copy_directory(partition->log);

        trace_error("replica_damaged", T_TEXT("path", path), T_INT("segment", damage->segment),
                    T_INT("from", damage->from), T_INT("to", damage->to),
                    T_TEXT("why", damage_kind_name(damage->kind)));
        memory_free(path);
        repair->recheck_pause_ns = NS_PER_SECOND;
        repair->recheck_ns = now_ns + NS_PER_SECOND;
    } else if (now_ns >= repair->recheck_ns) {
        repair->recheck_pause_ns *= repair->recheck_pause_ns < RECHECK_MAX_NS ? 2 : 1;
        repair->recheck_ns = now_ns + repair->recheck_pause_ns;
        partition_log_suspect(partition->log, damage->segment);
    }
    set->repair_counts.found += repair->damaged || repair->copying ? 0 : 1;
    repair->damage = *damage;
    repair->damaged = true;
    partition_tell_readers(partition); /* its fetcher turns to the leader when the repair is due */
    if (set->options.resign != NULL && repair_in_isr(partition, set->options.node_id) && repair_has_successor(repair) &&
        (partition->role.leader || replica_repair_is_due(partition))) {
        set->options.resign(set->options.context, partition);
    }
}

/* The replica is in sync again. If its loss forced an election, even the longest log may have lacked records. */
static bool repair_fell_short(struct replica_repair *repair)
{
    int32_t epoch;
    int64_t end = -1;

    if (repair->leaderless_epoch > 0) {
        partition_log_epoch_end(repair->partition->log, repair->leaderless_epoch, &epoch, &end);
        end = end >= 0 ? end : partition_log_end_offset(repair->partition->log);
    }
    if (end < 0 || end >= repair->committed_end) {
        return false;
    }
    repair->damage.from = end;
    repair->damage.to = repair->committed_end;
    return true;
}

/* The log has no damage. Ends the repair unless records are still to be copied. */
static void repair_note_intact(struct replica_repair *repair)
{
    struct partition *partition = repair->partition;
    struct replica_set *set = partition->set;
    const bool in_sync = partition->role.replica_count <= 1 ||
                         (!partition->role.lost && repair_in_isr(partition, set->options.node_id));

    if (repair->lost && repair->damage.to == 0) {
        repair->damage.from = repair->damage.to = partition_opened_end(partition); /* noted while the log was loading */
    }
    if (repair->copying && partition->role.lost && partition->role.leader_id < 0) {
        repair->leaderless_epoch = partition->role.leader_epoch;
    }
    if (repair->copying && in_sync && repair_fell_short(repair)) {
        repair->lost = true;
        repair->copying = false;
    } else if (repair->copying ? in_sync : repair->damaged) {
        trace_info("replica_repaired", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
                   T_TEXT("how", repair->copying ? "the replica is in sync again"
                                                 : "the damaged records were deleted, or are readable again"));
        set->repair_counts.repaired++;
        repair->copying = false;
    }
    repair->damaged = false;
    if (!repair->copying && !repair->lost && repair->skipped_to == 0 && !env_timer_active(&repair->reindex_timer)) {
        repair_free(partition);
    }
}

bool replica_repair_review(struct partition *partition)
{
    struct replica_set *set = partition->set;
    struct log_damage damage;

    if (partition->state != PARTITION_ONLINE || set->stopping) {
        return false;
    }
    const uint32_t reindexed = partition_log_take_reindexed(partition->log);

    if (reindexed > 0) {
        trace_warn("transaction_index_rebuilt", T_TEXT("topic", partition->topic->name),
                   T_INT("partition", partition->index), T_UINT("segments", reindexed));
        set->repair_counts.found += reindexed;
        set->repair_counts.repaired += reindexed;
    }
    if (partition_log_needs_reindex(partition->log)) {
        env_timer_start(set->env, &repair_of(partition)->reindex_timer, 0);
    }
    if (partition_log_damage(partition->log, &damage)) {
        repair_note_damage(repair_of(partition), &damage);
    } else if (partition->repair.own != NULL) {
        repair_note_intact(partition->repair.own);
    }
    return partition->repair.own != NULL;
}

void replica_repair_on_damage(void *context)
{
    if (replica_repair_review(context)) {
        replica_set_activate(context);
    }
}

void replica_repair_note_loss(struct partition *partition, int64_t end, int64_t known_end)
{
    struct replica_repair *repair = repair_of(partition);

    if (!repair->damaged) {
        partition->set->repair_counts.found += repair->copying ? 0 : 1;
        repair->damage = (struct log_damage){
            .from = end, .to = known_end > end ? known_end : end, .segment = -1, .ranges = 1, .kind = DAMAGE_MISSING};
    }
    repair->committed_end = known_end > repair->committed_end ? known_end : repair->committed_end;
    repair->copying = partition->role.replica_count > 1;
    repair->lost = !repair->copying;
}

void replica_repair_note_skipped(struct partition *partition, int64_t from)
{
    struct replica_repair *repair = repair_of(partition);
    const int64_t to = partition_log_start_offset(partition->log);

    repair->skipped_from = repair->skipped_to == from ? repair->skipped_from : from;
    repair->skipped_to = to;
}

void replica_set_note_outdated(struct replica_set *set, uint64_t directories)
{
    const uint64_t added = directories & ~set->outdated;

    if (added == 0 || set->stopping) {
        return;
    }
    set->outdated |= added;
    LIST_EACH(link, &set->all)
    {
        struct partition *partition = LIST_ENTRY(link, struct partition, set_link);

        if (partition->role.replica_count <= 1 && (added & directory_bit(partition->directory)) != 0 &&
            partition->repair.own == NULL) {
            replica_repair_note_loss(partition, partition_opened_end(partition), 0);
        }
    }
}

bool replica_repair_may_discard(struct partition *partition, enum source_verdict verdict)
{
    struct replica_repair *repair = repair_of(partition);

    repair->damaged_leader_epoch = verdict == SOURCE_DAMAGED ? partition->role.leader_epoch : -1;
    repair->verdict_epoch = partition->role.leader_epoch;
    if (!repair_isr_can_spare(partition)) {
        repair->leave_ns = env_now_ns(partition->set->env) + (env_random(partition->set->env) % LEAVE_DELAY_MAX_NS);
    }
    return verdict == SOURCE_INTACT && replica_repair_is_due(partition);
}

static enum repair_state repair_state_of(const struct replica_repair *repair)
{
    const struct partition_role *role = &repair->partition->role;

    if (!repair->damaged) {
        return repair->copying ? REPAIR_COPYING : REPAIR_LOST;
    }
    if (role->leader) {
        return role->isr_count > 1 ? REPAIR_WAITING : REPAIR_NO_SOURCE;
    }
    return role->leader_id < 0 || repair->damaged_leader_epoch == role->leader_epoch ? REPAIR_NO_SOURCE
                                                                                     : REPAIR_WAITING;
}

void replica_set_each_repair(const struct replica_set *set,
                             void (*each)(void *context, const struct partition *partition,
                                          const struct repair_report *report),
                             void *context)
{
    LIST_EACH(link, &set->repairs)
    {
        const struct replica_repair *repair = LIST_ENTRY(link, struct replica_repair, link);

        if (repair->damaged || repair->copying || repair->lost) {
            each(context, repair->partition,
                 &(struct repair_report){.state = repair_state_of(repair), .damage = repair->damage});
        } else if (repair->skipped_to > 0) {
            const struct log_damage skipped = {
                .from = repair->skipped_from, .to = repair->skipped_to, .ranges = 1, .kind = DAMAGE_MISSING};

            each(context, repair->partition, &(struct repair_report){.state = REPAIR_LOST, .damage = skipped});
        }
    }
}

struct repair_counts replica_set_repair_counts(const struct replica_set *set)
{
    return set->repair_counts;
}
