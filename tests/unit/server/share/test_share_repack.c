/* Batches that are reduced to a member's records, walks over damaged ones, and offsets without records. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/batch/batch_builder.h"
#include "storage-node/server/share/window/record_sieve.h"
#include "storage-node/server/share/window/record_walk.h"
#include "storage-node/server/share/window/repack.h"

#define BATCH_RECORDS 100
#define RECORDS_MAX (1U << 20)

struct seen {
    struct record_walk walk;
    int64_t offsets[3 * BATCH_RECORDS];
    size_t count;
};

/* Three batches, in which each record's value and timestamp are its offset. Returns the size of the first. */
static size_t make_log(enum compression codec, struct buffer *log)
{
    size_t first_size = 0;

    buffer_init(log);
    for (int64_t base = 0; base < 3 * BATCH_RECORDS; base += BATCH_RECORDS) {
        struct batch_options options = batch_options_default();
        struct batch_builder builder;

        options.base_offset = base;
        options.compression = codec;
        options.compression_level = compression_level_default(codec);
        batch_builder_init(&builder, &options);
        for (int64_t offset = base; offset < base + BATCH_RECORDS; offset++) {
            const struct record_draft draft = {.timestamp = offset, .value = bytes_of(&offset, sizeof(offset))};

            assert_int_equal(batch_builder_append(&builder, &draft), STATUS_OK);
        }
        const struct space batch = batch_builder_finish(&builder);

        buffer_append(log, batch.data, batch.size);
        first_size = base == 0 ? batch.size : first_size;
        batch_builder_deinit(&builder);
    }
    return first_size;
}

static bool see(struct record_walk *walk, const struct record *record)
{
    struct seen *seen = CONTAINER_OF(walk, struct seen, walk);

    assert_true(bytes_equal(record->value, bytes_of(&record->offset, sizeof(record->offset))));
    assert_int_equal(record->timestamp, record->offset);
    seen->offsets[seen->count++] = record->offset;
    return true;
}

static void walk_from(int64_t first, struct bytes batches, struct seen *seen)
{
    *seen = (struct seen){.walk = {.first = first, .last = 3 * BATCH_RECORDS - 1, .visit = see}};
    record_walk_run(&seen->walk, batches, 3 * BATCH_RECORDS);
}

static void sparse_batches_shrink_dense_ones_stay_and_others_go(void **state)
{
    static const struct share_range RANGES[] = {{3, 3, 1, 0}, {50, 51, 2, 0}, {200, 224, 1, 0}};

    (void)state;
    for (int codec = 0; codec < COMPRESSION_COUNT; codec++) {
        struct buffer log;
        struct buffer out;
        struct seen seen;

        make_log((enum compression)codec, &log);
        buffer_init(&out);
        assert_true(repack(buffer_bytes(&log), RANGES, ARRAY_COUNT(RANGES), RECORDS_MAX, &out));
        struct bytes rest = buffer_bytes(&out);
        struct bytes shrunk;

        /* A walk ends before a last batch that follows a gap, so the dense batch needs another. */
        walk_from(0, rest, &seen);
        assert_int_equal(batch_next(&rest, &shrunk), STATUS_OK);
        seen.walk.first = seen.walk.reached + 1;
        record_walk_run(&seen.walk, rest, 3 * BATCH_RECORDS);
        assert_int_equal(seen.count, 3 + BATCH_RECORDS);
        assert_memory_equal(seen.offsets, ((int64_t[]){3, 50, 51, 200}), 4 * sizeof(int64_t));
        assert_false(repack(bytes_of(log.data, log.size - 1), RANGES, ARRAY_COUNT(RANGES), RECORDS_MAX, &out));
        buffer_deinit(&out);
        buffer_deinit(&log);
    }
}

static void damage_stays_visible_and_ends_no_walk_for_good(void **state)
{
    static const struct share_range RANGE = {150, 150, 1, 0};
    struct buffer log;
    struct buffer out;
    struct seen seen;
    const size_t size = make_log(COMPRESSION_NONE, &log);

    (void)state;
    log.data[2 * size - 2] ^= 1;
    buffer_init(&out);
    assert_true(repack(buffer_bytes(&log), &RANGE, 1, RECORDS_MAX, &out));
    assert_true(bytes_equal(buffer_bytes(&out), bytes_of(log.data + size, size)));
    walk_from(0, buffer_bytes(&log), &seen);
    assert_false(seen.walk.damaged);
    assert_int_equal(seen.walk.reached, BATCH_RECORDS - 1);
    walk_from(BATCH_RECORDS, bytes_of(log.data + size, log.size - size), &seen);
    assert_true(seen.walk.damaged);
    assert_int_equal(seen.count, 0);
    assert_int_equal(seen.walk.reached, 2 * BATCH_RECORDS - 1);
    record_walk_run(&seen.walk, bytes_of(log.data + size, size), 3);
    assert_int_equal(seen.walk.reached, BATCH_RECORDS);
    buffer_deinit(&out);
    buffer_deinit(&log);
}

static void a_damaged_base_offset_does_not_pass_for_a_gap(void **state)
{
    (void)state;
    for (int bit = 0; bit < 63; bit++) {
        struct buffer log;
        struct seen seen;
        const size_t size = make_log(COMPRESSION_NONE, &log);

        if ((((uint64_t)BATCH_RECORDS >> bit) & 1) == 0) {
            log.data[size + 7 - (size_t)bit / 8] ^= (uint8_t)(1 << bit % 8);
            walk_from(0, buffer_bytes(&log), &seen);
            assert_int_equal(seen.walk.reached, BATCH_RECORDS - 1);
            walk_from(0, bytes_of(log.data, 2 * size), &seen);
            assert_int_equal(seen.walk.reached, BATCH_RECORDS - 1);
            walk_from(BATCH_RECORDS, bytes_of(log.data + size, log.size - size), &seen);
            assert_true(seen.walk.misplaced);
            assert_int_equal(seen.count, 0);
        }
        buffer_deinit(&log);
    }
}

/* Appends a batch at `base` with an offset for each character of `shape`: r is a record, m a marker, - neither. */
static void append_batch(struct buffer *log, int64_t base, const char *shape)
{
    const struct record_draft draft = {.value = bytes_of("job", 3)};
    struct batch_options options = batch_options_default();
    struct batch_builder builder;

    options.base_offset = base;
    options.control = shape[0] == 'm';
    batch_builder_init(&builder, &options);
    for (int64_t i = 0; shape[i] != '\0'; i++) {
        if (shape[i] != '-') {
            assert_int_equal(batch_builder_append_at(&builder, base + i, &draft), STATUS_OK);
        }
    }
    batch_builder_extend(&builder, base + (int64_t)strlen(shape) - 1, 0);
    const struct space batch = batch_builder_finish(&builder);

    buffer_append(log, batch.data, batch.size);
    batch_builder_deinit(&builder);
}

/* `expected` has a character for each offset from 0 on: Present, Absent, Doubtful, or a dot if it is not acquired. */
static void expect_verdicts(const struct buffer *log, const char *expected)
{
    struct share_range ranges[32];
    struct record_sieve sieve = {.acquired = {ranges, 0, 0}, .records_max = RECORDS_MAX};
    struct bytes rest = buffer_bytes(log);
    struct batch_header header;
    struct bytes batch;
    char verdicts[ARRAY_COUNT(ranges)] = "";

    for (int64_t i = 0; expected[i] != '\0'; i++) {
        verdicts[i] = '.';
        if (i > 0 && expected[i] != '.' && expected[i - 1] != '.') {
            ranges[sieve.acquired.count - 1].last = i;
        } else if (expected[i] != '.') {
            ranges[sieve.acquired.count++] = (struct share_range){.first = i, .last = i};
        }
    }
    sieve_begin_slice(&sieve, 0, (int64_t)strlen(expected));
    while (batch_next(&rest, &batch) == STATUS_OK && batch_header_read(batch, &header) == STATUS_OK) {
        if (sieve_header(&sieve, &header)) {
            sieve_batch(&sieve, &header, batch);
        }
    }
    sieve_end_slice(&sieve);
    for (size_t verdict = 0; verdict < SIEVE_VERDICTS; verdict++) {
        for (size_t i = 0; i < sieve.sorted[verdict].count; i++) {
            const struct share_range *range = &sieve.sorted[verdict].items[i];

            memset(&verdicts[range->first], "PAD"[verdict], (size_t)(range->last - range->first + 1));
        }
    }
    sieve_deinit(&sieve);
    assert_string_equal(verdicts, expected);
}

static void markers_compacted_offsets_and_empty_batches_have_no_records(void **state)
{
    struct buffer log;

    (void)state;
    buffer_init(&log);
    append_batch(&log, 0, "rr");
    append_batch(&log, 2, "m");
    append_batch(&log, 3, "-r-r-");
    append_batch(&log, 8, "--");
    append_batch(&log, 12, "r-");
    append_batch(&log, 14, "m");
    expect_verdicts(&log, "PPAAPAPAAADDPDA");
    expect_verdicts(&log, ".P..PA...A..P..");
    expect_verdicts(&log, "..A............");
    buffer_deinit(&log);
}

static void damage_does_not_pass_for_a_missing_record(void **state)
{
    struct buffer log;

    (void)state;
    buffer_init(&log);
    append_batch(&log, 0, "m");
    append_batch(&log, 1, "r-r");
    log.data[log.size - 2] ^= 1;
    expect_verdicts(&log, "APPP");
    /* The marker has a damaged base offset: it belongs at 4. */
    append_batch(&log, 6, "m");
    append_batch(&log, 5, "rrr");
    expect_verdicts(&log, "APPPDDDP");
    buffer_deinit(&log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(sparse_batches_shrink_dense_ones_stay_and_others_go),
                                       cmocka_unit_test(damage_stays_visible_and_ends_no_walk_for_good),
                                       cmocka_unit_test(a_damaged_base_offset_does_not_pass_for_a_gap),
                                       cmocka_unit_test(markers_compacted_offsets_and_empty_batches_have_no_records),
                                       cmocka_unit_test(damage_does_not_pass_for_a_missing_record)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
