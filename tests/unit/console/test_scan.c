/* Scans of random logs, interrupted at random: every match comes once, in its partition's order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/prng.h"
#include "common/batch/batch_builder.h"
#include "common/wire/error.h"
#include "controller/console/api/scan/scan.h"

#define PARTITIONS 4
#define OFFSETS 120

enum content { ABSENT, OTHER, MATCH };

struct world {
    struct prng prng;
    enum content contents[PARTITIONS][OFFSETS];
    int64_t times[PARTITIONS][OFFSETS];
    struct scan_partition partitions[PARTITIONS];
    int64_t last[PARTITIONS]; /* the offset of the last match that was returned */
    int64_t last_time;
    int matches_left;
    struct scan_range range;
};

static int below(struct world *world, int bound)
{
    return (int)(prng_next(&world->prng) % (uint64_t)bound);
}

static void world_init(struct world *world, uint64_t seed, bool backward, bool ordered)
{
    *world = (struct world){.last_time = backward ? INT64_MAX : 0};
    prng_init(&world->prng, seed);
    for (int p = 0; p < PARTITIONS; p++) {
        const int rarity = 1 + below(world, 20);
        struct scan_partition *partition = &world->partitions[p];
        int64_t time = 0;

        *partition = (struct scan_partition){.index = p, .start = below(world, 10), .position = backward ? OFFSETS : 0};
        partition->end = partition->start + below(world, OFFSETS - 10);
        world->last[p] = backward ? OFFSETS : -1;
        for (int64_t offset = partition->start; offset < partition->end; offset++) {
            const enum content present = below(world, rarity) == 0 ? MATCH : OTHER;

            time = ordered ? time + below(world, 3) : below(world, 50);
            world->times[p][offset] = time;
            world->contents[p][offset] = below(world, 5) == 0 ? ABSENT : present;
            world->matches_left += world->contents[p][offset] == MATCH ? 1 : 0;
        }
    }
}

static bool is_in_range(const struct world *world, int64_t time)
{
    return time >= world->range.since_ms && (!world->range.has_until || time < world->range.until_ms);
}

static void world_choose_range(struct world *world)
{
    world->range.since_ms = below(world, 25);
    world->range.until_ms = below(world, 60);
    world->range.has_until = below(world, 4) != 0;
    for (int p = 0; p < PARTITIONS; p++) {
        for (int offset = 0; offset < OFFSETS; offset++) {
            world->matches_left -= world->contents[p][offset] == MATCH && !is_in_range(world, world->times[p][offset]);
        }
    }
}

/* One compacted batch around `offset`, which may begin before it and end after the window. */
static void fetch(struct world *world, struct scan *scan, const struct scan_partition *partition, int64_t offset)
{
    struct batch_options options = batch_options_default();
    const int64_t wanted_end = offset + 1 + below(world, 9);
    const int64_t end = wanted_end < partition->end ? wanted_end : partition->end;
    struct batch_builder builder;
    struct space batch;

    options.base_offset = offset > partition->start ? offset - below(world, 2) : offset;
    batch_builder_init(&builder, &options);
    for (int64_t at = options.base_offset; at < end; at++) {
        const enum content content = world->contents[partition->index][at];
        const struct record_draft draft = {.timestamp = world->times[partition->index][at],
                                           .value = bytes_of(content == MATCH ? "a needle" : "only hay", 8)};

        if (content != ABSENT) {
            assert_int_equal(batch_builder_append_at(&builder, at, &draft), STATUS_OK);
        }
    }
    batch_builder_extend(&builder, end - 1, 0);
    batch = batch_builder_finish(&builder);
    scan_feed(scan, bytes_of(batch.data, batch.size), NULL, 0);
    batch_builder_deinit(&builder);
}

/* Ends some feeds early, as a search does whose time is up. */
static bool find_needles(void *context, const struct record *records, size_t count, enum search_verdict *verdicts)
{
    for (size_t i = 0; i < count; i++) {
        verdicts[i] = records[i].value.data[0] == 'a' ? SEARCH_MATCH : SEARCH_MISS;
    }
    return below(context, 2) == 0;
}

/* Returns the offsets that are left. Without interruptions, and with ordered logs, pages are ordered by time. */
static int64_t read_page(struct world *world, bool backward, bool ordered)
{
    const struct scan_options options = {.search = find_needles,
                                         .context = world,
                                         .limit = 1 + (size_t)below(world, 12),
                                         .bytes_max = 4,
                                         .future_ms = 40,
                                         .backward = backward,
                                         .range = world->range};
    const struct scan_partition *partition;
    struct scan scan;
    int64_t remaining = 0;
    int64_t offset;

    scan_init(&scan, &options, world->partitions, PARTITIONS);
    while ((partition = scan_next(&scan, &offset)) != NULL && (ordered || below(world, 15) != 0)) {
        if (!ordered && below(world, 30) == 0) {
            scan_fail(&scan, ERROR_BROKER_NOT_AVAILABLE);
        } else {
            fetch(world, &scan, partition, offset);
        }
    }
    for (size_t i = 0; i < scan.message_count; i++) {
        const struct record *record = &scan.messages[i]->record;
        const int32_t index = scan.messages[i]->partition->index;

        assert_int_equal(world->contents[index][record->offset], MATCH);
        assert_true(is_in_range(world, record->timestamp));
        assert_true(backward ? record->offset < world->last[index] : record->offset > world->last[index]);
        assert_true(!ordered ||
                    (backward ? record->timestamp <= world->last_time : record->timestamp >= world->last_time));
        assert_true(record->value.size == 4 && scan.messages[i]->value_size == 8);
        world->last[index] = record->offset;
        world->last_time = record->timestamp;
        world->matches_left--;
    }
    for (struct scan_partition *at = world->partitions; at < world->partitions + PARTITIONS; at++) {
        remaining += scan_remaining(&scan, at);
        *at = (struct scan_partition){.index = at->index, .start = at->start, .end = at->end, .position = at->position};
    }
    scan_deinit(&scan);
    return remaining;
}

static void every_match_comes_once(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 2000; seed++) {
        const bool backward = (seed & 1) != 0;
        const bool ordered = (seed & 2) != 0;
        struct world world;

        world_init(&world, seed, backward, ordered);
        if ((seed & 4) != 0) {
            world_choose_range(&world);
        }
        for (int pages = 0; read_page(&world, backward, ordered) > 0; pages++) {
            assert_true(pages < 10000);
        }
        assert_int_equal(world.matches_left, 0);
    }
}

/* The partitions take turns in time, but one record of the first is far older, or from the future. */
static void a_stray_timestamp_hides_no_partition(void **state)
{
    enum { EACH = 3 };

    (void)state;
    for (int run = 0; run < 4 * (OFFSETS - 1); run++) {
        const int every = (run & 1) != 0 ? 10 : 1;
        struct world world = {0};
        const struct scan_options options = {.search = find_needles, .context = &world, .limit = EACH * PARTITIONS,
                                             .future_ms = 5000, .backward = true};
        const struct scan_partition *partition;
        int shown[PARTITIONS] = {0};
        struct scan scan;
        int64_t offset;

        prng_init(&world.prng, (uint64_t)run);
        for (int p = 0; p < PARTITIONS; p++) {
            world.partitions[p] = (struct scan_partition){.index = p, .end = OFFSETS, .position = OFFSETS};
            for (int at = 0; at < OFFSETS; at++) {
                world.contents[p][at] = at % every == 0 ? MATCH : OTHER;
                world.times[p][at] = 1000 + at * PARTITIONS - p;
            }
        }
        world.times[0][1 + run / 4] = (run & 2) != 0 ? 1 : 9000;
        scan_init(&scan, &options, world.partitions, PARTITIONS);
        while ((partition = scan_next(&scan, &offset)) != NULL) {
            fetch(&world, &scan, partition, offset);
        }
        for (size_t i = 0; i < scan.message_count; i++) {
            shown[scan.messages[i]->partition->index]++;
        }
        for (int p = 0; p < PARTITIONS; p++) {
            assert_true(shown[p] >= EACH - 1);
        }
        scan_deinit(&scan);
    }
}

/* Each request gets one fetch, as under a tight quota. */
static void the_shortest_scans_advance_every_partition(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 100; seed++) {
        struct world world;
        struct scan_options options = {
            .search = find_needles, .context = &world, .limit = 50, .bytes_max = 4, .backward = (seed & 1) != 0};
        bool visited[PARTITIONS] = {false};
        bool complete = false;

        world_init(&world, seed, options.backward, true);
        for (int pages = 0; !complete; pages++) {
            const struct scan_partition *partition;
            struct scan scan;
            int64_t offset;

            assert_true(pages < 2000);
            scan_init(&scan, &options, world.partitions, PARTITIONS);
            partition = scan_next(&scan, &offset);
            if (partition != NULL) {
                visited[partition->index] = true;
                fetch(&world, &scan, partition, offset);
            }
            complete = scan_next(&scan, &offset) == NULL;
            assert_int_equal(scan_is_complete(&scan), complete);
            for (int p = 0; p < PARTITIONS && !options.backward && pages == PARTITIONS - 1; p++) {
                assert_true(visited[p] || scan_remaining(&scan, &world.partitions[p]) == 0);
            }
            options.pace = scan_next_pace(&scan);
            world.matches_left -= (int)scan.message_count;
            scan_deinit(&scan);
        }
        assert_int_equal(world.matches_left, 0);
    }
}

/* One batch that exceeds a chunk in records and in bytes, and has a record that is larger than a chunk. */
static void a_large_batch_is_searched_in_chunks(void **state)
{
    enum { RECORDS = 20000, EVERY = 999, LARGE = 3 << 20 };
    static const uint8_t hay[LARGE];
    const struct batch_options batch_options = batch_options_default();
    struct batch_builder builder;
    struct world world;

    (void)state;
    batch_builder_init(&builder, &batch_options);
    for (int i = 0; i < RECORDS; i++) {
        const size_t size = i == 5000 ? LARGE : i > 15000 ? 600 : 1;
        const struct record_draft draft = {.value = i % EVERY == 0 ? bytes_of("a needle", 8) : bytes_of(hay, size)};

        assert_int_equal(batch_builder_append(&builder, &draft), STATUS_OK);
    }
    const struct space batch = batch_builder_finish(&builder);

    for (uint64_t seed = 0; seed < 4; seed++) {
        const struct scan_options options = {
            .search = find_needles, .context = &world, .limit = 7, .bytes_max = 8, .backward = (seed & 1) != 0};
        struct scan_partition partition = {.end = RECORDS, .position = options.backward ? RECORDS : 0};
        int64_t expected = options.backward ? RECORDS - RECORDS % EVERY : 0;
        struct scan scan;
        int64_t offset;

        prng_init(&world.prng, seed);
        for (int page = 0; page < 3; page++) {
            partition.closed = false;
            scan_init(&scan, &options, &partition, 1);
            while (scan_next(&scan, &offset) != NULL) {
                scan_feed(&scan, bytes_of(batch.data, batch.size), NULL, 0);
            }
            assert_int_equal(scan.message_count, options.limit);
            for (size_t i = 0; i < scan.message_count; i++, expected += options.backward ? -EVERY : EVERY) {
                assert_int_equal(scan.messages[i]->record.offset, expected);
                assert_memory_equal(scan.messages[i]->record.value.data, "a needle", 8);
            }
            scan_deinit(&scan);
        }
    }
    batch_builder_deinit(&builder);
}

static void a_pace_is_taken_off_its_cursor(void **state)
{
    struct string text = STRING("b1.2_3_45");
    const struct scan_pace pace = scan_pace_read(&text);

    (void)state;
    assert_true(pace.turn == 3 && pace.window == 45 && string_is(text, "b1.2"));
    text = STRING("b1_0_9223372036854775808");
    assert_int_equal(scan_pace_read(&text).window, 0);
    assert_true(string_is(text, "b1_0_9223372036854775808"));
}

static void a_start_time_is_taken_off_its_cursor(void **state)
{
    static const char *const without[] = {"", "f1.2", "t", "tf1", "t-1f1", "t9223372036854775808f1"};
    struct string text = STRING("t1500f1.2_1_0");

    (void)state;
    assert_int_equal(scan_since_read(&text), 1500);
    assert_true(string_is(text, "f1.2_1_0"));
    for (size_t i = 0; i < ARRAY_COUNT(without); i++) {
        text = string_of(without[i]);
        assert_int_equal(scan_since_read(&text), 0);
        assert_true(string_is(text, without[i]));
    }
}

static void cursors_are_checked(void **state)
{
    static const char *const wrong[] = {"", "1", "x1", "f1.2.3.4", "f-1", "f1 ", "f9223372036854775807"};
    struct scan_partition partitions[3] = {0};
    bool backward = false;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(wrong); i++) {
        assert_false(scan_cursor_read(string_of(wrong[i]), partitions, 3, &backward));
    }
    assert_true(scan_cursor_read(STRING("b9007199254740993."), partitions, 3, &backward));
    assert_true(backward);
    assert_int_equal(partitions[0].position, 9007199254740993);
    assert_int_equal(partitions[1].position, SCAN_AT_END);
    assert_int_equal(partitions[2].position, 0); /* added since */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_match_comes_once), cmocka_unit_test(the_shortest_scans_advance_every_partition),
        cmocka_unit_test(a_large_batch_is_searched_in_chunks), cmocka_unit_test(a_stray_timestamp_hides_no_partition),
        cmocka_unit_test(a_pace_is_taken_off_its_cursor), cmocka_unit_test(cursors_are_checked),
        cmocka_unit_test(a_start_time_is_taken_off_its_cursor)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
