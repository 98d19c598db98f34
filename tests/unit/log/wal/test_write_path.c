/* Which path a flood takes, on models of disks. */
#include "common/env/env.h"
#include "common/env/write_path.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* What each path carries, in MB/s. */
struct disk_model {
    uint32_t wal;
    uint32_t rounds;
    bool defers; /* no segment is written back before a checkpoint */
};

static const struct disk_model NARROW = {60, 104, false};
static const struct disk_model FAST = {600, 320, true};
static const uint32_t FLOOD = UINT32_MAX;

static uint64_t now_ns = 100 * NS_PER_SECOND;
static uint64_t latency_ns = 100000;

/* Producers offer `mb_per_s`, with one write in each millisecond. Writes queue if the path cannot carry that, and
 * always in rounds, whose latency is higher. Returns for how many milliseconds the rounds were used. */
static unsigned run(struct write_path *path, struct disk_model disk, uint32_t mb_per_s, unsigned ms)
{
    unsigned in_rounds = 0;

    for (unsigned i = 0; i < ms; i++) {
        now_ns += NS_PER_MS;
        const bool rounds = write_path_state(path, now_ns) == WRITE_PATH_ROUNDS;
        const uint32_t limit = rounds ? disk.rounds : disk.wal;
        const uint32_t size = (mb_per_s < limit ? mb_per_s : limit) * 1000;
        const bool queued = (rounds || mb_per_s > limit) && i % 5 >= 2;

        write_path_note(path, (struct path_write){size, queued, latency_ns}, now_ns);
        write_path_note_writeback(path, rounds || disk.defers ? 0 : size);
        in_rounds += rounds ? 1 : 0;
    }
    return in_rounds;
}

static void pause_for(unsigned seconds)
{
    now_ns += seconds * NS_PER_SECOND;
}

static void a_disk_without_spare_bandwidth_rarely_tries_the_write_ahead_log(void **state)
{
    struct write_path path = {0};

    (void)state;
    assert_in_range(run(&path, NARROW, FLOOD, 40000), 39300, 39500);
    assert_in_range(run(&path, NARROW, FLOOD, 1000000), 997000, 999000);
    assert_in_range(path.wal_rate, 59000000, 61000000);
    assert_in_range(path.rounds_rate, 103000000, 105000000);
}

static void a_disk_with_spare_bandwidth_keeps_a_flood_in_the_write_ahead_log(void **state)
{
    struct write_path path = {0};

    (void)state;
    assert_in_range(run(&path, FAST, FLOOD, 1000), 700, 800);
    assert_in_range(run(&path, FAST, FLOOD, 100000), 5000, 6000);
    pause_for(5);
    assert_int_equal(write_path_state(&path, now_ns), WRITE_PATH_CALM);
    assert_in_range(run(&path, FAST, FLOOD, 5000), 600, 600);
}

static void a_network_disk_has_turns_only_at_a_high_rate(void **state)
{
    struct write_path path = {0};

    (void)state;
    latency_ns = NS_PER_MS;
    const unsigned narrow_ms = run(&path, NARROW, FLOOD, 500000);
    const unsigned fast_ms = run(&path, FAST, FLOOD, 5000);

    latency_ns = 100000;
    assert_in_range(narrow_ms, 499700, 500000);
    assert_in_range(fast_ms, 0, 1000);
}

static void a_flood_follows_a_disk_that_changes(void **state)
{
    struct write_path path = {0};

    (void)state;
    (void)run(&path, FAST, FLOOD, 15000);
    assert_in_range(run(&path, NARROW, FLOOD, 20000), 15000, 20000);
    assert_in_range(run(&path, NARROW, FLOOD, 20000), 19000, 20000);
    (void)run(&path, FAST, FLOOD, 210000);
    assert_in_range(run(&path, FAST, FLOOD, 20000), 0, 1800);
}

static void a_close_contest_is_repeated_ever_more_rarely(void **state)
{
    const struct disk_model even = {300, 300, false};
    struct write_path path = {0};

    (void)state;
    assert_in_range(run(&path, even, FLOOD, 40000), 36000, 36400);
    assert_in_range(run(&path, even, FLOOD, 420000), 417000, 418000);
}

/* Until the first checkpoint, the frames have all of the disk's bandwidth. */
static void a_lead_by_deferred_writeback_does_not_count(void **state)
{
    struct write_path path = {0};

    (void)state;
    assert_in_range(run(&path, (struct disk_model){120, 100, true}, FLOOD, 40000), 39300, 39500);
}

/* A cloud disk may be much faster until it has used up its credit. */
static void a_calm_rate_from_a_burst_misleads_only_once(void **state)
{
    struct write_path path = {0};

    (void)state;
    (void)run(&path, FAST, 500, 3000);
    assert_in_range(run(&path, NARROW, FLOOD, 40000), 37300, 37500);
}

/* The rounds' rate under one load says nothing about the next. */
static void each_flood_measures_the_rounds_again(void **state)
{
    struct write_path path = {0};

    (void)state;
    assert_in_range(run(&path, (struct disk_model){NARROW.wal, 40, false}, FLOOD, 5000), 700, 900);
    pause_for(5);
    assert_in_range(run(&path, NARROW, FLOOD, 5000), 4000, 4800);
}

static void a_short_stall_starts_no_flood(void **state)
{
    struct write_path path = {0};

    (void)state;
    for (int i = 0; i < 20; i++) {
        assert_int_equal(run(&path, NARROW, 40, 430) + run(&path, (struct disk_model){39, 39, false}, 40, 40), 0);
    }
}

/* The earlier flood has made the next turn of the write-ahead log distant. */
static void a_steady_load_returns_soon_after_a_long_stall(void **state)
{
    struct write_path path = {0};

    (void)state;
    (void)run(&path, (struct disk_model){10, 104, false}, FLOOD, 40000);
    pause_for(5);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(run(&path, NARROW, 40, 3000), 0);
        (void)run(&path, (struct disk_model){5, 5, false}, 40, 400);
        assert_int_equal(write_path_state(&path, now_ns), WRITE_PATH_ROUNDS);
        assert_in_range(run(&path, NARROW, 40, 1500), 0, 400);
        assert_int_equal(write_path_state(&path, now_ns), WRITE_PATH_CALM);
    }
}

static void a_load_that_the_write_ahead_log_cannot_carry_stays_in_rounds(void **state)
{
    struct write_path path = {0};

    (void)state;
    (void)run(&path, NARROW, 58, 3000);
    (void)run(&path, NARROW, 65, 30000);
    assert_in_range(run(&path, NARROW, 65, 300000), 297000, 300000);
    (void)run(&path, NARROW, 40, 3000);
    assert_int_equal(write_path_state(&path, now_ns), WRITE_PATH_CALM);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_disk_without_spare_bandwidth_rarely_tries_the_write_ahead_log),
        cmocka_unit_test(a_disk_with_spare_bandwidth_keeps_a_flood_in_the_write_ahead_log),
        cmocka_unit_test(a_network_disk_has_turns_only_at_a_high_rate),
        cmocka_unit_test(a_flood_follows_a_disk_that_changes),
        cmocka_unit_test(a_close_contest_is_repeated_ever_more_rarely),
        cmocka_unit_test(a_lead_by_deferred_writeback_does_not_count),
        cmocka_unit_test(a_calm_rate_from_a_burst_misleads_only_once),
        cmocka_unit_test(each_flood_measures_the_rounds_again),
        cmocka_unit_test(a_short_stall_starts_no_flood),
        cmocka_unit_test(a_steady_load_returns_soon_after_a_long_stall),
        cmocka_unit_test(a_load_that_the_write_ahead_log_cannot_carry_stays_in_rounds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
