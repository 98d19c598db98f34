/* The estimate of a disk, and the counters of a loop's writes. */
#include "common/env/disk_estimate.h"
#include "common/env/env.h"
#include "storage-node/log/wal/disk_load.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MB UINT64_C(1000000)

static uint64_t now_ns = 100 * NS_PER_SECOND;

/* Operations of one write follow each other without a pause, at `mb_per_s`. Two loops see each of them. */
static void run(struct disk_estimate *estimate, uint64_t seconds, enum disk_sample_kind kind, uint64_t took_ms,
                uint64_t mb_per_s)
{
    const struct disk_sample sample = {
        .kind = kind, .writes = 1, .bytes = mb_per_s * took_ms * 500, .took_ns = took_ms * NS_PER_MS};

    for (uint64_t ms = 0; ms < seconds * 1000; ms += took_ms) {
        now_ns += sample.took_ns;
        disk_estimate_note(estimate, sample, now_ns);
        disk_estimate_note(estimate, sample, now_ns - 1);
    }
}

static void only_writes_on_a_free_disk_raise_the_latency(void **state)
{
    struct disk_estimate estimate = {0};

    (void)state;
    disk_estimate_note(
        &estimate, (struct disk_sample){.kind = DISK_SAMPLE_DURABLE, .writes = 3, .took_ns = 6 * NS_PER_MS}, now_ns);
    assert_int_equal(estimate.latency_ns, 2 * NS_PER_MS);
    run(&estimate, 60, DISK_SAMPLE_DURABLE, 50, 100);
    run(&estimate, 1, DISK_SAMPLE_WAIT, 1, 100); /* the kernel had written these pages already */
    assert_int_equal(estimate.latency_ns, 2 * NS_PER_MS);
    run(&estimate, 1, DISK_SAMPLE_FREE, 1000, 0); /* one stall */
    assert_in_range(estimate.latency_ns, 2 * NS_PER_MS, 3 * NS_PER_MS);
    run(&estimate, 2, DISK_SAMPLE_FREE, 30, 0);
    assert_in_range(estimate.latency_ns, 29 * NS_PER_MS, 30 * NS_PER_MS);
    run(&estimate, 1, DISK_SAMPLE_DURABLE, 1, 0);
    assert_in_range(estimate.latency_ns, NS_PER_MS, NS_PER_MS + 1);
}

static void a_latency_that_varies_is_no_queue(void **state)
{
    struct disk_estimate estimate = {0};

    (void)state;
    for (uint64_t i = 0; i < 1000; i++) {
        const uint64_t took_ns = (15 + ((i + 1) * 12 % 31)) * NS_PER_MS;

        now_ns += took_ns;
        disk_estimate_note(&estimate, (struct disk_sample){.kind = DISK_SAMPLE_FREE, .writes = 1, .took_ns = took_ns},
                           now_ns);
        assert_in_range(estimate.latency_ns / NS_PER_MS, 18, 30);
    }
    assert_int_equal(estimate.saturation_percent, 0);
}

static void only_queueing_is_saturation(void **state)
{
    struct disk_estimate estimate = {0};

    (void)state;
    run(&estimate, 10, DISK_SAMPLE_FREE, 10, 1);
    assert_int_equal(estimate.saturation_percent, 0);
    run(&estimate, 10, DISK_SAMPLE_DURABLE, 10000, 1); /* the machine was paused */
    assert_in_range(estimate.saturation_percent, 0, 20);
    run(&estimate, 6, DISK_SAMPLE_DURABLE, 50, 1);
    assert_in_range(estimate.saturation_percent, DISK_SATURATED_PERCENT, 100);
    assert_true(now_ns < estimate.slow_until_ns);
    run(&estimate, 3, DISK_SAMPLE_FREE, 10, 1);
    assert_in_range(estimate.saturation_percent, 0, DISK_SATURATED_PERCENT - 1);
    assert_true(now_ns > estimate.slow_until_ns);
}

static void a_short_queue_on_a_quick_disk_is_no_saturation(void **state)
{
    struct disk_estimate estimate = {.latency_ns = NS_PER_MS / 10};

    (void)state;
    run(&estimate, 10, DISK_SAMPLE_DURABLE, 2, 400);
    assert_int_equal(estimate.saturation_percent, 0);
    assert_int_equal(estimate.slow_until_ns, 0);
}

static void the_rate_falls_only_under_a_backlog(void **state)
{
    struct disk_estimate estimate = {.latency_ns = NS_PER_MS};

    (void)state;
    run(&estimate, 3, DISK_SAMPLE_BACKLOG, 50, 500);
    assert_in_range(estimate.bytes_per_second, 490 * MB, 515 * MB);
    run(&estimate, 2, DISK_SAMPLE_FREE, 1, 1);
    const uint64_t rate = estimate.bytes_per_second;

    run(&estimate, 60, DISK_SAMPLE_FREE, 1, 1);
    assert_int_equal(estimate.bytes_per_second, rate);
    run(&estimate, 23, DISK_SAMPLE_BACKLOG, 50, 60); /* the disk has used up its burst credits */
    assert_in_range(estimate.bytes_per_second, 58 * MB, 63 * MB);
}

/* Each lap takes 1.5 s for 3 MB of a backlog of 6 MB. A light writer's syncs end in between, and some of them wait. */
static void long_laps_show_a_disk_that_has_lost_its_bandwidth(void **state)
{
    struct disk_estimate estimate = {.latency_ns = NS_PER_MS};
    const struct disk_sample lap = {
        .kind = DISK_SAMPLE_BACKLOG, .writes = 1, .bytes = 3 * MB, .took_ns = 1500 * NS_PER_MS, .backlog = 6 * MB};

    (void)state;
    for (int i = 1; i <= 300; i++) {
        now_ns += 100 * NS_PER_MS;
        disk_estimate_note(&estimate, (struct disk_sample){.writes = 1, .took_ns = 20 * NS_PER_MS}, now_ns);
        if (i % 15 == 0) {
            disk_estimate_note(&estimate, lap, now_ns);
        }
        if (i > 150) {
            assert_int_equal(disk_estimate_backlog_ns(&estimate, now_ns), 3 * NS_PER_SECOND);
            assert_in_range(estimate.saturation_percent, DISK_SATURATED_PERCENT, 100);
            assert_int_equal(estimate.bytes_per_second, 2 * MB);
        }
    }
    assert_int_equal(disk_estimate_backlog_ns(&estimate, now_ns + (4 * NS_PER_SECOND)), 0);
}

static void a_loop_reports_the_rates_of_the_last_seconds(void **state)
{
    struct disk_load load = {0};
    struct disk_bytes rates = {0};

    (void)state;
    for (int i = 0; i < 1000; i++) {
        now_ns += 10 * NS_PER_MS;
        disk_load_note_bytes(&load, (struct disk_bytes){10000, 20000}, now_ns);
    }
    disk_load_add_rates(&load, now_ns, &rates);
    assert_int_equal(rates.stored, MB);
    assert_int_equal(rates.written, 2 * MB);
    rates = (struct disk_bytes){0};
    now_ns += 10 * NS_PER_SECOND;
    disk_load_add_rates(&load, now_ns, &rates);
    disk_load_note_bytes(&load, (struct disk_bytes){1, 1}, now_ns);
    disk_load_add_rates(&load, now_ns, &rates);
    assert_int_equal(rates.stored, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_writes_on_a_free_disk_raise_the_latency),
        cmocka_unit_test(a_latency_that_varies_is_no_queue),
        cmocka_unit_test(only_queueing_is_saturation),
        cmocka_unit_test(a_short_queue_on_a_quick_disk_is_no_saturation),
        cmocka_unit_test(the_rate_falls_only_under_a_backlog),
        cmocka_unit_test(long_laps_show_a_disk_that_has_lost_its_bandwidth),
        cmocka_unit_test(a_loop_reports_the_rates_of_the_last_seconds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
