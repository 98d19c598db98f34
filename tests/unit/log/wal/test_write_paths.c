/* The choice between the write-ahead log and a segment's own sync, and the measure of a disk's load. */
#include "common/env/env.h"
#include "storage-node/log/wal/disk_load.h"
#include "storage-node/log/wal/write_window.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define BATCH 16000U

static uint64_t now_ns = 100 * NS_PER_SECOND;

/* Forty syncs, with `before` writes before each and `during` writes while it runs. They make the device's round. */
static void run_syncs(struct write_window *window, unsigned before, unsigned during, uint64_t sync_ms)
{
    for (int round = 0; round < 40; round++) {
        for (unsigned i = 0; i < before; i++) {
            write_window_note_write(window, BATCH, window->behind == 0, sync_ms * NS_PER_MS, now_ns);
        }
        write_window_note_gathered(window, now_ns);
        write_window_note_start(window);
        for (unsigned i = 0; i < during; i++) {
            write_window_note_write(window, BATCH, false, sync_ms * NS_PER_MS, now_ns);
        }
        now_ns += sync_ms * NS_PER_MS;
        assert_int_equal(write_window_note_durable(window, now_ns), sync_ms * NS_PER_MS);
    }
}

/* Two seconds of writes, each of which is durable before the next. Returns whether the last one was busy. */
static bool write_alone(struct write_window *window, uint32_t size, uint64_t gap_ms, uint64_t round_ms)
{
    for (uint64_t ms = 0; ms < 2000; ms += gap_ms) {
        write_window_note_write(window, size, true, round_ms * NS_PER_MS, now_ns);
        write_window_note_start(window);
        now_ns += gap_ms * NS_PER_MS;
        (void)write_window_note_durable(window, now_ns);
    }
    return window->busy;
}

static void a_full_pipeline_gets_one_sync(void **state)
{
    struct write_window window = {0};

    (void)state;
    run_syncs(&window, 5, 0, 4);
    for (int i = 0; i < 5; i++) {
        write_window_note_write(&window, BATCH, i == 0, 4 * NS_PER_MS, now_ns);
        assert_true(window.busy);
        assert_int_equal(write_window_patience_ns(&window, now_ns) > 0, i < 4);
        assert_int_equal(write_window_patience_ns(&window, now_ns + (2 * NS_PER_MS)), 0);
    }
}

static void a_lighter_load_or_a_pause_returns_to_the_log(void **state)
{
    struct write_window window = {0};

    (void)state;
    run_syncs(&window, 5, 0, 4);
    assert_false(write_alone(&window, BATCH, 4, 4));
    run_syncs(&window, 5, 0, 4);
    now_ns += 2 * NS_PER_SECOND;
    write_window_note_write(&window, BATCH, true, 4 * NS_PER_MS, now_ns);
    assert_false(window.busy);
    assert_int_equal(write_window_patience_ns(&window, now_ns), 0);
}

/* The partition's own writes are quick while it uses the log, so they would never tell it to leave. */
static void the_round_of_the_device_decides(void **state)
{
    struct write_window window = {0};

    (void)state;
    assert_false(write_alone(&window, BATCH, 16, 4));
    assert_true(write_alone(&window, BATCH, 16, 40));
    assert_false(window.light);
    assert_false(write_alone(&window, BATCH, 200, 100));
    assert_true(window.light);
}

static void a_steady_stream_waits_longer_on_a_device_that_queues(void **state)
{
    struct write_window window = {0};

    (void)state;
    run_syncs(&window, 0, 4, 4);
    assert_int_equal(write_window_patience_ns(&window, now_ns), 2 * NS_PER_MS);
    run_syncs(&window, 0, 4, 40);
    assert_int_equal(write_window_patience_ns(&window, now_ns), 40 * NS_PER_MS);
}

static void lone_writes_stay_in_the_log_unless_they_are_large(void **state)
{
    struct write_window window = {0};

    (void)state;
    assert_false(write_alone(&window, 64000, 2, 2));
    assert_false(write_alone(&window, 28000, 100, 100));
    assert_true(write_alone(&window, 100000, 100, 1));
    assert_int_equal(write_window_patience_ns(&window, now_ns + NS_PER_SECOND), 0);
}

static void a_backlog_says_nothing_about_the_round(void **state)
{
    struct write_window window = {0};

    (void)state;
    write_window_note_write(&window, 1 << 20, true, 0, now_ns);
    write_window_note_start(&window);
    assert_int_equal(write_window_note_durable(&window, now_ns + NS_PER_SECOND), 0);
}

/* Ten seconds of syncs without a pause, two at a time, at 1 MB/s. */
static struct disk_rates run_load(struct disk_load *load, uint64_t sync_ms)
{
    struct disk_rates rates = {0};

    for (uint64_t ms = 0; ms < 10000; ms += sync_ms) {
        now_ns += sync_ms * NS_PER_MS;
        disk_load_note_sync(load, sync_ms * NS_PER_MS, now_ns);
        disk_load_note_sync(load, sync_ms * NS_PER_MS, now_ns);
        disk_load_note_bytes(load, (struct disk_bytes){1000 * sync_ms, 2000 * sync_ms}, now_ns);
    }
    disk_load_add_rates(load, now_ns, &rates);
    return rates;
}

static void only_queueing_is_saturation(void **state)
{
    struct disk_load load = {0};
    struct disk_rates rates = run_load(&load, 10);

    (void)state;
    assert_int_equal(rates.saturation_percent, 0);
    assert_int_equal(rates.per_second.stored, 1000000);
    assert_int_equal(rates.per_second.written, 2000000);
    assert_in_range(run_load(&load, 10000).saturation_percent, 0, 20);
    assert_int_equal(run_load(&load, 50).saturation_percent, 100);
    rates = (struct disk_rates){0};
    now_ns += 10 * NS_PER_SECOND;
    disk_load_add_rates(&load, now_ns, &rates);
    disk_load_note_bytes(&load, (struct disk_bytes){1, 1}, now_ns);
    disk_load_add_rates(&load, now_ns, &rates);
    assert_int_equal(rates.saturation_percent + rates.per_second.stored, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_pipeline_gets_one_sync),
        cmocka_unit_test(a_lighter_load_or_a_pause_returns_to_the_log),
        cmocka_unit_test(the_round_of_the_device_decides),
        cmocka_unit_test(a_steady_stream_waits_longer_on_a_device_that_queues),
        cmocka_unit_test(lone_writes_stay_in_the_log_unless_they_are_large),
        cmocka_unit_test(a_backlog_says_nothing_about_the_round),
        cmocka_unit_test(only_queueing_is_saturation),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
