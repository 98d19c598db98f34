/* The logic of `topic copy`: merging partitions, and resuming while both topics are being compacted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/copy/known_records.h"
#include "cli/copy/time_merge.h"
#include "cli/progress/progress_text.h"
#include "common/base/prng.h"

#define PARTITIONS 7
#define RECORDS 60
#define KEYS 12

/* Merges logs whose records arrive in a random order, and writes the partitions in the order of the result. */
static void merge_logs(int64_t times[PARTITIONS][RECORDS], struct prng *prng, int32_t order[PARTITIONS * RECORDS])
{
    int added[PARTITIONS] = {0};
    int taken[PARTITIONS] = {0};
    struct time_merge merge;
    struct record record;
    enum compression codec;
    size_t count = 0;

    time_merge_init(&merge, PARTITIONS);
    while (!time_merge_is_done(&merge)) {
        int32_t partition = (int32_t)prng_below(prng, PARTITIONS);

        if (added[partition] == partition * (RECORDS / PARTITIONS)) {
            time_merge_finish(&merge, partition);
        } else {
            const int64_t *time = &times[partition][added[partition]];

            record = (struct record){added[partition]++, *time, .value = bytes_of(time, (size_t)*time % 9)};
            time_merge_add(&merge, partition, &record, *time % 2 ? COMPRESSION_GZIP : COMPRESSION_NONE);
        }
        for (uint64_t left = prng_below(prng, 4); left-- > 0 && time_merge_next(&merge, &partition, &record, &codec);) {
            const int64_t *time = &times[partition][taken[partition]];

            for (int32_t other = 0; other < PARTITIONS; other++) {
                assert_true(taken[other] == other * (RECORDS / PARTITIONS) || times[other][taken[other]] >= *time);
            }
            assert_int_equal(record.offset, taken[partition]++);
            assert_null(record.key.data);
            assert_int_equal(codec, *time % 2 ? COMPRESSION_GZIP : COMPRESSION_NONE);
            assert_true(bytes_equal(record.value, bytes_of(time, (size_t)*time % 9)));
            order[count++] = partition;
        }
    }
    assert_memory_equal(added, taken, sizeof(added));
    time_merge_deinit(&merge);
}

static void the_merge_does_not_depend_on_arrival(void **state UNUSED)
{
    for (uint64_t seed = 0; seed < 200; seed++) {
        int64_t times[PARTITIONS][RECORDS];
        int32_t orders[2][PARTITIONS * RECORDS] = {0};
        struct prng prng;

        prng_init(&prng, seed);
        for (int i = 0; i < PARTITIONS * RECORDS; i++) {
            times[i / RECORDS][i % RECORDS] = (i % RECORDS) + (int64_t)prng_below(&prng, 5);
        }
        merge_logs(times, &prng, orders[0]);
        merge_logs(times, &prng, orders[1]);
        assert_memory_equal(orders[0], orders[1], sizeof(orders[0]));
    }
}

/* A record is two bytes: its key and its value. Few values make many records equal. */
struct model_log {
    uint8_t records[5 * RECORDS][2];
    size_t count;
};

static struct record_draft draft_of(const uint8_t record[2])
{
    return (struct record_draft){.timestamp = 1, .key = bytes_of(record, 1), .value = bytes_of(record + 1, 1)};
}

/* The index of the key's last record, or log->count. */
static size_t last_of(const struct model_log *log, uint8_t key)
{
    size_t last = log->count;

    for (size_t i = 0; i < log->count; i++) {
        last = log->records[i][0] == key ? i : last;
    }
    return last;
}

static void compact(struct model_log *log, size_t below)
{
    struct model_log kept = {0};

    for (size_t i = 0; i < log->count; i++) {
        if (i >= below || last_of(log, log->records[i][0]) == i) {
            memcpy(kept.records[kept.count++], log->records[i], 2);
        }
    }
    *log = kept;
}

/* One run from the first checkpoint, which is interrupted after `limit` records of the source. False if it ends in
 * doubt. */
static bool run_copy(const struct model_log *source, struct model_log *target, size_t limit)
{
    struct known_records known;

    known_records_init(&known);
    for (size_t i = 0; i < target->count; i++) {
        const struct record_draft draft = draft_of(target->records[i]);

        assert_true(known_records_add_copied(&known, 0, &draft));
    }
    for (size_t i = 0; i < source->count && i < limit; i++) {
        const struct record_draft draft = draft_of(source->records[i]);

        if (known_records_judge(&known, 0, &draft) == KNOWN_NEW) {
            memcpy(target->records[target->count++], source->records[i], 2);
        }
    }
    const bool certain = known.doubtful == 0;

    known_records_deinit(&known);
    return certain;
}

static void interrupted_copies_end_like_their_source(void **state UNUSED)
{
    for (uint64_t seed = 0; seed < 3000; seed++) {
        struct model_log source = {.count = RECORDS};
        struct model_log target = {0};
        const bool compacts = seed % 3 > 0;
        const bool repeats = seed % 3 < 2;
        const uint64_t interruptions = 1 + (seed % 4);
        struct prng prng;

        prng_init(&prng, seed);
        for (size_t i = 0; i < RECORDS; i++) {
            source.records[i][0] = (uint8_t)prng_below(&prng, KEYS);
            source.records[i][1] = (uint8_t)(repeats ? prng_below(&prng, 3) : i);
        }
        for (uint64_t run = 0; run < interruptions; run++) {
            (void)run_copy(&source, &target, prng_below(&prng, RECORDS));
            compact(prng_below(&prng, 2) == 0 ? &source : &target, compacts ? prng_below(&prng, RECORDS) : 0);
        }
        if (!run_copy(&source, &target, SIZE_MAX)) {
            assert_true(compacts && (repeats || interruptions > 1));
            continue;
        }
        for (uint8_t key = 0; key < KEYS; key++) {
            if (last_of(&source, key) < source.count) {
                assert_memory_equal(source.records[last_of(&source, key)], target.records[last_of(&target, key)], 2);
            }
        }
        assert_true(compacts || (target.count == RECORDS && memcmp(target.records, source.records, 2 * RECORDS) == 0));
    }
}

static void an_older_record_does_not_replace_a_former_one(void **state UNUSED)
{
    struct record_draft draft = {.timestamp = 20, .key = bytes_of("k", 1)};
    struct known_records known;

    known_records_init(&known);
    assert_true(known_records_add_former(&known, 3, &draft));
    draft.timestamp = 19;
    assert_int_equal(known_records_judge(&known, 3, &draft), KNOWN_SUPERSEDED);
    assert_int_equal(known_records_judge(&known, 2, &draft), KNOWN_NEW);
    draft.timestamp = 21;
    assert_int_equal(known_records_judge(&known, 3, &draft), KNOWN_NEW);
    known_records_deinit(&known);
}

static void assert_progress(const char *expected, struct progress_sample first, struct progress_sample last)
{
    struct buffer text = {0};

    progress_text(&first, &last, &text);
    buffer_append(&text, "", 1);
    assert_string_equal((const char *)text.data, expected);
    buffer_deinit(&text);
}

static void progress_has_count_rate_and_time(void **state UNUSED)
{
    const struct progress_sample first = {"sent", "records", 100, 10, 0, 1000000000};

    assert_progress("sent 500 records, 200/s, 30%, 8 s left", first,
                    (struct progress_sample){"sent", "records", 500, 30, 100, 3000000000});
    assert_progress("sent 100 records, 0/s, 10%", first,
                    (struct progress_sample){"sent", "records", 100, 10, 100, 3000000000});
    assert_progress("sent 500 records, 200/s", first,
                    (struct progress_sample){"sent", "records", 500, 30, -1, 3000000000});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_merge_does_not_depend_on_arrival),
        cmocka_unit_test(interrupted_copies_end_like_their_source),
        cmocka_unit_test(an_older_record_does_not_replace_a_former_one),
        cmocka_unit_test(progress_has_count_rate_and_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
