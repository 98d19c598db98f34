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

/* Forty syncs, with `before` writes before each and `during` writes while it runs. */
static void run_syncs(struct write_window *window, unsigned before, unsigned during, uint64_t sync_ms)
{
    for (int round = 0; round < 40; round++) {
        for (unsigned i = 0; i < before; i++) {
            write_window_note_write(window, BATCH, window->behind == 0, now_ns);
        }
        write_window_note_start(window, now_ns);
        for (unsigned i = 0; i < during; i++) {
            write_window_note_write(window, BATCH, false, now_ns);
        }
        now_ns += sync_ms * NS_PER_MS;
        write_window_note_durable(window, now_ns);
    }
}

static void a_full_pipeline_gets_one_sync(void **state)
{
    struct write_window window = {0};

    (void)state;
    run_syncs(&window, 5, 0, 4);
    for (int i = 0; i < 5; i++) {
        write_window_note_write(&window, BATCH, i == 0, now_ns);
        assert_true(write_window_is_busy(&window));
        assert_int_equal(write_window_patience_ns(&window, now_ns) > 0, i < 4);
        assert_int_equal(write_window_patience_ns(&window, now_ns + 4 * NS_PER_MS), 0);
    }
}

static void a_lighter_load_or_a_pause_returns_to_the_log(void **state)
{
    struct write_window window = {0};

    (void)state;
    run_syncs(&window, 5, 0, 4);
    run_syncs(&window, 0, 1, 4);
    assert_false(write_window_is_busy(&window));
    run_syncs(&window, 5, 0, 4);
    now_ns += NS_PER_SECOND;
    write_window_note_write(&window, BATCH, true, now_ns);
    assert_false(write_window_is_busy(&window));
    assert_int_equal(write_window_patience_ns(&window, now_ns), 0);
}

static void a_steady_stream_waits_only_on_a_device_that_queues(void **state)
{
    struct write_window window = {0};

    (void)state;
    run_syncs(&window, 0, 4, 4);
    assert_true(write_window_is_busy(&window));
    assert_int_equal(write_window_patience_ns(&window, now_ns), 0);
    run_syncs(&window, 0, 4, 40);
    assert_true(write_window_patience_ns(&window, now_ns) > 0);
}

/* Returns whether its sync would wait for more. */
static bool write_alone(struct write_window *window, uint32_t size, uint64_t sync_ms, bool expect_busy)
{
    write_window_note_write(window, size, true, now_ns);
    const bool waits = write_window_patience_ns(window, now_ns) > 0;

    assert_int_equal(write_window_is_busy(window), expect_busy);
    now_ns += write_window_patience_ns(window, now_ns);
    write_window_note_start(window, now_ns);
    now_ns += sync_ms * NS_PER_MS;
    write_window_note_durable(window, now_ns);
    return waits;
}

static void small_and_lone_writes_stay_in_the_log(void **state)
{
    struct write_window window = {0};

    (void)state;
    for (int i = 0; i < 80; i++) {
        write_alone(&window, i < 40 ? 60000 : 28000, i < 60 ? 2 : 100, false);
    }
    run_syncs(&window, 5, 0, 4);
    write_alone(&window, 100, 1, false);
}

static void a_sync_waits_in_vain_only_once(void **state)
{
    struct write_window window = {0};

    (void)state;
    run_syncs(&window, 15, 0, 4);
    for (int i = 0; i < 20; i++) {
        assert_int_equal(write_alone(&window, 100000, 4, true), i == 0);
    }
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
        cmocka_unit_test(a_steady_stream_waits_only_on_a_device_that_queues),
        cmocka_unit_test(small_and_lone_writes_stay_in_the_log),
        cmocka_unit_test(a_sync_waits_in_vain_only_once),
        cmocka_unit_test(only_queueing_is_saturation),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
