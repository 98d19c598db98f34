/* The loop of a copy: see copy.h. */
#include "cli/copy/copy.h"
#include "cli/progress/progress_line.h"
#include "common/base/integers.h"

#include <inttypes.h>

/* A checkpoint waits for all requests in flight. These two bound what a resumed copy must read and remember. */
#define CHECKPOINT_RECORDS 500000
#define CHECKPOINT_BYTES (1 << 30)

struct copy_loop {
    struct copy *copy;
    int64_t copied_before; /* by earlier runs, up to their checkpoint */
    int64_t checkpoint_records;
    int64_t checkpoint_bytes;
    bool failed;
};

struct record_draft copy_draft_of(struct copy *copy, const struct record *record)
{
    struct record_header *headers =
        (void *)buffer_reserve(&copy->headers, (size_t)record->header_count * sizeof(*headers));
    struct bytes rest = record->headers;
    size_t count = 0;

    while (count < (size_t)record->header_count && record_header_next(&rest, &headers[count])) {
        count++;
    }
    return (struct record_draft){record->timestamp, record->key, record->value, headers, count};
}

void copy_take_record(void *context, const struct placed_record *placed)
{
    struct copy *copy = context;

    time_merge_add(&copy->merge, placed->partition, placed->record, placed->compression);
    copy->source->partitions[placed->partition].paused =
        time_merge_size(&copy->merge, placed->partition) >= copy->queue_size;
}

/* Saves only this fact, before the first such record is sent: the rest of `state` is ahead of the checkpoint. */
static bool note_replaced_ids(struct copy *copy)
{
    struct copy_state saved = {0};

    if (copy->state.schema_ids == IDS_REPLACED || !copy_schemas_have_replaced(copy->schemas)) {
        return true;
    }
    if (copy_state_read(&copy->file, &copy->arena, &saved) != STATUS_OK) {
        return false;
    }
    copy->state.schema_ids = saved.schema_ids = IDS_REPLACED;
    return copy_state_write(&copy->file, &saved);
}

static bool copy_record(struct copy *copy, int32_t source, const struct record *record, enum compression compression)
{
    struct producer *producer = &copy->target.producer;
    struct record_draft draft = copy_draft_of(copy, record);
    bool key_changed = false;

    if (!copy_schemas_apply(copy->schemas, record, &draft, (void *)copy->headers.data, &key_changed) ||
        !note_replaced_ids(copy)) {
        return false;
    }
    const int32_t partition = copy_place_record(copy, source, record->offset, draft.key, key_changed);

    if (partition < 0) {
        return false;
    }
    const enum known_verdict verdict = known_records_judge(&copy->known, partition, &draft);

    copy->state.source.offsets[source] = record->offset + 1;
    copy->found += verdict == KNOWN_COPIED;
    copy->superseded += verdict == KNOWN_SUPERSEDED;
    if (verdict != KNOWN_NEW) {
        return true;
    }
    /* A batch is compressed like its first record. One that fits the target only compressed has a batch of its own. */
    if (copy->keeps_compression) {
        producer->options.compression = compression;
        producer->options.compression_level = compression_level_default(compression);
    }
    /* The source has accepted the record, so only the target may refuse its size. */
    producer->options.request_size_max =
        uint64_max(producer->options.request_size_max, RECORD_BATCH_HEADER_SIZE + record_size(&draft, 0, 0));
    const enum status status = producer_add(producer, partition, &draft, env_now_ns(copy->target.session->env));

    ASSERT(status == STATUS_OK);
    return true;
}

/* While copied records are unmatched, the old checkpoint is the one that finds them again. */
static bool checkpoint_is_due(const struct copy_loop *loop)
{
    const struct producer *producer = &loop->copy->target.producer;

    return known_records_are_matched(&loop->copy->known) &&
           (producer->delivered + producer->pending - loop->checkpoint_records >= CHECKPOINT_RECORDS ||
            producer->bytes - loop->checkpoint_bytes >= CHECKPOINT_BYTES);
}

/* Nothing is pending. */
static bool save_checkpoint(struct copy_loop *loop)
{
    struct copy *copy = loop->copy;
    const struct producer *producer = &copy->target.producer;

    copy->state.target.count = copy->ends.count;
    for (int32_t i = 0; i < copy->ends.count; i++) {
        const struct producer_partition *partition = &producer->partitions[i];

        /* The response to a repeated batch may have no offset. */
        copy->state.target.offsets[i] =
            int64_max(copy->ends.offsets[i] + partition->delivered, partition->last_offset + 1);
    }
    copy->state.copied = loop->copied_before + copy->found + producer->delivered;
    copy->state.lost += copy->source->deleted;
    copy->source->deleted = 0;
    loop->checkpoint_records = producer->delivered;
    loop->checkpoint_bytes = producer->bytes;
    return copy_state_write(&copy->file, &copy->state);
}

/* Fetches for the partitions whose records run low, and waits a little for them. */
static void read_source(struct copy *copy)
{
    struct consume *source = copy->source;
    const uint64_t stopped_ns = env_now_ns(source->session->env);

    copy_enter(source->session);
    /* The source's leaders are not to blame for the time that the target has taken. */
    source->progress_ns += env_now_ns(source->session->env) - stopped_ns;
    for (int32_t i = 0; i < copy->merge.count; i++) {
        source->partitions[i].paused = time_merge_size(&copy->merge, i) > copy->queue_size / 2;
    }
    consume_step(source);
    consume_check_stuck(source);
    source->failed = source->failed || record_view_search_failed(&source->view) ||
                     !copy_check_comparisons(&source->view);
    for (int32_t i = 0; i < copy->merge.count; i++) {
        if (source->partitions[i].done) {
            time_merge_finish(&copy->merge, i);
        }
    }
    copy_enter(copy->target.session);
}

static void show_copy_progress(const struct copy *copy)
{
    const struct producer *producer = &copy->target.producer;
    struct progress_sample sample = {"copied", "records", copy->found + producer->delivered};

    if (progress_line_is_due() && copy->source->printed > 0) {
        consume_measure(copy->source, &sample);
        /* Reading is ahead by the records in memory. */
        sample.done = (int64_t)((double)sample.done * (double)(sample.count + copy->superseded) /
                                (double)copy->source->printed);
        progress_line_show(sample);
    }
}

/* One turn. It stops at the first record that fails, because later ones would overtake it. */
static void copy_step(struct copy_loop *loop)
{
    struct copy *copy = loop->copy;
    struct produce *target = &copy->target;
    struct producer *producer = &target->producer;
    struct record record;
    enum compression compression = COMPRESSION_NONE;
    int32_t partition = 0;

    /* A refresh of the routes runs the loop, so a batch may have failed by its end. */
    loop->failed = !produce_prepare(target) || producer->identity_spent;
    while (!loop->failed && !producer_is_full(producer) && !checkpoint_is_due(loop) &&
           time_merge_next(&copy->merge, &partition, &record, &compression)) {
        loop->failed = !copy_record(copy, partition, &record, compression);
    }
    const bool drains = checkpoint_is_due(loop) || time_merge_is_done(&copy->merge);

    producer->flushing = drains;
    loop->failed = loop->failed || !produce_dispatch(target);
    if (loop->failed) {
        return;
    }
    if (drains && producer->pending == 0 && producer->failed == 0) {
        loop->failed = checkpoint_is_due(loop) && !save_checkpoint(loop);
    } else if (!drains && time_merge_is_starved(&copy->merge)) {
        read_source(copy);
    } else {
        produce_wait(target, UINT32_MAX);
    }
    loop->failed = loop->failed || producer->identity_spent || producer->failed > 0 || copy->source->failed;
    show_copy_progress(copy);
}

/* Continues the producer of an interrupted run, or saves a new one before it writes. */
static bool begin_producer(struct copy *copy)
{
    struct produce *target = &copy->target;
    struct copy_state *state = &copy->state;

    if (state->producer_id >= 0) {
        target->shares_identity = true;
        producer_set_identity(&target->producer, state->producer_id, (int16_t)state->producer_epoch);
        for (int32_t i = 0; i < copy->sequences.count; i++) {
            target->producer.partitions[i].next_sequence = (int32_t)(copy->sequences.offsets[i] & INT32_MAX);
        }
        return true;
    }
    if (!produce_identify(target)) {
        return false;
    }
    state->producer_id = target->producer.producer_id;
    state->producer_epoch = target->producer.producer_epoch;
    state->producer_base = offset_list_sum(&copy->ends);
    state->target.count = copy->ends.count;
    memcpy(state->target.offsets, copy->ends.offsets, (size_t)copy->ends.count * sizeof(int64_t));
    return copy_state_write(&copy->file, state);
}

bool copy_run(struct copy *copy)
{
    struct produce *target = &copy->target;
    struct copy_state *state = &copy->state;
    struct copy_loop loop = {copy, .copied_before = state->copied};
    const bool resumes = state->producer_id >= 0;

    copy_enter(target->session);
    target->session->changed = produce_server_changed;
    target->session->context = target;
    produce_take_routes(target);
    loop.failed = !begin_producer(copy);
    while (!loop.failed && !(time_merge_is_done(&copy->merge) && target->producer.pending == 0)) {
        copy_step(&loop);
    }
    copy->overtaken = target->producer.identity_spent && target->complaints == 0 && !copy->source->failed;
    if (copy->overtaken) {
        return false;
    }
    /* No request of this producer can arrive later, so the next run is free to take other options. */
    if (loop.failed && !resumes && target->producer.next_serial == 0) {
        state->producer_id = -1;
        (void)copy_state_write(&copy->file, state);
    }
    if (loop.failed) {
        cli_messages_begin(copy->source->cli);
        cli_error("the copy is incomplete");
        cli_hint("once the cause is removed, the same command continues it without duplicates");
        return false;
    }
    /* With --append, the later record is probably another producer's. */
    if (copy->known.doubtful > 0 && !copy->appends) {
        cli_error("%" PRId64 " keys have another last record in the target than in the source: the target was written "
                  "to, or the source compacted, while the copy was interrupted", copy->known.doubtful);
        cli_hint("delete the target, and copy again; to accept the target's records, add --append");
        return false;
    }
    for (int32_t i = 0; i < copy->merge.count; i++) {
        state->source.offsets[i] = copy->source->partitions[i].offset;
    }
    state->producer_id = -1;
    state->read_ms = copy->began_ms;
    return save_checkpoint(&loop);
}
