/* See copy_rules.h. */
#include "storage-node/mirror/copy/copy_rules.h"

#include "common/wire/error.h"

/* A batch can be damaged in transit by a source that truncates the file from which it is being sent. */
#define BAD_BATCH_TRIES 3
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

static int64_t larger(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

void copy_rules_init(struct copy_rules *rules)
{
    *rules = (struct copy_rules){.config = {.generation = -1, .from_ms = -1, .cut_epoch = -1},
                                 .source_epoch = -1,
                                 .source_start = -1,
                                 .source_end = -1,
                                 .verified_end = -1,
                                 .fetch_epoch = -1,
                                 .last = {.base_offset = -2, .max_timestamp = TIMESTAMP_NONE},
                                 .gap_end = -1,
                                 .restart_at = -1,
                                 .mark_end = -1,
                                 .complete_ms = -1,
                                 .synced_ms = -1,
                                 .synced_end = -1,
                                 .from_offset = -1,
                                 .drain.end = -1};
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
        rules->stop = MIRROR_STOP_NONE;
        rules->doubt_ns = 0;
        rules->bad_batches = 0;
        rules->cut_checked = false;
        rules->drain.end = -1;
    }
    rules->config = *config;
    rules->config.partition.stop_detail = STRING_NULL;
    rules->lost_records = larger(rules->lost_records, config->partition.lost_records);
    /* The consent covers all that the source has purged so far, so the copy must catch up with a new mark. */
    if (is_new && risk_is_accepted(rules)) {
        rules->synced_end = -1;
        rules->mark_end = -1;
    }
}

void copy_rules_stop(struct copy_rules *rules, enum mirror_stop stop, int64_t offset, const char *detail)
{
    if (!copy_rules_stopped(rules)) {
        rules->stop = stop;
        rules->stop_offset = offset;
        rules->stop_detail = detail;
    }
}

/* Without topic ids, lower epochs are what tells a recreated topic from a truncated one. */
static bool may_be_recreated(const struct copy_rules *rules)
{
    return rules->epochs_fell && !rules->ids_match;
}

static void stop_diverged(struct copy_rules *rules, int64_t offset, const char *detail)
{
    copy_rules_stop(rules, may_be_recreated(rules) ? MIRROR_STOP_RECREATED : MIRROR_STOP_DIVERGED, offset, detail);
}

/* --- progress --- */

static void note_synced(struct copy_rules *rules, const struct copy_log *log, int64_t time_ms)
{
    rules->synced_ms = larger(rules->synced_ms, time_ms);
    rules->synced_end = log->high_watermark;
}

/* Whether the log has held records at a moment when it had all of the source's. `synced_end` is from that moment. */
static bool has_caught_up(const struct copy_log *log, int64_t synced_end)
{
    return synced_end > log->start;
}

static void check_mark(struct copy_rules *rules, const struct copy_log *log)
{
    if (rules->mark_end >= 0 && log->high_watermark >= rules->mark_end) {
        rules->complete_ms = rules->mark_ms;
        note_synced(rules, log, rules->mark_ms);
        rules->mark_end = -1;
    }
}

/* The source's high watermark was `end` at the time `asked` or later. */
static void note_source_end(struct copy_rules *rules, const struct copy_log *log, int64_t end, struct copy_time asked)
{
    if (end < 0 || asked.now_ns < rules->contact_ns) {
        rules->source_end = larger(rules->source_end, end); /* a fetch that has waited may know more */
        return;
    }
    rules->source_end = end;
    rules->contact_ns = asked.now_ns;
    check_mark(rules, log);
    if (rules->mark_end < 0 && !log->doomed_tail) {
        rules->mark_end = end;
        rules->mark_ms = asked.wall_ms;
        check_mark(rules, log);
    }
}

void copy_rules_unchanged(struct copy_rules *rules, const struct copy_log *log, struct copy_time asked)
{
    note_source_end(rules, log, rules->source_end, asked);
}

int64_t copy_rules_lag_ms(const struct copy_rules *rules, const struct copy_log *log, struct copy_time time)
{
    /* A leader that has never caught up can only go by the age of its newest record. */
    const int64_t since_ms = rules->complete_ms >= 0 ? rules->complete_ms : rules->last.max_timestamp;

    if (rules->source_end >= 0 && log->high_watermark >= rules->source_end) {
        return 0;
    }
    return rules->source_end >= 0 && since_ms >= 0 ? larger(time.wall_ms - since_ms, 1) : -1;
}

bool copy_rules_drained(const struct copy_rules *rules, const struct copy_log *log, struct copy_time time)
{
    const struct copy_drain *drain = &rules->drain;

    return rules->config.state == MIRROR_PROMOTING && !copy_rules_stopped(rules) && copy_rules_verified(rules, log) &&
           drain->end == log->end && log->high_watermark == log->end && rules->source_end <= log->end &&
           !log->unstable && drain->until_ns >= drain->since_ns + COPY_STANDSTILL_NS &&
           time.now_ns - drain->until_ns <= DRAIN_FRESH_NS;
}

/* --- the plan --- */

/* The first offset that is to be copied, as far as it is known; it may be below the log's end. */
static int64_t wanted_start(const struct copy_rules *rules)
{
    return larger(rules->source_start, rules->config.partition.start_offset);
}

/* Whether the log has a last batch that the source should have too. */
static bool can_verify(const struct copy_rules *rules, const struct copy_log *log)
{
    return (log->start < log->end || log->has_remote) && wanted_start(rules) < log->end;
}

/* Whether the next fetch must begin with the log's last batch. */
static bool must_verify(const struct copy_rules *rules, const struct copy_log *log)
{
    return rules->verified_end != log->end && can_verify(rules, log);
}

static int64_t fetch_offset(const struct copy_rules *rules, const struct copy_log *log)
{
    return must_verify(rules, log) ? log->end - 1 : larger(log->end, wanted_start(rules));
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

/* After a reversal, the log may have records that the source never got. An empty log has no epoch to tell by, but also
 * nothing to lose. */
static struct copy_plan plan_reversal(struct copy_rules *rules, const struct copy_log *log)
{
    const struct mirror_partition *stored = &rules->config.partition;

    if (log->doomed_tail && log->end > stored->cut_end) {
        copy_rules_stop(rules, MIRROR_STOP_UNCONFIRMED_CUT, log->end, "");
        return plan_of(COPY_WAIT, -1);
    }
    if (log->doomed_tail && log->compacted_end > stored->cut_offset && !risk_is_accepted(rules)) {
        copy_rules_stop(rules, MIRROR_STOP_COMPACTED, stored->cut_offset,
                        "records that the reversal discards may have replaced earlier ones in this cluster");
        return plan_of(COPY_WAIT, -1);
    }
    if (log->doomed_tail) {
        return plan_cut(rules, log, COPY_TRUNCATE, stored->cut_offset);
    }
    if (!rules->cut_checked && log->start == log->end && stored->cut_offset >= 0 && log->end > stored->cut_offset &&
        log->end <= stored->cut_end) {
        return plan_cut(rules, log, COPY_RESTART, stored->cut_offset);
    }
    rules->cut_checked = true;
    return plan_of(COPY_FETCH, -1);
}

/* What a later leader could not find out by itself is stored before the log depends on it. */
static bool awaits_metadata(const struct copy_rules *rules, const struct copy_log *log)
{
    const struct mirror_partition *stored = &rules->config.partition;

    return rules->source_epoch >= log->leader_epoch || rules->lost_records > stored->lost_records ||
           (rules->config.from_ms >= 0 && stored->start_offset < 0 && log->end == 0) ||
           (log->compact && log->blank && stored->synced_ms < 0);
}

struct copy_plan copy_rules_plan(struct copy_rules *rules, const struct copy_log *log, struct copy_time time)
{
    check_mark(rules, log);
    if (copy_rules_stopped(rules) ||
        (rules->config.state != MIRROR_COPYING && rules->config.state != MIRROR_PROMOTING)) {
        return plan_of(COPY_WAIT, -1);
    }
    struct copy_plan plan = plan_reversal(rules, log);

    if (plan.action != COPY_FETCH) {
        return plan;
    }
    if (log->blank && rules->synced_ms < 0) {
        note_synced(rules, log, time.wall_ms);
    }
    if (rules->out_of_range || awaits_metadata(rules, log)) {
        return plan_of(COPY_WAIT, -1);
    }
    if (rules->restart_at >= 0) {
        return plan_cut(rules, log, COPY_RESTART, rules->restart_at);
    }
    if (must_verify(rules, log) && batch_last_offset(&rules->last) != log->end - 1) {
        return plan_of(COPY_READ_LAST, log->end - 1);
    }
    plan.offset = fetch_offset(rules, log);
    if (rules->verified_end == log->end && plan.offset == log->end) {
        plan.epoch = rules->fetch_epoch;
    }
    if (copy_rules_verified(rules, log)) {
        plan.start = wanted_start(rules) < log->high_watermark ? wanted_start(rules) : log->high_watermark;
    }
    return plan;
}

void copy_rules_cut(struct copy_rules *rules)
{
    rules->restart_at = -1;
    rules->verified_end = -1;
    rules->last.base_offset = -2;
    rules->last.last_offset_delta = 0;
}

void copy_rules_interrupt(struct copy_rules *rules, struct copy_time time)
{
    rules->verified_end = -1;
    rules->epoch_unchecked = false;
    rules->gap_end = -1;
    rules->progress_ns = time.now_ns;
}

static bool synced_is_due(const struct copy_rules *rules, const struct copy_log *log)
{
    const struct mirror_partition *stored = &rules->config.partition;
    const int64_t interval_ms = larger(log->delete_retention_ms / NOTES_PER_RETENTION, NOTE_INTERVAL_MIN_MS);

    return log->compact && rules->synced_ms >= 0 &&
           (stored->synced_ms < 0 || rules->synced_ms - stored->synced_ms >= interval_ms ||
            (has_caught_up(log, rules->synced_end) && !has_caught_up(log, stored->synced_end)));
}

bool copy_rules_change(const struct copy_rules *rules, const struct copy_log *log, struct mirror_change *change)
{
    const struct mirror_partition *stored = &rules->config.partition;

    change->generation = rules->config.generation;
    change->leader_epoch = log->leader_epoch;
    if (stored->stop != MIRROR_STOP_NONE || !mirror_is_read_only(rules->config.state)) {
        return false;
    }
    if (rules->stop != MIRROR_STOP_NONE) {
        change->operation = MIRROR_STOP;
        change->partition.stop = (int8_t)rules->stop;
        change->partition.stop_offset = rules->stop_offset;
        change->partition.stop_detail = string_of(rules->stop_detail);
        return true;
    }
    if (rules->source_epoch >= 0 && mirror_epoch_is_low(log->leader_epoch, rules->source_epoch)) {
        change->operation = MIRROR_RAISE;
        change->source_epoch = rules->source_epoch;
        return true;
    }
    change->operation = MIRROR_NOTE;
    change->partition.start_offset = stored->start_offset < 0 ? rules->from_offset : -1;
    change->partition.synced_ms = log->compact ? rules->synced_ms : -1;
    change->partition.synced_end = log->compact ? rules->synced_end : -1;
    change->partition.lost_records = rules->lost_records;
    return change->partition.start_offset >= 0 || rules->lost_records > stored->lost_records ||
           synced_is_due(rules, log);
}

/* --- the source's metadata and offsets --- */

/* Whether the source's metadata has been contradicting the mirror's for long enough. */
static bool doubt_is_certain(struct copy_rules *rules, struct copy_time time)
{
    rules->doubt_ns = rules->doubt_ns > 0 ? rules->doubt_ns : time.now_ns;
    return time.now_ns - rules->doubt_ns >= COPY_DOUBT_NS;
}

static bool note_source_epoch(struct copy_rules *rules, int32_t epoch, int64_t offset)
{
    if (epoch > MIRROR_SOURCE_EPOCH_MAX) {
        copy_rules_stop(rules, MIRROR_STOP_BAD_BATCH, offset, "the source's leader epoch is too high");
        return false;
    }
    rules->source_epoch = epoch > rules->source_epoch ? epoch : rules->source_epoch;
    return true;
}

enum copy_route_verdict copy_rules_route(struct copy_rules *rules, const struct copy_log *log, struct copy_time time,
                                         const struct copy_route *route)
{
    const bool has_ids = !uuid_is_zero(route->topic_id) && !uuid_is_zero(rules->config.source_id);
    const bool gone = route->error == ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    const bool other = has_ids && !uuid_equal(route->topic_id, rules->config.source_id);
    /* The records of a doomed tail have this cluster's epochs. */
    const int32_t copied_epoch = rules->epochs_fell || log->doomed_tail ? -1 : log->last_epoch;

    if (gone || other) {
        if (doubt_is_certain(rules, time)) {
            copy_rules_stop(rules, other ? MIRROR_STOP_RECREATED : MIRROR_STOP_DELETED, log->end, "");
        }
        return COPY_ROUTE_NONE;
    }
    if (route->error != ERROR_NONE) {
        rules->doubt_ns = 0;
        return COPY_ROUTE_NONE;
    }
    /* A deposed leader lacks records that were copied from its successor, which would look like a truncation. */
    if (route->leader_epoch >= 0 && route->leader_epoch < larger(rules->source_epoch, copied_epoch)) {
        if (!doubt_is_certain(rules, time)) {
            return COPY_ROUTE_STALE;
        }
        rules->epochs_fell = true;
        rules->source_epoch = -1;
    }
    rules->doubt_ns = 0;
    rules->ids_match = has_ids;
    return note_source_epoch(rules, route->leader_epoch, log->end) ? COPY_ROUTE_USE : COPY_ROUTE_NONE;
}

bool copy_rules_wants_from(const struct copy_rules *rules, const struct copy_log *log)
{
    return rules->config.from_ms >= 0 && rules->config.partition.start_offset < 0 && rules->from_offset < 0 &&
           log->end == 0;
}

bool copy_rules_wants_offsets(const struct copy_rules *rules, const struct copy_log *log, struct copy_time time)
{
    if (copy_rules_stopped(rules)) {
        return false;
    }
    return rules->out_of_range || rules->config.state == MIRROR_PROMOTING || copy_rules_wants_from(rules, log) ||
           (time.now_ns - rules->contact_ns > CONTACT_NS && time.now_ns - rules->progress_ns > CONTACT_NS);
}

void copy_rules_offsets(struct copy_rules *rules, const struct copy_log *log, struct copy_time time,
                        const struct copy_offsets *offsets)
{
    /* A high watermark below the log's end proves nothing by itself: a new leader's may lag. */
    if (rules->out_of_range && offsets->end < log->end && !log->doomed_tail) {
        stop_diverged(rules, offsets->end, "the source's log is shorter than the copy");
    }
    if (rules->out_of_range) {
        rules->source_start = offsets->start;
    }
    rules->out_of_range = false;
    if (copy_rules_wants_from(rules, log)) {
        rules->from_offset = offsets->at_time;
    }
    note_source_end(rules, log, offsets->end, offsets->asked);
    if (offsets->generation != rules->config.generation) {
        return;
    }
    if (offsets->end != rules->drain.end) {
        rules->drain = (struct copy_drain){.end = offsets->end, .since_ns = time.now_ns};
    }
    rules->drain.until_ns = offsets->asked.now_ns;
}

void copy_rules_epoch_end(struct copy_rules *rules, const struct copy_log *log, int64_t end_offset)
{
    if (end_offset >= 0 && end_offset < log->end) {
        stop_diverged(rules, end_offset, "the last copied leader epoch ends earlier at the source");
        return;
    }
    rules->fetch_epoch = -1; /* the source may have compacted the whole epoch away, and would report it again */
    rules->epoch_unchecked = false;
}

void copy_rules_epoch_refused(struct copy_rules *rules, const struct copy_log *log)
{
    if (risk_is_accepted(rules)) {
        copy_rules_epoch_end(rules, log, -1);
    } else {
        copy_rules_stop(rules, MIRROR_STOP_COMPACTED, log->end,
                        "the last copied batch is gone, and only a user with ClusterAction can rule out a truncation");
    }
}

/* --- verification --- */

static void set_verified(struct copy_rules *rules, const struct copy_log *log, int32_t source_epoch)
{
    rules->verified_end = log->end;
    rules->epoch_unchecked = false;
    /* An epoch that was rewritten means nothing to the source. */
    rules->fetch_epoch = source_epoch == log->last_epoch ? source_epoch : -1;
}

/* One side has no records in the place of the log's last batch, so only the epoch is left to compare. */
static void verify_by_epoch(struct copy_rules *rules, const struct copy_log *log)
{
    const bool usable = rules->last.record_count > 0 && !rules->epochs_fell;

    set_verified(rules, log, usable ? rules->last.partition_leader_epoch : -1);
    rules->epoch_unchecked = rules->fetch_epoch >= 0;
}

static bool batch_is_uncompacted(const struct batch_header *header)
{
    return header->record_count > header->last_offset_delta && !header->delete_horizon;
}

/* Compaction on either side keeps a batch's offsets and producer. The copy's epoch may have been raised (M2). */
static bool batches_match(const struct batch_header *copy, const struct batch_header *source)
{
    return copy->base_offset == source->base_offset && copy->last_offset_delta == source->last_offset_delta &&
           copy->producer_id == source->producer_id && copy->partition_leader_epoch >= source->partition_leader_epoch &&
           (copy->crc == source->crc || !batch_is_uncompacted(copy) || !batch_is_uncompacted(source));
}

static void verify_by_batch(struct copy_rules *rules, const struct copy_log *log, const struct batch_header *first)
{
    if (first->base_offset >= log->end || first->record_count == 0 || rules->last.record_count == 0) {
        verify_by_epoch(rules, log);
    } else if (batches_match(&rules->last, first)) {
        set_verified(rules, log, first->partition_leader_epoch);
    } else {
        stop_diverged(rules, rules->last.base_offset, "the source has another batch at the last copied offset");
    }
}

/* --- fetch responses --- */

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

    if (error != BATCH_ERROR_NONE && ++rules->bad_batches >= BAD_BATCH_TRIES) {
        copy_rules_stop(rules, error == BATCH_ERROR_OLD_MAGIC ? MIRROR_STOP_OLD_FORMAT : MIRROR_STOP_BAD_BATCH,
                        larger(log->end, response->offset), batch_error_text(error));
    }
    return error == BATCH_ERROR_NONE;
}

/* The source starts beyond the log's end, or the log is empty and starts inside the source's first batch. */
static void plan_restart(struct copy_rules *rules, const struct copy_log *log, int64_t offset)
{
    /* Offsets that the source had deleted before the copy began are no loss. */
    const int64_t needed = larger(log->end, rules->config.partition.start_offset);

    /* The log's last records may not be from this source, for example if a restore has undone a promotion. */
    if (!log->blank && rules->epochs_fell) {
        stop_diverged(rules, log->end, "the source starts beyond the copy, and has lower leader epochs");
    } else if (rules->restart_at < 0) {
        rules->lost_records += log->end > 0 || rules->complete_ms >= 0 ? larger(offset - needed, 0) : 0;
        /* An earlier leader may have counted a part of this gap, and lost its role before it could skip that. */
        rules->lost_records = rules->lost_records < offset ? rules->lost_records : offset;
        rules->restart_at = offset;
    }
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
        response->fill_end = rules->gap_end < response->high_watermark ? rules->gap_end : response->high_watermark;
        rules->gap_end = response->high_watermark;
    }
}

static void take_first_batch(struct copy_rules *rules, const struct copy_log *log, const struct copy_response *response,
                             const struct batch_header *first)
{
    const int64_t start = first->base_offset < response->offset ? first->base_offset : response->offset;

    rules->gap_end = -1;
    if (must_verify(rules, log)) {
        verify_by_batch(rules, log, first);
    } else if (start > log->end || (start < log->end && log->start == log->end && first->record_count > 0)) {
        plan_restart(rules, log, start);
    } else if (rules->verified_end != log->end) {
        set_verified(rules, log, -1);
    }
}

/* A fetch by name that waits at the end shows no error if the topic is deleted, created and refilled meanwhile. */
static bool may_be_from_new_topic(const struct copy_rules *rules, const struct copy_log *log,
                                  const struct copy_response *response)
{
    return response->by_name && rules->verified_end == log->end && rules->source_end <= log->end &&
           log->end < RECREATED_END_MAX && can_verify(rules, log);
}

bool copy_rules_response(struct copy_rules *rules, const struct copy_log *log, struct copy_time time,
                         struct copy_response *response)
{
    const int32_t bad_batches = rules->bad_batches;
    struct space records = response->records;
    struct batch_header first;

    response->records.size = 0;
    response->fill_end = -1;
    response->began_blank = log->blank;
    rules->progress_ns = response->alone || records.size > 0 ? time.now_ns : rules->progress_ns;
    if (response->error != ERROR_NONE || response->redirected) {
        rules->out_of_range = response->error == ERROR_OFFSET_OUT_OF_RANGE;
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
        rules->verified_end = -1; /* the next fetch brings them again, after the last copied batch */
        return true;
    }
    rules->epoch_unchecked = rules->epoch_unchecked && response->epoch < 0;
    response->records = records;
    if (peek_batch(rules, log, response, &first)) {
        take_first_batch(rules, log, response, &first);
    } else if (records.size == 0) {
        if (response->offset == log->end && rules->verified_end != log->end) {
            set_verified(rules, log, -1);
        }
        take_empty(rules, log, response);
    }
    rules->source_start = response->log_start >= 0 ? response->log_start : rules->source_start;
    if (log->blank) {
        note_synced(rules, log, response->asked.wall_ms);
    }
    note_source_end(rules, log, response->high_watermark, response->asked);
    return rules->bad_batches == bad_batches;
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
    const int64_t synced_ms = larger(rules->synced_ms, log->end >= stored->synced_end ? stored->synced_ms : -1);
    const bool is_late = synced_ms < 0 || time.wall_ms - synced_ms > log->delete_retention_ms;

    if (!log->compact || !has_gap || response->began_blank) {
        return false;
    }
    if (response->purged_end > log->end) {
        return is_late || has_caught_up(log, larger(rules->synced_end, stored->synced_end));
    }
    return is_late && response->purged_end == 0;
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
            stop_diverged(rules, header->base_offset, "a batch of the source overlaps the copy's end");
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

    if (copy_rules_stopped(rules) || rules->restart_at >= 0 || !copy_rules_verified(rules, log) ||
        !take_batch(rules, log, response, batch, &header)) {
        return false;
    }
    const int32_t source_epoch = header.partition_leader_epoch;
    /* After a reversal, a lower epoch beyond the cut would mark the batch as one to discard. */
    const bool beyond_cut = rules->config.partition.cut_offset >= 0 &&
                            batch_last_offset(&header) >= rules->config.partition.cut_offset;
    const int64_t least = larger(log->last_epoch, beyond_cut ? rules->config.cut_epoch : 0);

    header.partition_leader_epoch = (int32_t)larger(source_epoch, least);
    if (may_miss_purged(rules, log, time, response, &header)) {
        copy_rules_stop(rules, MIRROR_STOP_COMPACTED, log->end, "");
        return false;
    }
    if (source_epoch >= log->leader_epoch) {
        (void)note_source_epoch(rules, source_epoch, header.base_offset);
        return false;
    }
    if (header.partition_leader_epoch != source_epoch) {
        batch_assign(*batch, header.base_offset, header.partition_leader_epoch);
    }
    log->end = batch_last_offset(&header) + 1;
    log->last_epoch = header.partition_leader_epoch;
    rules->last = header;
    rules->bad_batches = 0;
    rules->gap_end = -1;
    set_verified(rules, log, source_epoch);
    return true;
}

bool copy_rules_wants_lone_fetch(const struct copy_rules *rules, const struct copy_log *log, uint64_t slack_ns)
{
    /* A session does not report an empty partition again that has left it and come back between two fetches. */
    return slack_ns > rules->progress_ns + COPY_STALL_NS &&
           (rules->verified_end != log->end || rules->source_end > fetch_offset(rules, log));
}

int32_t copy_rules_response_limit(int32_t limit, int32_t most, size_t bytes, uint64_t took_ns, bool throttled)
{
    if (throttled && bytes == 0) {
        return (int32_t)larger(limit / 2, most / RESPONSE_LIMIT_RANGE);
    }
    if (took_ns > RESPONSE_SLOW_NS) {
        return (int32_t)larger(limit / (took_ns > 2 * RESPONSE_SLOW_NS ? 16 : 4), most / RESPONSE_LIMIT_RANGE);
    }
    if (took_ns < RESPONSE_FAST_NS && bytes >= (size_t)limit / 4) {
        return limit < most / 2 ? 2 * limit : most;
    }
    return limit;
}
