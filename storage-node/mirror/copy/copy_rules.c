/* See copy_rules.h. */
#include "storage-node/mirror/copy/copy_rules.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/wire/error.h"

/* A batch can be damaged in transit by a source that truncates the file from which it is being sent. */
#define BAD_BATCH_TRIES 3
/* A source can take a minute to notice damage in its page cache. It then hands over to an intact replica. */
#define CORRUPT_BATCH_NS (UINT64_C(120000) * NS_PER_MS)
/* A partition that is not being fetched asks for the source's end this often, so that its lag stays known. */
#define CONTACT_NS (UINT64_C(10000) * NS_PER_MS)
/* A partition is drained only while the last look at the source's end is this recent. */
#define DRAIN_FRESH_NS (UINT64_C(5000) * NS_PER_MS)
/* synced_ms is stored this many times in delete.retention.ms, but at most once in NOTE_INTERVAL_MIN_MS. */
#define NOTES_PER_RETENTION 4
#define NOTE_INTERVAL_MIN_MS THRESHOLD("mirror.note_interval_ms", INT64_C(10000), 200, 2000)
/* A new topic does not reach this offset during the wait of one fetch. */
#define RECREATED_END_MAX 100000
/* The size of responses is adapted so that a full one takes between these times. */
#define RESPONSE_FAST_NS (2 * NS_PER_SECOND)
#define RESPONSE_SLOW_NS (10 * NS_PER_SECOND)
#define RESPONSE_LIMIT_RANGE 256 /* the largest limit divided by the smallest */

static const char SOURCE_IS_SHORTER[] = "the source's log is shorter than the mirror";

void copy_rules_init(struct copy_rules *rules)
{
    *rules = (struct copy_rules){.config = {.generation = -1, .from_ms = -1, .cut_epoch = -1}, .source.epoch = -1};
    rules->progress.raised_epoch = -1;
    mirror_partition_init(&rules->config.partition);
}

/* Whether an operator has resumed the partition despite MIRROR_STOP_COMPACTED: only that stores no synced_end. */
static bool risk_is_accepted(const struct copy_rules *rules)
{
    return rules->config.partition.synced_ms >= 0 && rules->config.partition.synced_end < 0;
}

void copy_rules_configure(struct copy_rules *rules, const struct copy_config *config)
{
    const bool is_new = config->generation != rules->config.generation;

    if (is_new) {
        rules->stop.reason = MIRROR_STOP_NONE;
        rules->source.doubt_ns = 0;
        rules->source.purged_since_cut = false;
        rules->fetching.bad_batches = 0;
        rules->drain.state =
            rules->config.generation < 0 && config->state == MIRROR_PROMOTING ? COPY_DRAIN_VOID : COPY_DRAIN_UNSEEN;
    }
    rules->config = *config;
    rules->config.partition.stop_detail = STRING_NULL;
    rules->progress.lost_records = int64_max(rules->progress.lost_records, config->partition.lost_records);
    /* Forget when the log was last complete. Otherwise the purge that the operator has accepted would stop it again. */
    if (is_new && risk_is_accepted(rules)) {
        rules->progress.guard = COPY_GUARD_WAIVED;
        rules->progress.synced.known = false;
        rules->progress.mark.known = false;
    }
}

void copy_rules_stop(struct copy_rules *rules, enum mirror_stop stop, int64_t offset, const char *detail)
{
    ASSERT(stop != MIRROR_STOP_NONE && detail != NULL);
    if (!copy_rules_stopped(rules)) {
        rules->stop = (struct copy_stop){.reason = stop, .offset = offset, .detail = detail};
    }
}

/* Whether the log's last batch has been compared with the source, as far as both still have it. */
static bool phase_is_compared(enum copy_phase phase)
{
    return phase == COPY_EPOCH_PENDING || phase == COPY_VERIFIED;
}

static bool phase_fetches(enum copy_phase phase)
{
    return phase != COPY_OUT_OF_RANGE && phase != COPY_RESTARTING;
}

/* A failed write takes back batches that the rules have already counted. */
enum copy_phase copy_rules_phase(const struct copy_rules *rules, const struct copy_log *log)
{
    return phase_is_compared(rules->tail.phase) && rules->tail.offset != log->end ? COPY_UNVERIFIED : rules->tail.phase;
}

static bool is_compared(const struct copy_rules *rules, const struct copy_log *log)
{
    return phase_is_compared(copy_rules_phase(rules, log));
}

/* Without topic ids, lower epochs are what tells a recreated topic from a truncated one. */
static bool may_be_recreated(const struct copy_rules *rules)
{
    return rules->source.epochs_fell && !rules->source.ids_match;
}

static void stop_diverged(struct copy_rules *rules, int64_t offset, const char *detail)
{
    copy_rules_stop(rules, may_be_recreated(rules) ? MIRROR_STOP_RECREATED : MIRROR_STOP_DIVERGED, offset, detail);
}

/* --- progress --- */

static struct copy_point point_of(int64_t offset, int64_t wall_ms)
{
    return (struct copy_point){.known = true, .offset = offset, .wall_ms = wall_ms};
}

static void note_synced(struct copy_progress *progress, const struct copy_log *log, int64_t wall_ms)
{
    progress->guard = COPY_GUARD_SYNCED;
    progress->synced = point_of(log->high_watermark, int64_max(progress->synced.wall_ms, wall_ms));
}

/* Whether the log has held records at a moment when it had all of the source's. `synced_end` is from that moment. */
static bool has_caught_up(const struct copy_log *log, int64_t synced_end)
{
    return synced_end > log->start;
}

static void check_mark(struct copy_rules *rules, const struct copy_log *log)
{
    struct copy_progress *progress = &rules->progress;

    if (!progress->mark.known || log->high_watermark < progress->mark.offset) {
        return;
    }
    /* A mark that took longer than the tombstones last would end the waiver with the copy already late again. */
    if (progress->guard != COPY_GUARD_WAIVED ||
        rules->source.end.wall_ms - progress->mark.wall_ms <= log->delete_retention_ms / 2) {
        note_synced(progress, log, progress->mark.wall_ms);
    }
    progress->complete = progress->mark;
    progress->mark.known = false;
}

/* The source's high watermark was `end` at the time `asked` or later. */
static void note_source_end(struct copy_rules *rules, const struct copy_log *log, int64_t end, struct copy_time asked)
{
    struct copy_source *source = &rules->source;

    if (end < 0 || asked.now_ns < source->contact_ns) {
        source->end.offset = int64_max(source->end.offset, end); /* a fetch that has waited may know more */
        return;
    }
    source->end = point_of(end, asked.wall_ms);
    source->contact_ns = asked.now_ns;
    check_mark(rules, log);
    if (!rules->progress.mark.known && !log->doomed_tail) {
        rules->progress.mark = source->end;
        check_mark(rules, log);
    }
}

void copy_rules_unchanged(struct copy_rules *rules, const struct copy_log *log, struct copy_time asked)
{
    if (rules->source.end.known) {
        note_source_end(rules, log, rules->source.end.offset, asked);
    }
}

int64_t copy_rules_lag_ms(const struct copy_rules *rules, const struct copy_log *log, struct copy_time time)
{
    /* A leader that has never caught up can only go by the age of its newest record. */
    const int64_t newest_ms = rules->last.known ? rules->last.header.max_timestamp : TIMESTAMP_NONE;
    const int64_t since_ms = rules->progress.complete.known ? rules->progress.complete.wall_ms : newest_ms;

    if (rules->source.end.known && log->high_watermark >= rules->source.end.offset) {
        return 0;
    }
    return rules->source.end.known && since_ms >= 0 ? int64_max(time.wall_ms - since_ms, 1) : -1;
}

bool copy_rules_drained(const struct copy_rules *rules, const struct copy_log *log, struct copy_time time)
{
    const struct copy_drain *drain = &rules->drain;

    return rules->config.state == MIRROR_PROMOTING && !copy_rules_stopped(rules) && copy_rules_verified(rules, log) &&
           drain->state == COPY_DRAIN_STILL && drain->end == log->end && log->high_watermark == log->end &&
           rules->source.end.offset <= log->end && !log->unstable && time.now_ns - drain->until_ns <= DRAIN_FRESH_NS;
}

/* --- the plan --- */

/* The first offset that is to be copied, as far as it is known; it may be below the log's end. */
static int64_t wanted_start(const struct copy_rules *rules)
{
    return int64_max(rules->source.start, rules->config.partition.start_offset);
}

bool copy_rules_keeps_head(const struct copy_rules *rules)
{
    const struct mirror_partition *stored = &rules->config.partition;

    return stored->cut_offset >= 0 && rules->source.start <= stored->start_offset;
}

/* Whether the log has a last batch that the source should have too. */
static bool can_verify(const struct copy_rules *rules, const struct copy_log *log)
{
    return (log->start < log->end || log->has_remote) && wanted_start(rules) < log->end;
}

/* Whether the next fetch must begin with the log's last batch. */
static bool must_verify(const struct copy_rules *rules, const struct copy_log *log)
{
    return !is_compared(rules, log) && can_verify(rules, log);
}

static int64_t fetch_offset(const struct copy_rules *rules, const struct copy_log *log)
{
    return must_verify(rules, log) ? log->end - 1 : int64_max(log->end, wanted_start(rules));
}

static struct copy_plan plan_of(enum copy_action action, int64_t offset)
{
    return (struct copy_plan){.action = action, .offset = offset, .epoch = -1, .start = -1};
}

/* `action` discards the records from `offset` on, or all. */
static struct copy_plan plan_cut(struct copy_rules *rules, const struct copy_log *log, enum copy_action action,
                                 int64_t offset)
{
    if (offset < log->remote_end) {
        copy_rules_stop(rules, MIRROR_STOP_DIVERGED, offset,
                        "the records to discard are in tiered storage: turn remote.storage.enable off, or delete the "
                        "topic and mirror it again");
        return plan_of(COPY_WAIT, -1);
    }
    return plan_of(action, offset);
}

/* Whether the log is empty, and ends among the offsets that a reversal discards. It has no epoch that tells whether
 * it was cut. That matters only if the source still has records below its end. */
static bool is_empty_beyond_cut(const struct copy_rules *rules, const struct copy_log *log)
{
    const struct mirror_partition *stored = &rules->config.partition;

    return log->start == log->end && log->end > int64_max(stored->cut_offset, log->remote_end) &&
           log->end <= stored->cut_end;
}

/* Whether another leader has begun to copy the log again, and none of its records has arrived here. A follower may have
 * some whose tombstones the source has purged since, so the copy needs a new recopy epoch. */
static bool inherits_empty_recopy(const struct copy_rules *rules, const struct copy_log *log)
{
    return log->blank && log->recopy_epoch > 0 && log->recopy_epoch < log->leader_epoch && !rules->tail.was_cut;
}

/* Whether compaction has used records that a reversal discards, or a transaction whose marker it discards. Those may
 * have replaced earlier records, which only the source still has. Or whether the log may keep records that the source
 * has deleted since the cut-over. */
static bool must_copy_again(const struct copy_rules *rules, const struct copy_log *log)
{
    const int64_t cut_offset = rules->config.partition.cut_offset;
    const bool is_outdated = rules->source.purged_since_cut || inherits_empty_recopy(rules, log);

    return log->doomed_tail ? log->compacted_end > cut_offset
                            : log->lost_marker || (is_outdated && log->end <= cut_offset);
}

/* Whether a log that is to be emptied has no recent offsets of the source. The restart may have waited for this
 * cluster's replicas while the source was lost. */
static bool recopy_awaits_source(const struct copy_rules *rules, const struct copy_log *log, struct copy_time time)
{
    return must_copy_again(rules, log) &&
           (!rules->source.start_known || time.now_ns - rules->source.contact_ns > CONTACT_NS);
}

/* Empties the log, once the source has shown that it can supply the records again. The new log will lack whatever the
 * source has purged, so no follower may continue an older one. */
static struct copy_plan plan_recopy(struct copy_rules *rules, const struct copy_log *log, struct copy_time time)
{
    const int64_t cut_offset = rules->config.partition.cut_offset;

    if (recopy_awaits_source(rules, log, time)) {
        return plan_of(COPY_WAIT, -1);
    }
    if (rules->source.end.offset < cut_offset) {
        stop_diverged(rules, rules->source.end.offset, SOURCE_IS_SHORTER);
        return plan_of(COPY_WAIT, -1);
    }
    struct copy_plan plan =
        plan_cut(rules, log, COPY_RESTART, int64_min(int64_max(wanted_start(rules), log->start), cut_offset));

    plan.purged_end = rules->source.end.offset;
    return plan;
}

/* After a reversal, the log may have records that the source never got. The store is truncated first, because a leader
 * whose log ends below the uploaded records restarts it after them. */
static struct copy_plan plan_reversal(struct copy_rules *rules, const struct copy_log *log, struct copy_time time)
{
    const struct mirror_partition *stored = &rules->config.partition;
    const bool uploaded =
        stored->cut_offset >= 0 && log->remote_end > stored->cut_offset && log->remote_epoch < rules->config.cut_epoch;

    if ((log->doomed_tail || uploaded) && log->end > stored->cut_end) {
        copy_rules_stop(rules, MIRROR_STOP_UNCONFIRMED_CUT, log->end, "");
        return plan_of(COPY_WAIT, -1);
    }
    if (must_copy_again(rules, log)) {
        return plan_recopy(rules, log, time);
    }
    if (uploaded) {
        return plan_of(COPY_TRUNCATE_REMOTE, stored->cut_offset);
    }
    if (log->doomed_tail) {
        return plan_cut(rules, log, COPY_TRUNCATE, stored->cut_offset);
    }
    if (is_empty_beyond_cut(rules, log) && rules->source.start < log->end) {
        return plan_of(rules->source.start_known ? COPY_RESTART : COPY_WAIT,
                       int64_max(rules->source.start, int64_max(stored->cut_offset, log->remote_end)));
    }
    return plan_of(COPY_FETCH, -1);
}

static bool awaits_raised_epoch(const struct copy_rules *rules)
{
    return !rules->config.unmigrated && rules->progress.raised_epoch > rules->config.partition.raised_epoch;
}

/* What a later leader could not find out by itself is stored before the log depends on it. */
static bool awaits_metadata(const struct copy_rules *rules, const struct copy_log *log)
{
    const struct mirror_partition *stored = &rules->config.partition;

    return rules->source.epoch >= log->leader_epoch || rules->progress.lost_records > stored->lost_records ||
           (rules->config.from_ms >= 0 && stored->start_offset < 0 && log->end == 0) ||
           (log->compact && log->blank && stored->synced_ms < 0) || rules->drain.state == COPY_DRAIN_VOID ||
           awaits_raised_epoch(rules);
}

static struct copy_plan plan_next(struct copy_rules *rules, const struct copy_log *log, struct copy_time time)
{
    if (copy_rules_stopped(rules) ||
        (rules->config.state != MIRROR_COPYING && rules->config.state != MIRROR_PROMOTING)) {
        return plan_of(COPY_WAIT, -1);
    }
    struct copy_plan plan = plan_reversal(rules, log, time);

    if (plan.action != COPY_FETCH) {
        return plan;
    }
    if (log->blank && rules->progress.guard == COPY_GUARD_STORED) {
        note_synced(&rules->progress, log, time.wall_ms);
    }
    if (awaits_metadata(rules, log)) {
        return plan_of(COPY_WAIT, -1);
    }
    switch (copy_rules_phase(rules, log)) {
    case COPY_OUT_OF_RANGE:
        return plan_of(COPY_WAIT, -1);
    case COPY_RESTARTING:
        return plan_cut(rules, log, COPY_RESTART, rules->tail.offset);
    case COPY_UNVERIFIED:
        if (can_verify(rules, log) && !(rules->last.known && batch_last_offset(&rules->last.header) == log->end - 1)) {
            return plan_of(COPY_READ_LAST, log->end - 1);
        }
        return plan_of(COPY_FETCH, fetch_offset(rules, log));
    case COPY_EPOCH_PENDING:
        break;
    case COPY_VERIFIED:
        plan.start = int64_min(wanted_start(rules), copy_rules_keeps_head(rules) ? 0 : log->high_watermark);
        break;
    }
    plan.offset = fetch_offset(rules, log);
    plan.epoch = plan.offset == log->end ? rules->tail.epoch : -1;
    return plan;
}

static void assert_plan(const struct copy_rules *rules, const struct copy_log *log, const struct copy_plan *plan)
{
    const struct mirror_partition *stored = &rules->config.partition;

    ASSERT(plan->action == COPY_WAIT || !copy_rules_stopped(rules));
    ASSERT(rules->progress.synced.known == (rules->progress.guard == COPY_GUARD_SYNCED));
    /* M1 */
    ASSERT(plan->start < 0 || copy_rules_verified(rules, log));
    ASSERT(rules->tail.phase != COPY_EPOCH_PENDING || rules->tail.epoch >= 0);
    /* M2 */
    ASSERT(plan->action != COPY_FETCH || (rules->source.epoch < log->leader_epoch && !log->doomed_tail));
    /* M3 */
    ASSERT(plan->start <= wanted_start(rules));
    ASSERT((plan->action != COPY_TRUNCATE && plan->action != COPY_TRUNCATE_REMOTE) ||
           (plan->offset == stored->cut_offset && log->end <= stored->cut_end));
    ASSERT(plan->action != COPY_RESTART || plan->offset > log->end || log->start == log->end ||
           (must_copy_again(rules, log) && plan->purged_end >= stored->cut_offset));
}

struct copy_plan copy_rules_plan(struct copy_rules *rules, const struct copy_log *log, struct copy_time time)
{
    check_mark(rules, log);
    const struct copy_plan plan = plan_next(rules, log, time);

    assert_plan(rules, log, &plan);
    return plan;
}

void copy_rules_last_batch(struct copy_rules *rules, const struct batch_header *header)
{
    rules->last = (struct copy_last){.known = true, .header = *header};
}

void copy_rules_cut(struct copy_rules *rules)
{
    rules->tail.phase = COPY_UNVERIFIED;
    rules->tail.was_cut = true;
    rules->last.known = false;
    rules->source.purged_since_cut = false;
}

void copy_rules_interrupt(struct copy_rules *rules, struct copy_time time)
{
    if (phase_is_compared(rules->tail.phase)) {
        rules->tail.phase = COPY_UNVERIFIED;
    }
    rules->fetching.gap_end = 0;
    rules->fetching.active_ns = time.now_ns;
}

static bool synced_is_due(const struct copy_rules *rules, const struct copy_log *log)
{
    const struct mirror_partition *stored = &rules->config.partition;
    const struct copy_point *synced = &rules->progress.synced;
    const int64_t interval_ms = int64_max(log->delete_retention_ms / NOTES_PER_RETENTION, NOTE_INTERVAL_MIN_MS);

    return stored->synced_end < 0 || synced->wall_ms - stored->synced_ms >= interval_ms ||
           (has_caught_up(log, synced->offset) && !has_caught_up(log, stored->synced_end));
}

bool copy_rules_change(const struct copy_rules *rules, const struct copy_log *log, struct mirror_change *change)
{
    const struct mirror_partition *stored = &rules->config.partition;
    const bool synced = log->compact && rules->progress.guard == COPY_GUARD_SYNCED;

    change->generation = rules->config.generation;
    change->leader_epoch = log->leader_epoch;
    if (stored->stop != MIRROR_STOP_NONE || !mirror_is_read_only(rules->config.state)) {
        return false;
    }
    if (rules->stop.reason != MIRROR_STOP_NONE) {
        change->operation = MIRROR_STOP;
        change->partition.stop = (int8_t)rules->stop.reason;
        change->partition.stop_offset = rules->stop.offset;
        change->partition.stop_detail = string_of(rules->stop.detail);
        return true;
    }
    if (rules->source.epoch >= 0 && mirror_epoch_is_low(log->leader_epoch, rules->source.epoch)) {
        change->operation = MIRROR_RAISE;
        change->source_epoch = rules->source.epoch;
        return true;
    }
    change->operation = MIRROR_NOTE;
    change->partition.start_offset =
        stored->start_offset < 0 && rules->source.from.known ? rules->source.from.offset : -1;
    change->partition.synced_ms = synced ? rules->progress.synced.wall_ms : -1;
    change->partition.synced_end = synced ? rules->progress.synced.offset : -1;
    change->partition.lost_records = rules->progress.lost_records;
    change->partition.raised_epoch = rules->progress.raised_epoch;
    change->force = rules->drain.state == COPY_DRAIN_VOID;
    return change->partition.start_offset >= 0 || rules->progress.lost_records > stored->lost_records ||
           (synced && synced_is_due(rules, log)) || change->force || awaits_raised_epoch(rules);
}

/* --- the source's metadata and offsets --- */

/* Whether the source's metadata has been contradicting the mirror's for long enough. */
static bool doubt_is_certain(struct copy_rules *rules, struct copy_time time)
{
    rules->source.doubt_ns = rules->source.doubt_ns > 0 ? rules->source.doubt_ns : time.now_ns;
    return time.now_ns - rules->source.doubt_ns >= COPY_DOUBT_NS;
}

static bool note_source_epoch(struct copy_rules *rules, int32_t epoch, int64_t offset)
{
    if (epoch > MIRROR_SOURCE_EPOCH_MAX) {
        copy_rules_stop(rules, MIRROR_STOP_BAD_BATCH, offset, "the source's leader epoch is too high");
        return false;
    }
    rules->source.epoch = epoch > rules->source.epoch ? epoch : rules->source.epoch;
    return true;
}

enum copy_route_verdict copy_rules_route(struct copy_rules *rules, const struct copy_log *log, struct copy_time time,
                                         const struct copy_route *route)
{
    const bool has_ids = !uuid_is_zero(route->topic_id) && !uuid_is_zero(rules->config.source_id);
    const bool gone = route->error == ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    const bool other = has_ids && !uuid_equal(route->topic_id, rules->config.source_id);
    /* The records of a doomed tail have this cluster's epochs. */
    const int32_t copied_epoch = rules->source.epochs_fell || log->doomed_tail ? -1 : log->last_epoch;

    /* Only the agent can ask whether another topic of the name is a new one, or this one undeleted. */
    if (gone || other) {
        if (doubt_is_certain(rules, time)) {
            copy_rules_stop(rules, MIRROR_STOP_DELETED, log->end, "");
        }
        return COPY_ROUTE_NONE;
    }
    if (route->error != ERROR_NONE) {
        rules->source.doubt_ns = 0;
        return COPY_ROUTE_NONE;
    }
    /* A deposed leader lacks records that were copied from its successor, which would look like a truncation. */
    if (route->leader_epoch >= 0 && route->leader_epoch < int64_max(rules->source.epoch, copied_epoch)) {
        if (!doubt_is_certain(rules, time)) {
            return COPY_ROUTE_STALE;
        }
        rules->source.epochs_fell = true;
        rules->source.epoch = -1;
    }
    rules->source.doubt_ns = 0;
    rules->source.ids_match = has_ids;
    return note_source_epoch(rules, route->leader_epoch, log->end) ? COPY_ROUTE_USE : COPY_ROUTE_NONE;
}

bool copy_rules_wants_from(const struct copy_rules *rules, const struct copy_log *log)
{
    return rules->config.from_ms >= 0 && rules->config.partition.start_offset < 0 && !rules->source.from.known &&
           log->end == 0;
}

bool copy_rules_wants_offsets(const struct copy_rules *rules, const struct copy_log *log, struct copy_time time)
{
    if (copy_rules_stopped(rules)) {
        return false;
    }
    return rules->tail.phase == COPY_OUT_OF_RANGE || rules->config.state == MIRROR_PROMOTING ||
           copy_rules_wants_from(rules, log) || (is_empty_beyond_cut(rules, log) && !rules->source.start_known) ||
           recopy_awaits_source(rules, log, time) ||
           (time.now_ns - rules->source.contact_ns > CONTACT_NS &&
            time.now_ns - rules->fetching.active_ns > CONTACT_NS);
}

static void watch_drain(struct copy_drain *drain, struct copy_time time, const struct copy_offsets *offsets)
{
    const bool moved = offsets->end != drain->end;

    if (drain->state == COPY_DRAIN_UNSEEN || (drain->state == COPY_DRAIN_WATCHING && moved)) {
        *drain = (struct copy_drain){.state = COPY_DRAIN_WATCHING, .end = offsets->end, .since_ns = time.now_ns};
    } else if (moved) {
        drain->state = COPY_DRAIN_VOID;
    } else if (drain->state == COPY_DRAIN_WATCHING && offsets->asked.now_ns >= drain->since_ns + COPY_STANDSTILL_NS) {
        drain->state = COPY_DRAIN_STILL;
    }
    drain->until_ns = offsets->asked.now_ns;
}

void copy_rules_offsets(struct copy_rules *rules, const struct copy_log *log, struct copy_time time,
                        const struct copy_offsets *offsets)
{
    /* A high watermark below the log's end proves nothing by itself: a new leader's may lag. */
    if (rules->tail.phase == COPY_OUT_OF_RANGE) {
        if (offsets->end < log->end && !log->doomed_tail) {
            stop_diverged(rules, offsets->end, SOURCE_IS_SHORTER);
        }
        rules->source.start = offsets->start;
        rules->tail.phase = COPY_UNVERIFIED;
    }
    if ((is_empty_beyond_cut(rules, log) || must_copy_again(rules, log)) && offsets->start >= 0) {
        rules->source.start = offsets->start;
        rules->source.start_known = true;
    }
    if (copy_rules_wants_from(rules, log) && offsets->at_time >= 0) {
        rules->source.from = point_of(offsets->at_time, rules->config.from_ms);
    }
    note_source_end(rules, log, offsets->end, offsets->asked);
    if (offsets->generation == rules->config.generation && rules->config.state == MIRROR_PROMOTING) {
        watch_drain(&rules->drain, time, offsets);
    }
}

void copy_rules_epoch_end(struct copy_rules *rules, const struct copy_log *log, int64_t end_offset)
{
    if (end_offset >= 0 && end_offset < log->end) {
        stop_diverged(rules, end_offset, "the last mirrored leader epoch ends earlier at the source");
        return;
    }
    rules->tail.epoch = -1; /* the source may have compacted the whole epoch away, and would report it again */
    if (rules->tail.phase == COPY_EPOCH_PENDING) {
        rules->tail.phase = COPY_VERIFIED;
    }
}

void copy_rules_epoch_refused(struct copy_rules *rules, const struct copy_log *log)
{
    if (risk_is_accepted(rules)) {
        copy_rules_epoch_end(rules, log, -1);
    } else {
        copy_rules_stop(rules, MIRROR_STOP_COMPACTED, log->end,
                        "the last mirrored batch is gone, and only a user with ClusterAction can exclude a truncation");
    }
}

/* --- verification --- */

static void set_verified(struct copy_rules *rules, const struct copy_log *log, int32_t source_epoch)
{
    ASSERT(phase_fetches(rules->tail.phase));
    rules->tail.phase = COPY_VERIFIED;
    rules->tail.offset = log->end;
    /* An epoch that was rewritten means nothing to the source. */
    rules->tail.epoch = source_epoch == log->last_epoch ? source_epoch : -1;
}

/* One side has no records in the place of the log's last batch, so only the epoch is left to compare. */
static void verify_by_epoch(struct copy_rules *rules, const struct copy_log *log)
{
    const bool usable = rules->last.header.record_count > 0 && !rules->source.epochs_fell;

    set_verified(rules, log, usable ? rules->last.header.partition_leader_epoch : -1);
    if (rules->tail.epoch >= 0) {
        rules->tail.phase = COPY_EPOCH_PENDING;
    }
}

static bool batch_is_uncompacted(const struct batch_header *header)
{
    return header->record_count > header->last_offset_delta && !header->delete_horizon;
}

/* A batch from before Kafka's leader epochs has none to compare, so replacing that needs no record. */
static void note_raised_epoch(struct copy_rules *rules, int32_t source_epoch, int32_t epoch)
{
    if (source_epoch >= 0 && source_epoch < epoch && rules->progress.raised_epoch < epoch) {
        rules->progress.raised_epoch = epoch;
    }
}

/* Compaction on either side keeps a batch's offsets and producer. Unless the copy has raised the epoch (M2), an equal
 * batch with another epoch was written a second time after an unclean election, and the records before it may differ.
 * The batches that a reversal has kept were not raised. */
static bool batches_match(const struct copy_rules *rules, const struct batch_header *source)
{
    const struct batch_header *copy = &rules->last.header;
    const struct mirror_partition *stored = &rules->config.partition;
    const bool may_be_raised = rules->config.unmigrated || source->partition_leader_epoch < 0 ||
                               copy->partition_leader_epoch <= stored->raised_epoch;
    const bool raised = may_be_raised && copy->partition_leader_epoch > source->partition_leader_epoch &&
                        copy->base_offset >= int64_min(stored->cut_offset, stored->cut_end);

    return copy->base_offset == source->base_offset && copy->last_offset_delta == source->last_offset_delta &&
           copy->producer_id == source->producer_id &&
           (copy->partition_leader_epoch == source->partition_leader_epoch || raised) &&
           (copy->crc == source->crc || !batch_is_uncompacted(copy) || !batch_is_uncompacted(source));
}

static void verify_by_batch(struct copy_rules *rules, const struct copy_log *log, const struct batch_header *first)
{
    if (first->base_offset >= log->end || first->record_count == 0 || rules->last.header.record_count == 0) {
        verify_by_epoch(rules, log);
    } else if (batches_match(rules, first)) {
        set_verified(rules, log, first->partition_leader_epoch);
    } else {
        stop_diverged(rules, rules->last.header.base_offset,
                      "the source has another batch at the last mirrored offset");
    }
}

/* --- fetch responses --- */

/* Counts a bad batch of the last response. Returns whether fetching it again is hopeless. */
static bool bad_batch_is_final(struct copy_fetching *fetching, enum batch_error error)
{
    if (fetching->bad_batches++ == 0) {
        fetching->first_bad_ns = fetching->active_ns;
    }
    return fetching->bad_batches >= BAD_BATCH_TRIES &&
           (error == BATCH_ERROR_OLD_MAGIC || error == BATCH_ERROR_TOO_LARGE ||
            fetching->active_ns - fetching->first_bad_ns >= CORRUPT_BATCH_NS);
}

/* The header of the response's next batch, if that is whole and valid. */
static bool peek_batch(struct copy_rules *rules, const struct copy_log *log, const struct copy_response *response,
                       struct batch_header *header)
{
    struct batch_limits limits = batch_limits_none(BATCH_FROM_LOG);
    struct bytes rest = bytes_of(response->records.data, response->records.size);
    struct bytes batch = rest;
    const enum status status = batch_next(&rest, &batch);

    if (status == STATUS_END || status == STATUS_TRUNCATED) {
        return false; /* a size limit may cut the last batch */
    }
    limits.size_max = log->batch_bytes_max;
    const enum batch_error error = batch_validate(batch, &limits, header);

    if (error != BATCH_ERROR_NONE && bad_batch_is_final(&rules->fetching, error)) {
        copy_rules_stop(rules, error == BATCH_ERROR_OLD_MAGIC ? MIRROR_STOP_OLD_FORMAT : MIRROR_STOP_BAD_BATCH,
                        int64_max(log->end, response->offset), batch_error_text(error));
    }
    return error == BATCH_ERROR_NONE;
}

/* The source starts beyond the log's end, or the log is empty and starts inside the source's first batch. */
static void plan_restart(struct copy_rules *rules, const struct copy_log *log, int64_t offset)
{
    /* Offsets that the source had deleted before the copy began are no loss. */
    const int64_t needed = int64_max(log->end, rules->config.partition.start_offset);

    /* The log's last records may not be from this source, for example if a restore has undone a promotion. */
    if (!log->blank && rules->source.epochs_fell) {
        stop_diverged(rules, log->end, "the source starts beyond the mirror, and has lower leader epochs");
        return;
    }
    const int64_t lost = log->end > 0 || rules->progress.complete.known ? int64_max(offset - needed, 0) : 0;

    ASSERT(phase_fetches(rules->tail.phase));
    /* An earlier leader may have counted a part of this gap, and lost its role before it could skip that. */
    rules->progress.lost_records = int64_min(rules->progress.lost_records, offset - lost) + lost;
    rules->tail = (struct copy_tail){.phase = COPY_RESTARTING, .offset = offset};
}

static void take_empty(struct copy_rules *rules, const struct copy_log *log, struct copy_response *response)
{
    if (must_verify(rules, log)) {
        if (response->alone) {
            verify_by_epoch(rules, log);
        }
    } else if (response->offset > log->end) {
        if (response->high_watermark == response->offset ||
            (response->alone && response->high_watermark > response->offset)) {
            plan_restart(rules, log, response->offset);
        }
    } else if (response->alone && log->compact && response->high_watermark > log->end) {
        /* Compaction can remove a log's last batch (KAFKA-17076). A broker may also send nothing for a moment, for
         * example just after its election, so only a second response counts. */
        response->fill_end = int64_min(rules->fetching.gap_end, response->high_watermark);
        rules->fetching.gap_end = response->high_watermark;
    }
}

static void take_first_batch(struct copy_rules *rules, const struct copy_log *log, const struct copy_response *response,
                             const struct batch_header *first)
{
    const int64_t start = first->base_offset < response->offset ? first->base_offset : response->offset;

    rules->fetching.gap_end = 0;
    if (must_verify(rules, log)) {
        verify_by_batch(rules, log, first);
    } else if (start > log->end || (start < log->end && log->start == log->end && first->record_count > 0)) {
        plan_restart(rules, log, start);
    } else if (!is_compared(rules, log)) {
        set_verified(rules, log, -1);
    }
}

/* A fetch by name that waits at the end shows no error if the topic is deleted, created and refilled meanwhile. */
static bool may_be_from_new_topic(const struct copy_rules *rules, const struct copy_log *log,
                                  const struct copy_response *response)
{
    return response->by_name && is_compared(rules, log) && rules->source.end.offset <= log->end &&
           log->end < RECREATED_END_MAX && can_verify(rules, log);
}

bool copy_rules_response(struct copy_rules *rules, const struct copy_log *log, struct copy_time time,
                         struct copy_response *response)
{
    const int32_t bad_batches = rules->fetching.bad_batches;
    struct space records = response->records;
    struct batch_header first;

    response->records.size = 0;
    response->fill_end = -1;
    response->began_blank = log->blank;
    rules->fetching.active_ns = response->alone || records.size > 0 ? time.now_ns : rules->fetching.active_ns;
    if (!phase_fetches(rules->tail.phase)) {
        return true;
    }
    /* A tiered source answers so while it downloads the records, and its session reports a real failure too. Leaving
     * the session would abandon the download, which would then hold up the link's other partitions. */
    if (response->alone && response->error == ERROR_KAFKA_STORAGE_ERROR && rules->tail.phase != COPY_EPOCH_PENDING) {
        rules->fetching.deferred_ns = time.now_ns + COPY_DOWNLOAD_NS;
        return true;
    }
    if (response->error == ERROR_OFFSET_OUT_OF_RANGE) {
        rules->tail.phase = COPY_OUT_OF_RANGE;
    }
    if (response->error != ERROR_NONE || response->redirected) {
        return false;
    }
    if (response->offset != fetch_offset(rules, log) || copy_rules_stopped(rules)) {
        return true; /* the log has changed since the request */
    }
    if (response->diverging_end >= 0) {
        copy_rules_epoch_end(rules, log, response->diverging_end);
        return true;
    }
    if (records.size > 0 && may_be_from_new_topic(rules, log, response)) {
        rules->tail.phase = COPY_UNVERIFIED; /* the next fetch brings them again, after the last copied batch */
        return true;
    }
    if (rules->tail.phase == COPY_EPOCH_PENDING && response->epoch >= 0) {
        rules->tail.phase = COPY_VERIFIED; /* the source has reported no diverging epoch */
    }
    response->records = records;
    if (peek_batch(rules, log, response, &first)) {
        take_first_batch(rules, log, response, &first);
    } else if (records.size == 0) {
        if (response->offset == log->end && !is_compared(rules, log)) {
            set_verified(rules, log, -1);
        }
        take_empty(rules, log, response);
    }
    rules->source.start = response->log_start >= 0 ? response->log_start : rules->source.start;
    if (log->blank && rules->progress.guard != COPY_GUARD_WAIVED) {
        note_synced(&rules->progress, log, response->asked.wall_ms);
    }
    note_source_end(rules, log, response->high_watermark, response->asked);
    return rules->fetching.bad_batches == bad_batches;
}

/* Whether the batch leaves offsets out that may have held a tombstone or marker for a record in the log.
 *
 * Once the copy has caught up, whatever the source reports as purged beyond the log's end was written later, so no
 * clock is needed. A first copy also meets purges of tombstones whose records were gone before it began, and Kafka
 * reports none. Then only time tells: the source keeps them for delete.retention.ms, and the log has all that are older
 * than `synced_ms`. */
static bool may_miss_purged(const struct copy_rules *rules, const struct copy_log *log, struct copy_time time,
                            const struct copy_response *response, const struct batch_header *header)
{
    const bool has_gap = header->base_offset > log->end || header->record_count <= header->last_offset_delta;
    const struct mirror_partition *stored = &rules->config.partition;
    const struct copy_point *own = &rules->progress.synced;
    const int64_t synced_ms =
        int64_max(own->known ? own->wall_ms : -1, log->end >= stored->synced_end ? stored->synced_ms : -1);
    const bool is_late = synced_ms < 0 || time.wall_ms - synced_ms > log->delete_retention_ms;

    if (!log->compact || !has_gap || response->began_blank || rules->progress.guard == COPY_GUARD_WAIVED) {
        return false;
    }
    if (response->purged_end > log->end) {
        return is_late || (own->known && has_caught_up(log, own->offset)) || has_caught_up(log, stored->synced_end);
    }
    return is_late && response->purged_end == 0;
}

/* Whether a reversed log would be stopped by may_miss_purged before it has ever caught up, as is usual if the source
 * has been in use for longer than delete.retention.ms. It is copied again instead. That must be decided before the
 * first append, because followers give their logs up for it only while nothing is committed beyond the cut. */
static bool meets_purge_after_reversal(const struct copy_rules *rules, const struct copy_log *log,
                                       const struct copy_response *response)
{
    const struct mirror_partition *stored = &rules->config.partition;

    return log->compact && !response->began_blank && rules->config.cut_epoch >= 0 && log->end <= stored->cut_offset &&
           response->purged_end > log->end && rules->progress.guard == COPY_GUARD_STORED && stored->synced_ms < 0;
}

/* An empty batch of one offset. A longer one could begin inside a batch that a follower has from an earlier leader. */
static struct space make_filler(struct copy_response *response, struct batch_header *header)
{
    const struct space batch = {response->filler, sizeof(response->filler)};

    *header = (struct batch_header){.base_offset = response->fill_end - 1,
                                    .batch_length = RECORD_BATCH_HEADER_SIZE - RECORD_BATCH_OVERHEAD,
                                    .partition_leader_epoch = -1,
                                    .magic = RECORD_BATCH_MAGIC,
                                    .base_timestamp = TIMESTAMP_NONE,
                                    .max_timestamp = TIMESTAMP_NONE,
                                    .producer_id = PRODUCER_ID_NONE,
                                    .producer_epoch = -1,
                                    .base_sequence = -1};
    batch_header_write(header, batch);
    batch_set_crc(batch);
    return batch;
}

/* Takes the next batch that has offsets beyond the log's end. */
static bool take_batch(struct copy_rules *rules, const struct copy_log *log, struct copy_response *response,
                       struct space *batch, struct batch_header *header)
{
    while (response->fill_end <= log->end) {
        if (!peek_batch(rules, log, response, header)) {
            return false;
        }
        *batch = (struct space){response->records.data, batch_size(header)};
        response->records = (struct space){batch->data + batch->size, response->records.size - batch->size};
        if (header->base_offset >= log->end) {
            return true;
        }
        if (batch_last_offset(header) >= log->end && header->record_count > 0) {
            stop_diverged(rules, header->base_offset, "a batch of the source overlaps the mirror's end");
            return false;
        }
        response->fill_end = batch_last_offset(header) + 1;
    }
    *batch = make_filler(response, header);
    response->records.size = 0; /* the response has memory for one filler */
    return true;
}

bool copy_rules_next_batch(struct copy_rules *rules, struct copy_log *log, struct copy_time time,
                           struct copy_response *response, struct space *batch)
{
    struct batch_header header;

    if (copy_rules_stopped(rules) || !copy_rules_verified(rules, log) ||
        !take_batch(rules, log, response, batch, &header)) {
        return false;
    }
    if (meets_purge_after_reversal(rules, log, response)) {
        rules->source.purged_since_cut = true;
        return false;
    }
    if (rules->drain.state == COPY_DRAIN_STILL && batch_last_offset(&header) >= rules->drain.end) {
        rules->drain.state = COPY_DRAIN_VOID;
    }
    if (rules->drain.state == COPY_DRAIN_VOID) {
        return false;
    }
    const int32_t source_epoch = header.partition_leader_epoch;
    /* After a reversal, a lower epoch beyond the cut would mark the batch as one to discard. */
    const bool beyond_cut = rules->config.partition.cut_offset >= 0 &&
                            batch_last_offset(&header) >= rules->config.partition.cut_offset;
    const int64_t least = int64_max(log->last_epoch, beyond_cut ? rules->config.cut_epoch : 0);

    header.partition_leader_epoch = (int32_t)int64_max(source_epoch, least);
    if (may_miss_purged(rules, log, time, response, &header)) {
        copy_rules_stop(rules, MIRROR_STOP_COMPACTED, log->end, "");
        return false;
    }
    if (source_epoch >= log->leader_epoch) {
        (void)note_source_epoch(rules, source_epoch, header.base_offset);
        return false;
    }
    note_raised_epoch(rules, source_epoch, header.partition_leader_epoch);
    if (awaits_raised_epoch(rules)) {
        return false;
    }
    if (header.partition_leader_epoch != source_epoch) {
        batch_assign(*batch, header.base_offset, header.partition_leader_epoch);
    }
    ASSERT(header.base_offset >= log->end && header.partition_leader_epoch >= log->last_epoch); /* M2 */
    log->end = batch_last_offset(&header) + 1;
    log->last_epoch = header.partition_leader_epoch;
    copy_rules_last_batch(rules, &header);
    rules->fetching.bad_batches = 0;
    rules->fetching.gap_end = 0;
    set_verified(rules, log, source_epoch);
    return true;
}

bool copy_rules_wants_lone_fetch(const struct copy_rules *rules, const struct copy_log *log, uint64_t slack_ns)
{
    /* A session does not report an empty partition again that has left it and come back between two fetches. Nor
     * does it respond at the start of a source that has deleted all its records, to which the log has yet to skip. */
    return slack_ns > rules->fetching.active_ns + COPY_STALL_NS && slack_ns > rules->fetching.deferred_ns &&
           (!is_compared(rules, log) || rules->source.end.offset > log->end);
}

int32_t copy_rules_response_limit(int32_t limit, int32_t most, size_t bytes, uint64_t took_ns, bool throttled)
{
    if (throttled && bytes == 0) {
        return (int32_t)int64_max(limit / 2, most / RESPONSE_LIMIT_RANGE);
    }
    if (took_ns > RESPONSE_SLOW_NS) {
        return (int32_t)int64_max(limit / (took_ns > 2 * RESPONSE_SLOW_NS ? 16 : 4), most / RESPONSE_LIMIT_RANGE);
    }
    if (took_ns < RESPONSE_FAST_NS && bytes >= (size_t)limit / 4) {
        return limit < most / 2 ? 2 * limit : most;
    }
    return limit;
}
