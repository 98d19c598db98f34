/* Compaction: the newest record of each key stays where it is, older ones go; whatever is cut, killed or stopped. */
#include "tests/unit/log/world.h"

#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/base/prng.h"
#include "common/base/threshold.h"
#include "common/batch/batch_builder.h"
#include "common/batch/control_record.h"
#include "storage-node/log/compaction/compaction.h"
#include "storage-node/log/directory/log_journal.h"

#include <stdio.h>

#define KEYS 12
#define OFFSETS_MAX 16384
#define PRODUCERS 8

/* What was sent last of each key, and what each offset had. */
struct model {
    struct prng prng;
    int64_t last[KEYS]; /* offset; -1: none */
    bool marker[KEYS];  /* the last one is a delete marker */
    int key_at[OFFSETS_MAX];
    int64_t producer_id;  /* of what is sent now, in a transaction; 0: of nobody */
    int32_t sequence[PRODUCERS];
    bool aborting;        /* what is sent now will be */
    bool aborted_at[OFFSETS_MAX];
    size_t aborted_seen;  /* by the last check */
};

struct outcome {
    struct compaction_slot place;
    int ended;
    enum status status;
    uint64_t bytes_before;
    uint64_t bytes_after;
    uint64_t moved; /* by slices that rests were asked for */
    int rests;
};

static void note_outcome(struct compaction_slot *place, const struct compaction_result *result)
{
    struct outcome *outcome = CONTAINER_OF(place, struct outcome, place);

    outcome->ended++;
    outcome->status = result->status;
    outcome->bytes_before = result->bytes_before;
    outcome->bytes_after = result->bytes_after;
}

static void outcome_init(struct outcome *outcome)
{
    *outcome = (struct outcome){.place = {.map_size = 65536, .ended = note_outcome}};
}

static void open_compacted(struct world *world)
{
    world->config.segment_bytes = 800;
    world->config.compact = true;
    world->config.delete_old = false;
    world->config.min_cleanable_ratio = 0.1;
    world->config.max_compaction_lag_ms = INT64_MAX;
    world->config.delete_retention_ms = 1000;
    world_open(world, false);
}

/* A batch of records with keys: `keys` and `markers` say which, and whether they are delete markers. */
static void send_batch(struct world *world, struct model *model, int records, const int *keys, const bool *markers,
                       enum compression codec)
{
    const int64_t base = partition_log_end_offset(world->log);
    struct batch_options options = batch_options_default();
    struct append_result result;
    struct batch_builder builder;
    struct space batch;

    options.compression = codec;
    options.compression_level = compression_level_default(codec);
    if (model->producer_id > 0) {
        options.transactional = true;
        options.producer_id = model->producer_id;
        options.producer_epoch = 0;
        options.base_sequence = model->sequence[model->producer_id];
        model->sequence[model->producer_id] += records;
    }
    batch_builder_init(&builder, &options);
    for (int i = 0; i < records; i++) {
        const int key = keys[i];
        const bool marker = markers[i];
        char text[16];
        char value[64];
        const struct record_header header = {.key = STRING("h"), .value = bytes_of("x", 1)};
        const struct record_draft draft = {
            .timestamp = world->wall_ms,
            .key = bytes_of(text, (size_t)snprintf(text, sizeof(text), "key-%d", key)),
            .value = marker ? (struct bytes){0}
                            : bytes_of(value, (size_t)snprintf(value, sizeof(value), "value of %d at %d, a bit longer",
                                                               key, (int)(base + i))),
            .headers = &header,
            .header_count = 1,
        };

        assert_int_equal(batch_builder_append(&builder, &draft), STATUS_OK);
        model->key_at[base + i] = key;
        model->aborted_at[base + i] = model->aborting;
        if (!model->aborting) {
            model->last[key] = base + i;
            model->marker[key] = marker;
        }
    }
    batch = batch_builder_finish(&builder);
    assert_int_equal(partition_log_append(world->log, batch, world->leader_epoch, &result), APPEND_OK);
    assert_int_equal(result.base_offset, base);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    batch_builder_deinit(&builder);
}

static void send_one(struct world *world, struct model *model, int key, bool marker)
{
    send_batch(world, model, 1, &key, &marker, COMPRESSION_NONE);
}

/* By chance; every fifth is a delete marker. */
static void send_keys(struct world *world, struct model *model, int records, enum compression codec)
{
    bool markers[8];
    int keys[8];

    assert_in_range(records, 1, 8);
    for (int i = 0; i < records; i++) {
        keys[i] = (int)(prng_next(&model->prng) % KEYS);
        markers[i] = prng_next(&model->prng) % 5 == 0;
    }
    send_batch(world, model, records, keys, markers, codec);
}

static void model_init(struct model *model, uint64_t seed)
{
    *model = (struct model){0};
    prng_init(&model->prng, seed);
    for (int i = 0; i < KEYS; i++) {
        model->last[i] = -1;
    }
}

/* Takes note of the record's offset, and holds it against what was sent. */
static void check_record(struct model *model, const struct record *record, int64_t newest[KEYS])
{
    const int key = model->key_at[record->offset];
    char text[64];
    int size = snprintf(text, sizeof(text), "key-%d", key);
    struct bytes value;

    assert_int_equal(record->key.size, size);
    assert_memory_equal(record->key.data, text, (size_t)size);
    assert_int_equal(record_header_find(record, "h", &value), STATUS_OK);
    if (record->value.data != NULL) {
        size = snprintf(text, sizeof(text), "value of %d at %d, a bit longer", key, (int)record->offset);
        assert_int_equal(record->value.size, size);
        assert_memory_equal(record->value.data, text, (size_t)size);
    }
    if (model->aborted_at[record->offset]) {
        model->aborted_seen++;
        return;
    }
    newest[key] = record->offset;
}

/* What a reader of committed data knows of the batches in one answer. */
struct committed_reader {
    int64_t aborted_from[PRODUCERS]; /* by producer; INT64_MAX: nothing is */
};

static void note_aborted(void *context, int64_t producer_id, int64_t first_offset)
{
    struct committed_reader *reader = context;

    if (first_offset < reader->aborted_from[producer_id]) {
        reader->aborted_from[producer_id] = first_offset;
    }
}

static void reader_begin(struct committed_reader *reader, struct world *world, int64_t from, int64_t to)
{
    for (int i = 0; i < PRODUCERS; i++) {
        reader->aborted_from[i] = INT64_MAX;
    }
    assert_int_equal(partition_log_aborted(world->log, from, to, note_aborted, reader), STATUS_OK);
}

/* He gets all that was committed, and nothing else. */
static void reader_check(struct committed_reader *reader, const struct model *model, const struct batch_header *header,
                         const struct record *record)
{
    struct control_record control;
    bool hidden;

    if (!header->transactional) {
        return;
    }
    hidden = reader->aborted_from[header->producer_id] <= record->offset;
    if (!header->control) {
        assert_int_equal(hidden, model->aborted_at[record->offset]);
        return;
    }
    assert_int_equal(control_record_read(record, &control), STATUS_OK);
    if (control.type == CONTROL_ABORT) {
        reader->aborted_from[header->producer_id] = INT64_MAX;
    }
    assert_true(control.type == CONTROL_ABORT || !hidden);
}

/* Reads the whole log as a consumer would. Returns how many records there are. */
static size_t check_log(struct world *world, struct model *model, bool markers_may_be_gone)
{
    const int64_t end = partition_log_end_offset(world->log);
    int64_t newest[KEYS];
    int64_t offset = 0;
    size_t count = 0;

    model->aborted_seen = 0;
    for (int i = 0; i < KEYS; i++) {
        newest[i] = -1;
    }
    while (offset < end) {
        struct committed_reader reader;
        struct log_slice slice;
        struct bytes bytes;
        struct bytes rest;
        struct bytes batch;

        assert_int_equal(partition_log_read(world->log, offset, end, 300, true, &slice), STATUS_OK);
        assert_true(slice.size > 0);
        assert_true(slice.next_offset > offset);
        reader_begin(&reader, world, offset, slice.next_offset);
        offset = slice.next_offset;
        bytes = slice_take(&slice);
        rest = bytes;
        while (batch_next(&rest, &batch) == STATUS_OK) {
            struct record_iterator iterator;
            struct batch_header header;
            struct buffer scratch;
            struct bytes records;
            struct record record;
            enum status status;

            buffer_init(&scratch);
            assert_int_equal(batch_header_read(batch, &header), STATUS_OK);
            assert_true(batch_crc_matches(batch));
            assert_int_equal(batch_records(batch, &header, NULL, 1 << 20, &scratch, &records), STATUS_OK);
            record_iterator_init(&iterator, &header, records);
            while ((status = record_next(&iterator, &record)) == STATUS_OK) {
                reader_check(&reader, model, &header, &record);
                if (header.control) {
                    continue;
                }
                check_record(model, &record, newest);
                count++;
            }
            assert_int_equal(status, STATUS_END);
            buffer_deinit(&scratch);
        }
        memory_free((void *)bytes.data);
    }
    assert_int_equal(offset, end);
    for (int i = 0; i < KEYS; i++) {
        assert_true(newest[i] == model->last[i] || (newest[i] == -1 && model->marker[i] && markers_may_be_gone));
    }
    return count;
}

static void open_filled(struct world *world, struct model *model, struct outcome *outcome)
{
    model_init(model, 6);
    outcome_init(outcome);
    open_compacted(world);
    for (int i = 0; i < 60; i++) {
        send_keys(world, model, 1 + i % 7, COMPRESSION_NONE);
    }
    assert_true(world_sync(world));
}

static bool compact(struct world *world, struct outcome *outcome)
{
    const int64_t end = partition_log_end_offset(world->log);

    world->now_ns += 20 * NS_PER_SECOND;
    if (partition_log_compaction_need(world->log, world->wall_ms, end) != COMPACTION_NOW) {
        return false;
    }
    partition_log_compact(world->log, world->wall_ms, end, &outcome->place);
    world_work(world);
    assert_false(outcome->place.taken);
    return true;
}

static void the_first_batch_of_a_leader_epoch_keeps_its_offsets(void **state)
{
    struct world *world = *state;
    struct outcome outcome;
    struct log_slice slice;
    struct model model;

    model_init(&model, 1);
    outcome_init(&outcome);
    open_compacted(world);
    for (int i = 0; i < 30; i++) {
        world->leader_epoch = i < 2 ? 0 : 3;
        send_one(world, &model, 0, false);
    }
    assert_true(world_sync(world));
    assert_true(compact(world, &outcome));
    assert_int_equal(partition_log_read(world->log, 0, 30, 1, true, &slice), STATUS_OK);
    file_unref(slice.file);
    assert_int_equal(slice.first_offset, 2);
    assert_int_equal(slice.size, RECORD_BATCH_HEADER_SIZE);
}

static void only_the_newest_record_of_each_key_stays(void **state)
{
    struct world *world = *state;
    struct outcome outcome;
    struct model model;
    size_t before;
    size_t after;

    model_init(&model, 1);
    outcome_init(&outcome);
    outcome.place.map_size = SIZE_MAX / 4; /* cannot be allocated: a small log must get a small map */
    open_compacted(world);
    for (int i = 0; i < 60; i++) {
        send_keys(world, &model, 1 + i % 7, COMPRESSION_NONE);
    }
    assert_true(world_sync(world));
    before = check_log(world, &model, false);
    assert_true(compact(world, &outcome));
    assert_int_equal(outcome.status, STATUS_OK);
    assert_true(outcome.bytes_after * 4 < outcome.bytes_before);
    after = check_log(world, &model, false);
    assert_true(after < before / 4);
    assert_false(compact(world, &outcome)); /* nothing is new */
    assert_int_equal(world_count_files(world, ".cleaned"), 0);
    assert_int_equal(world_count_files(world, ".tmp"), 0);
    world_stop(world);
    world_open(world, true);
    assert_int_equal(check_log(world, &model, false), after);
    assert_false(compact(world, &outcome)); /* nor after a start */
}

/* New records, so many that the log is compacted again. */
static void send_more(struct world *world, struct model *model)
{
    for (int i = 0; i < 12; i++) {
        send_keys(world, model, 4, COMPRESSION_NONE);
    }
    assert_true(world_sync(world));
}

/* The first time a segment is judged by what it had before. */
static void small_segments_become_one(void **state)
{
    struct world *world = *state;
    struct outcome outcome;
    struct model model;
    size_t before;
    size_t records;

    model_init(&model, 9);
    outcome_init(&outcome);
    open_compacted(world);
    for (int i = 0; i < 5; i++) {
        send_more(world, &model);
    }
    assert_true(compact(world, &outcome));
    before = world_count_files(world, ".log");
    assert_true(before > 10);
    send_more(world, &model);
    world->config.min_cleanable_ratio = 0;
    partition_log_configure(world->log, &world->config);
    assert_true(compact(world, &outcome));
    assert_int_equal(outcome.status, STATUS_OK);
    records = check_log(world, &model, false);
    assert_true((size_t)world_count_files(world, ".log") < before / 2);
    assert_int_equal(world_count_files(world, ".joined"), 0);
    assert_int_equal(world_count_files(world, "_joined"), 0);
    world_stop(world);
    world_open(world, true);
    assert_int_equal(check_log(world, &model, false), records);
    assert_int_equal(partition_log_truncate(world->log, 7), STATUS_OK);
    assert_int_equal(partition_log_end_offset(world->log), 7);
}

static void delete_markers_go_when_their_time_is_up(void **state)
{
    struct world *world = *state;
    struct outcome outcome;
    struct model model;
    size_t count;

    model_init(&model, 3);
    outcome_init(&outcome);
    open_compacted(world);
    for (int i = 0; i < 40; i++) {
        send_keys(world, &model, 3, COMPRESSION_NONE);
    }
    assert_true(world_sync(world));
    assert_true(compact(world, &outcome));
    (void)check_log(world, &model, false);
    world->wall_ms += 2000;
    /* Other keys, so that the markers are still the newest of theirs. */
    for (int i = 0; i < 40; i++) {
        send_keys(world, &model, 3, COMPRESSION_NONE);
    }
    assert_true(world_sync(world));
    assert_true(compact(world, &outcome));
    count = check_log(world, &model, true);
    world->wall_ms += 2000;
    assert_true(count > 0);
}

/* Nothing goes at first: that the markers were met is all that changes. */
static void a_log_of_delete_markers_alone_is_emptied(void **state)
{
    struct world *world = *state;
    struct outcome outcome;
    struct model model;
    size_t count;

    model_init(&model, 6);
    outcome_init(&outcome);
    open_compacted(world);
    world->config.min_cleanable_ratio = 0;
    partition_log_configure(world->log, &world->config);
    for (int key = 0; key < KEYS; key++) {
        send_one(world, &model, key, true);
    }
    assert_true(world_sync(world));
    assert_true(compact(world, &outcome));
    count = check_log(world, &model, false);
    assert_int_equal(count, KEYS);
    world->wall_ms += 2000;
    for (int i = 0; i < 12; i++) {
        send_one(world, &model, 0, false);
    }
    assert_true(world_sync(world));
    assert_true(compact(world, &outcome));
    assert_true(check_log(world, &model, true) < count);
}

/* A transaction of the producer, which is 1 to 7. */
static void send_transaction(struct world *world, struct model *model, int64_t producer_id, bool commit)
{
    struct append_result result;

    model->producer_id = producer_id;
    model->aborting = !commit;
    send_keys(world, model, 3, COMPRESSION_NONE);
    send_keys(world, model, 2, COMPRESSION_LZ4);
    model->producer_id = 0;
    model->aborting = false;
    assert_int_equal(world_append_batch(world, batch_of_marker(producer_id, 0, commit), &result), APPEND_OK);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
}

static size_t count_markers(struct world *world)
{
    struct log_slice slice;
    int64_t offset = 0;
    size_t count = 0;

    while (offset < partition_log_end_offset(world->log)) {
        struct batch_header header;
        struct bytes bytes;

        assert_int_equal(partition_log_read(world->log, offset, partition_log_end_offset(world->log), 1, true, &slice),
                         STATUS_OK);
        offset = slice.next_offset;
        bytes = slice_take(&slice);
        assert_int_equal(batch_header_read(bytes, &header), STATUS_OK);
        count += header.control;
        memory_free((void *)bytes.data);
    }
    return count;
}

static void records_of_transactions_stay_or_go_by_how_those_ended(void **state)
{
    struct world *world = *state;
    struct outcome outcome;
    struct model model;
    size_t markers;

    model_init(&model, 7);
    outcome_init(&outcome);
    open_compacted(world);
    world->config.min_cleanable_ratio = 0;
    partition_log_configure(world->log, &world->config);
    for (int i = 0; i < 60; i++) {
        send_transaction(world, &model, 1 + i % 3, i % 4 != 0);
    }
    (void)check_log(world, &model, false);
    assert_int_equal(model.aborted_seen, 15 * 5);
    assert_int_equal(count_markers(world), 60);
    for (int round = 0; round < 4; round++) {
        send_transaction(world, &model, 4, true);
        for (int i = 0; i < 12; i++) {
            send_keys(world, &model, 3, COMPRESSION_NONE);
        }
        assert_true(world_sync(world));
        assert_true(compact(world, &outcome));
        assert_int_equal(outcome.status, STATUS_OK);
        (void)check_log(world, &model, true);
        assert_int_equal(model.aborted_seen, 0);
        world->wall_ms += 2000;
    }
    markers = count_markers(world);
    assert_in_range(markers, 1, 5);
    world_stop(world);
    world_open(world, true);
    (void)check_log(world, &model, true);
    assert_int_equal(partition_log_first_unstable(world->log, partition_log_end_offset(world->log)), -1);
    world_close(world);
    world_open(world, false);
    assert_int_equal(partition_log_first_unstable(world->log, partition_log_end_offset(world->log)), -1);
    assert_int_equal(count_markers(world), markers);
}

/* Files that have the log's records, and what tells of aborted transactions. */
static size_t size_of_files(struct world *world, const char *ending)
{
    size_t size = 0;

    for (int base = 0; base < OFFSETS_MAX; base++) {
        char name[64];
        uint64_t one;

        (void)snprintf(name, sizeof(name), "%020d%s", base, ending);
        size += disk_file_size(&world->memory.disk, world_path(name), &one) == STATUS_OK ? one : 0;
    }
    return size;
}

/* A transaction a minute, every second one aborted. */
static void a_day_of_transactions_does_not_make_a_log_grow(void **state)
{
    struct world *world = *state;
    struct outcome outcome;
    struct model model;
    size_t markers = 0;
    size_t records = 0;
    size_t indexes = 0;

    model_init(&model, 8);
    outcome_init(&outcome);
    open_compacted(world);
    world->config.delete_retention_ms = 3600 * 1000;
    partition_log_configure(world->log, &world->config);
    for (int minute = 1; minute <= 24 * 60; minute++) {
        world->wall_ms += 60 * 1000;
        send_transaction(world, &model, 1 + minute % 7, minute % 2 == 0);
        if (minute % 15 == 0) {
            assert_true(world_sync(world));
            assert_true(compact(world, &outcome));
            assert_int_equal(outcome.status, STATUS_OK);
            (void)check_log(world, &model, true);
        }
        if (minute == 4 * 60) {
            markers = count_markers(world);
            records = size_of_files(world, ".log");
            indexes = size_of_files(world, ".txnindex");
        }
    }
    assert_in_range(count_markers(world), 60, markers + markers / 4);
    assert_in_range(size_of_files(world, ".log"), 1, records + records / 4);
    assert_in_range(size_of_files(world, ".txnindex"), 1, indexes + indexes / 4);
    world_close(world);
    world_open(world, false);
    (void)check_log(world, &model, true);
}

/* One record of an idempotent producer, always with the same key. */
static enum append_verdict send_idempotent(struct world *world, int32_t sequence, int64_t *offset)
{
    const struct record_draft draft = {
        .timestamp = world->wall_ms, .key = bytes_of("same", 4), .value = bytes_of("a value of some size", 20)};
    struct batch_options options = batch_options_default();
    struct append_result result;
    struct batch_builder builder;
    enum append_verdict verdict;

    options.producer_id = 9;
    options.producer_epoch = 0;
    options.base_sequence = sequence;
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append(&builder, &draft), STATUS_OK);
    verdict = partition_log_append(world->log, batch_builder_finish(&builder), 0, &result);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    *offset = result.base_offset;
    batch_builder_deinit(&builder);
    return verdict;
}

static void remove_snapshots(struct world *world)
{
    char name[64];

    assert_int_equal(log_journal_remove(&world->memory.disk, WORLD_AROUND), STATUS_OK);
    for (int base = 0; base < OFFSETS_MAX; base++) {
        (void)snprintf(name, sizeof(name), "%020d.snapshot", base);
        if (memory_disk_contents(&world->memory, world_path(name)) != NULL) {
            assert_int_equal(disk_remove(&world->memory.disk, world_path(name)), STATUS_OK);
        }
    }
    assert_int_equal(world_count_files(world, ".snapshot"), 0);
}

/* A new replica has nothing but the batches either. */
static void batches_that_may_come_again_are_known_from_the_log_alone(void **state)
{
    struct world *world = *state;
    struct outcome outcome;
    struct model model;
    int64_t offsets[8];
    int64_t offset;

    model_init(&model, 8);
    outcome_init(&outcome);
    open_compacted(world);
    for (int32_t i = 0; i < 8; i++) {
        assert_int_equal(send_idempotent(world, i, &offsets[i]), APPEND_OK);
    }
    for (int i = 0; i < 40; i++) {
        send_keys(world, &model, 3, COMPRESSION_NONE);
    }
    assert_true(world_sync(world));
    assert_true(compact(world, &outcome));
    assert_true(outcome.bytes_after < outcome.bytes_before);
    world_stop(world);
    remove_snapshots(world);
    world_open(world, true);
    for (int32_t i = 8 - PRODUCER_WINDOW; i < 8; i++) {
        assert_int_equal(send_idempotent(world, i, &offset), APPEND_DUPLICATE);
        assert_int_equal(offset, offsets[i]);
    }
    assert_int_equal(send_idempotent(world, 8, &offset), APPEND_OK);
}

static void what_is_not_committed_or_not_durable_stays(void **state)
{
    struct world *world = *state;
    struct outcome outcome;
    struct model model;

    model_init(&model, 4);
    outcome_init(&outcome);
    open_compacted(world);
    for (int i = 0; i < 40; i++) {
        send_keys(world, &model, 3, COMPRESSION_NONE);
    }
    assert_int_equal(partition_log_compaction_need(world->log, world->wall_ms, 120), COMPACTION_NONE);
    assert_true(world_sync(world));
    assert_int_equal(partition_log_compaction_need(world->log, world->wall_ms, 1), COMPACTION_NONE);
    assert_int_equal(partition_log_compaction_need(world->log, world->wall_ms, 120), COMPACTION_NOW);
    world->config.min_compaction_lag_ms = 5000;
    partition_log_configure(world->log, &world->config);
    assert_int_equal(partition_log_compaction_need(world->log, world->wall_ms, 120), COMPACTION_NONE);
    assert_int_equal(partition_log_compaction_need(world->log, world->wall_ms + 5000, 120), COMPACTION_NOW);
}

/* No checksum covers a batch's offset. The log stays as it is, and so does the process. */
static void a_batch_with_a_wrong_offset_ends_a_compaction(void **state)
{
    static const char *const path = "00000000000000000000.log";
    struct world *world = *state;
    struct outcome outcome;
    struct model model;
    struct file *file;
    uint8_t header[12];
    uint64_t second;
    size_t size;

    model_init(&model, 4);
    outcome_init(&outcome);
    open_compacted(world);
    for (int i = 0; i < 40; i++) {
        send_keys(world, &model, 3, COMPRESSION_NONE);
    }
    assert_true(world_sync(world));
    assert_int_equal(disk_open(&world->memory.disk, world_path(path), FILE_WRITE, &file), STATUS_OK);
    assert_int_equal(file_read(file, 0, header, sizeof(header), &size), STATUS_OK);
    second = sizeof(header) + load_u32(header + 8);
    /* Lower bits may leave it within the segment. */
    for (unsigned bit = 4; bit < 64; bit++) {
        uint8_t offset[8];
        const struct bytes wrong = bytes_of(offset, sizeof(offset));

        store_i64(offset, 3 ^ (int64_t)(UINT64_C(1) << bit));
        assert_int_equal(file_write(file, second, &wrong, 1), STATUS_OK);
        world->now_ns += 7200 * NS_PER_SECOND;
        partition_log_compact(world->log, world->wall_ms, partition_log_end_offset(world->log), &outcome.place);
        world_work(world);
        assert_int_equal(outcome.ended, bit - 3);
        assert_int_equal(outcome.status, STATUS_CORRUPT);
    }
    file_unref(file);
}

static void a_small_map_takes_more_rounds(void **state)
{
    struct world *world = *state;
    struct outcome outcome;
    struct model model;
    int rounds = 0;

    model_init(&model, 5);
    outcome_init(&outcome);
    outcome.place.map_size = 16 * 10; /* seven keys */
    outcome.place.pause_ms = 15000;   /* which follows only the last round */
    open_compacted(world);
    world->config.min_cleanable_ratio = 0;
    partition_log_configure(world->log, &world->config);
    for (int i = 0; i < 60; i++) {
        send_keys(world, &model, 1 + i % 5, COMPRESSION_NONE);
    }
    assert_true(world_sync(world));
    while (compact(world, &outcome)) {
        assert_int_equal(outcome.status, STATUS_OK);
        (void)check_log(world, &model, false);
        assert_true(++rounds < 200);
    }
    assert_true(rounds > 2);
}

/* Each slice is followed by a rest of two halves. */
static uint64_t rest_twice(struct compaction_slot *place, uint64_t moved)
{
    struct outcome *outcome = CONTAINER_OF(place, struct outcome, place);

    outcome->moved += moved;
    outcome->rests += moved == 0;
    return moved > 0 || outcome->rests % 2 == 1 ? NS_PER_SECOND : 0;
}

static void compaction_rests_as_long_as_it_is_told(void **state)
{
    struct world *world = *state;
    struct outcome outcome;
    struct model model;

    open_filled(world, &model, &outcome);
    outcome.place.rest_ns = rest_twice;
    for (int stopped = 1; stopped >= 0; stopped--) {
        world->now_ns += 20 * NS_PER_SECOND;
        partition_log_compact(world->log, world->wall_ms, partition_log_end_offset(world->log), &outcome.place);
        world_work(world);
        assert_int_equal(outcome.ended, 0);
        assert_true(outcome.moved > 0);
        if (stopped) {
            world_stop(world); /* while it rests */
            assert_false(outcome.place.taken);
            assert_int_equal(world_count_files(world, ".cleaned"), 0);
            world_open(world, true);
        }
    }
    outcome.rests = 0;
    while (outcome.ended == 0) {
        world->now_ns += NS_PER_SECOND;
        env_fire_timers(&world->env, world->now_ns);
        world_work(world);
        assert_true(outcome.rests < 200);
    }
    assert_int_equal(outcome.status, STATUS_OK);
    assert_true(outcome.rests > 2);
    assert_true(outcome.moved > outcome.bytes_before + outcome.bytes_after); /* keys are read first */
    (void)check_log(world, &model, false);
}

static void compaction_passes_over_what_retention_deletes_meanwhile(void **state)
{
    struct world *world = *state;
    struct outcome outcome;
    struct model model;
    int64_t end;

    open_filled(world, &model, &outcome);
    end = partition_log_end_offset(world->log);
    partition_log_compact(world->log, world->wall_ms, end, &outcome.place);
    assert_int_equal(partition_log_delete_before(world->log, end / 2, end), STATUS_OK);
    world_work(world);
    assert_int_equal(outcome.ended, 1);
    assert_int_equal(outcome.status, STATUS_OK);
    assert_true(outcome.bytes_after < outcome.bytes_before);
}

static void paused_deletion_stops_compaction_and_retention(void **state)
{
    struct world *world = *state;
    struct log_expired expired;
    struct outcome outcome;
    struct model model;

    open_filled(world, &model, &outcome);
    world->config.delete_old = true;
    world->config.retention_bytes = 0;
    for (int paused = 1; paused >= 0; paused--) {
        world->config.deletion_paused = paused;
        partition_log_configure(world->log, &world->config);
        assert_int_equal(compact(world, &outcome), !paused);
        assert_int_equal(partition_log_retain(world->log, world->wall_ms, INT64_MAX, &expired), !paused);
    }
    world_work(world);
}

static int64_t one_batch_per_slice(const char *name, int64_t usual, int64_t least, int64_t most)
{
    (void)least;
    (void)most;
    return strcmp(name, "compaction.slice_bytes") == 0 ? 1 : usual;
}

static void a_log_may_close_before_the_loop_sees_a_slice_that_ended_within_a_segment(void **state)
{
    struct world *world = *state;
    struct env_job *job = NULL;
    struct outcome outcome;
    struct model model;

    model_init(&model, 7);
    outcome_init(&outcome);
    open_compacted(world);
    for (int i = 0; i < 60; i++) {
        send_keys(world, &model, 1, COMPRESSION_NONE);
    }
    assert_true(world_sync(world));
    world->now_ns += 20 * NS_PER_SECOND;
    threshold_source = one_batch_per_slice;
    partition_log_compact(world->log, world->wall_ms, partition_log_end_offset(world->log), &outcome.place);
    do {
        if (job != NULL) {
            job->done(job);
        }
        assert_false(list_empty(&world->jobs));
        job = LIST_ENTRY(list_take_first(&world->jobs), struct env_job, link);
        job->work(job);
    } while (world_count_files(world, ".cleaned") == 0);
    threshold_source = NULL;
    world_close(world);
    job->done(job);
    world_work(world);
    assert_false(outcome.place.taken);
    assert_int_equal(world_count_files(world, ".cleaned"), 0);
    world_open(world, false);
    (void)check_log(world, &model, false);
}

/* Random appends, compactions, kills, power cuts and stops. */
static void run_seed(uint64_t seed)
{
    static const enum compression CODECS[] = {COMPRESSION_NONE, COMPRESSION_LZ4, COMPRESSION_ZSTD, COMPRESSION_GZIP};
    struct outcome outcome;
    struct world *world;
    struct model model;
    void *state;

    assert_int_equal(world_setup(&state), 0);
    world = state;
    model_init(&model, seed);
    outcome_init(&outcome);
    open_compacted(world);
    for (int step = 0; step < 12; step++) {
        const uint64_t chance = prng_next(&model.prng) % 20;

        for (int i = 0; i < 8; i++) {
            send_keys(world, &model, 1 + (int)(prng_next(&model.prng) % 6), CODECS[prng_next(&model.prng) % 4]);
            if (seed % 2 == 0 && prng_next(&model.prng) % 4 == 0) {
                send_transaction(world, &model, 1 + (int64_t)(prng_next(&model.prng) % 7),
                                 prng_next(&model.prng) % 2 == 0);
            }
        }
        assert_true(world_sync(world));
        world->wall_ms += (int64_t)(prng_next(&model.prng) % 1500);
        if (chance < 12) {
            (void)compact(world, &outcome);
        } else if (chance < 14) {
            /* The log leaves its loop in the middle. */
            world->now_ns += 20 * NS_PER_SECOND;
            if (partition_log_compaction_need(world->log, world->wall_ms, partition_log_end_offset(world->log)) ==
                COMPACTION_NOW) {
                partition_log_compact(world->log, world->wall_ms, partition_log_end_offset(world->log),
                                      &outcome.place);
            }
            world_stop(world);
            world_work(world);
            assert_false(outcome.place.taken);
            world_open(world, true);
        } else if (chance < 17) {
            world->recovery_point = prng_next(&model.prng) % 2 == 0 ? 0 : partition_log_durable_end(world->log);
            world_crash(world, chance == 14   ? MEMORY_CRASH_LOSES
                               : chance == 15 ? MEMORY_CRASH_KEEPS
                                              : MEMORY_CRASH_TEARS);
            world_open(world, false);
        }
        (void)check_log(world, &model, true);
        assert_int_equal(partition_log_first_unstable(world->log, partition_log_end_offset(world->log)), -1);
    }
    world_teardown(&state);
}

static void no_seed_loses_the_newest_record(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 80; seed++) {
        run_seed(seed);
    }
}

/* True if the call number `at` of the disk was one of the compaction's: of the second one, which makes segments one, if
 * `joins`. */
static bool cut_at(uint64_t at, enum memory_crash how, bool joins)
{
    struct outcome outcome;
    struct world *world;
    struct model model;
    void *state;
    bool cut;

    assert_int_equal(world_setup(&state), 0);
    world = state;
    model_init(&model, at);
    outcome_init(&outcome);
    open_compacted(world);
    send_more(world, &model);
    if (joins) {
        assert_true(compact(world, &outcome));
        send_more(world, &model);
    }
    world->recovery_point = at % 2 == 0 ? 0 : partition_log_durable_end(world->log);
    world->faults.fail_at = world->faults.calls + at;
    world->faults.fail_on = true;
    assert_true(compact(world, &outcome));
    cut = world->faults.failed;
    world_crash(world, how);
    world_open(world, false);
    (void)check_log(world, &model, false);
    assert_int_equal(world_count_files(world, ".cleaned"), 0);
    assert_int_equal(world_count_files(world, ".joined"), 0);
    assert_int_equal(world_count_files(world, "_joined"), 0);
    world_teardown(&state);
    return cut;
}

static void a_power_cut_at_any_moment_loses_nothing(void **state)
{
    static const enum memory_crash WAYS[] = {MEMORY_CRASH_TEARS, MEMORY_CRASH_LOSES, MEMORY_CRASH_KEEPS};

    (void)state;
    for (int joins = 0; joins <= 1; joins++) {
        for (size_t way = 0; way < ARRAY_COUNT(WAYS); way++) {
            uint64_t at = 1;

            while (cut_at(at, WAYS[way], joins)) {
                at++;
            }
            assert_true(at > 50);
        }
    }
}

int test_compaction(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_the_newest_record_of_each_key_stays, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(paused_deletion_stops_compaction_and_retention, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(compaction_passes_over_what_retention_deletes_meanwhile,
                                        world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(the_first_batch_of_a_leader_epoch_keeps_its_offsets, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(small_segments_become_one, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(delete_markers_go_when_their_time_is_up, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(a_log_of_delete_markers_alone_is_emptied, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(records_of_transactions_stay_or_go_by_how_those_ended, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(a_day_of_transactions_does_not_make_a_log_grow, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(batches_that_may_come_again_are_known_from_the_log_alone, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(what_is_not_committed_or_not_durable_stays, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(a_batch_with_a_wrong_offset_ends_a_compaction, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(a_small_map_takes_more_rounds, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(compaction_rests_as_long_as_it_is_told, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(a_log_may_close_before_the_loop_sees_a_slice_that_ended_within_a_segment,
                                        world_setup, world_teardown),
        cmocka_unit_test(no_seed_loses_the_newest_record),
        cmocka_unit_test(a_power_cut_at_any_moment_loses_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
