/* The state of a log directory, from the samples of a modelled disk. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "storage-node/cluster/directory_health.h"

#define QUICK_MS 1
#define NEVER_MS INT32_MAX
#define GIB (UINT64_C(1) << 30)

struct model {
    struct directory_health health;
    struct directory_activity activity;
    struct directory_activity step; /* added in each sample */
    uint64_t usable;
    int64_t pending_ms; /* the age of the probe in flight; -1: none */
    int probes;
};

/* Lets time pass while a probe takes `probe_ms`. Returns the worst state meanwhile. */
static enum directory_state run(struct model *disk, int seconds, int64_t probe_ms)
{
    enum directory_state worst = DIRECTORY_HEALTHY;

    for (int i = 0; i < seconds * 1000 / DIRECTORY_SAMPLE_MS; i++) {
        disk->activity.written += disk->step.written;
        disk->activity.syncs += disk->step.syncs;
        disk->activity.refusals += disk->step.refusals;
        if (directory_health_sample(&disk->health, disk->activity)) {
            disk->pending_ms = 0;
            disk->probes++;
        }
        if (disk->pending_ms >= 0 && disk->pending_ms + DIRECTORY_SAMPLE_MS > probe_ms) {
            directory_health_probed(&disk->health, (probe_ms > disk->pending_ms ? probe_ms : disk->pending_ms) * 1000,
                                    (struct disk_space){.total = 100 * GIB, .usable = disk->usable});
            disk->pending_ms = -1;
        } else if (disk->pending_ms >= 0) {
            disk->pending_ms += DIRECTORY_SAMPLE_MS;
        }
        worst = disk->health.state > worst ? disk->health.state : worst;
    }
    return worst;
}

static struct model started(uint64_t usable, int64_t probe_ms)
{
    struct model disk = {.step.written = 1000, .usable = usable, .pending_ms = -1};

    directory_health_init(&disk.health);
    (void)run(&disk, 3, probe_ms);
    return disk;
}

static int seconds_until(struct model *disk, enum directory_state state, int64_t probe_ms)
{
    int seconds = 0;

    for (; disk->health.state != state && seconds < 1000; seconds++) {
        (void)run(disk, 1, probe_ms);
    }
    return seconds;
}

static void a_start_proves_nothing(void **state UNUSED)
{
    assert_int_equal(started(GIB, QUICK_MS).health.state, DIRECTORY_HEALTHY);
    assert_int_equal(started(GIB, 2000).health.state, DIRECTORY_RECOVERING);
    assert_int_equal(started(GIB / 100, QUICK_MS).health.state, DIRECTORY_RECOVERING);
    assert_int_equal(started(0, QUICK_MS).health.state, DIRECTORY_FULL);
}

static void short_stalls_and_pauses_are_no_trouble(void **state UNUSED)
{
    struct model disk = started(GIB, QUICK_MS);

    for (int i = 0; i < 20; i++) {
        assert_int_equal(run(&disk, 4, NEVER_MS), DIRECTORY_HEALTHY);
        assert_int_equal(run(&disk, 10, QUICK_MS), DIRECTORY_HEALTHY);
    }
    (void)run(&disk, 1, NEVER_MS);
    directory_health_probed(&disk.health, INT64_C(600000000), (struct disk_space){0}); /* the process was stopped */
    disk.pending_ms = -1;
    assert_int_equal(run(&disk, 3, QUICK_MS), DIRECTORY_HEALTHY);
    assert_in_range(disk.health.latency_us, 0, DIRECTORY_SLOW_US);
}

static void a_disk_hangs_only_if_no_sync_completes(void **state UNUSED)
{
    struct model disk = started(GIB, QUICK_MS);

    disk.step.syncs = 1;
    assert_int_equal(run(&disk, 15, NEVER_MS), DIRECTORY_HEALTHY);
    disk.step.syncs = 0;
    assert_int_equal(seconds_until(&disk, DIRECTORY_HUNG, NEVER_MS), 6);
    assert_int_equal(run(&disk, 60, NEVER_MS), DIRECTORY_HUNG);
    assert_in_range(seconds_until(&disk, DIRECTORY_HEALTHY, QUICK_MS), 10, 13);
}

static void a_sync_that_never_ends_is_a_hang_although_probes_pass(void **state UNUSED)
{
    struct model disk = started(GIB, QUICK_MS);

    disk.step.syncs = 1; /* of another loop */
    for (disk.activity.awaited_ns = 1; disk.activity.awaited_ns < 5; disk.activity.awaited_ns++) {
        assert_int_equal(run(&disk, 9, QUICK_MS), DIRECTORY_HEALTHY);
    }
    assert_in_range(seconds_until(&disk, DIRECTORY_HUNG, QUICK_MS), 10, 11);
    assert_true(disk.health.latency_us >= 10000000); /* the controller compares that with other disks */
    disk.activity.awaited_ns = 0;
    assert_in_range(seconds_until(&disk, DIRECTORY_HEALTHY, QUICK_MS), 10, 13);
}

static void a_disk_whose_every_sync_hangs_stays_hung(void **state UNUSED)
{
    struct model disk = started(GIB, QUICK_MS);

    assert_int_equal(run(&disk, 8, 6200), DIRECTORY_HUNG);
    for (int i = 0; i < 30; i++) {
        assert_int_equal(run(&disk, 1, 6200), DIRECTORY_HUNG);
    }
}

static void a_disk_is_slow_if_it_stays_so(void **state UNUSED)
{
    struct model disk = started(GIB, QUICK_MS);

    assert_int_equal(run(&disk, 100, 200), DIRECTORY_HEALTHY);
    assert_in_range(seconds_until(&disk, DIRECTORY_SLOW, 2000), 20, 22);
    assert_in_range(disk.health.latency_us, 1900000, 2000000);
    assert_in_range(seconds_until(&disk, DIRECTORY_HEALTHY, QUICK_MS), 10, 20);
}

/* The scheduler keeps the device's queue short, so probes stay quick on a disk that has lost its bandwidth. */
static void a_disk_that_needs_long_for_its_backlog_is_slow(void **state UNUSED)
{
    struct model disk = started(GIB, QUICK_MS);

    disk.activity.backlog_ns = UINT64_C(200000000);
    assert_int_equal(run(&disk, 60, 40), DIRECTORY_HEALTHY);
    disk.activity.backlog_ns = UINT64_C(1000000000);
    assert_int_equal(run(&disk, 25, QUICK_MS), DIRECTORY_SLOW);
    assert_true(disk.health.latency_us >= DIRECTORY_SLOW_US);
    disk.activity.backlog_ns = 0;
    (void)run(&disk, 30, QUICK_MS);
    assert_int_equal(disk.health.state, DIRECTORY_HEALTHY);
}

static void a_disk_that_keeps_stalling_is_slow(void **state UNUSED)
{
    struct model disk = started(GIB, QUICK_MS);

    for (int stalls = 1; run(&disk, 5, NEVER_MS) != DIRECTORY_SLOW; stalls++) {
        assert_in_range(stalls, 1, 10);
        (void)run(&disk, 3, QUICK_MS);
    }
}

static void a_full_disk_recovers_only_with_room(void **state UNUSED)
{
    struct model disk = started(GIB, QUICK_MS);

    disk.usable = GIB / 100;
    assert_int_equal(run(&disk, 60, QUICK_MS), DIRECTORY_HEALTHY);
    disk.step.refusals = 1;
    assert_int_equal(run(&disk, 1, QUICK_MS), DIRECTORY_FULL);
    disk.step.refusals = 0;
    (void)run(&disk, 60, QUICK_MS);
    assert_int_equal(disk.health.state, DIRECTORY_RECOVERING);
    disk.usable = GIB;
    assert_in_range(seconds_until(&disk, DIRECTORY_HEALTHY, QUICK_MS), 10, 13);
}

static void each_relapse_lengthens_the_hold(void **state UNUSED)
{
    static const int HOLDS[] = {10, 30, 90, 270, 270};
    struct model disk = started(GIB, QUICK_MS);

    for (size_t i = 0; i < ARRAY_COUNT(HOLDS); i++) {
        assert_in_range(seconds_until(&disk, DIRECTORY_HUNG, NEVER_MS), 6, 8);
        assert_in_range(seconds_until(&disk, DIRECTORY_HEALTHY, QUICK_MS), HOLDS[i], HOLDS[i] + 3);
    }
    (void)run(&disk, 600, QUICK_MS);
    assert_int_equal(run(&disk, 10, NEVER_MS), DIRECTORY_HUNG);
    assert_in_range(seconds_until(&disk, DIRECTORY_HEALTHY, QUICK_MS), 10, 13);
}

static void an_idle_disk_is_probed_less_often(void **state UNUSED)
{
    struct model disk = started(GIB, QUICK_MS);

    disk.step.written = 0;
    disk.probes = 0;
    (void)run(&disk, 90, QUICK_MS);
    assert_in_range(disk.probes, 30, 33);
    assert_in_range(seconds_until(&disk, DIRECTORY_HUNG, NEVER_MS), 6, 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_start_proves_nothing),
        cmocka_unit_test(short_stalls_and_pauses_are_no_trouble),
        cmocka_unit_test(a_disk_hangs_only_if_no_sync_completes),
        cmocka_unit_test(a_sync_that_never_ends_is_a_hang_although_probes_pass),
        cmocka_unit_test(a_disk_whose_every_sync_hangs_stays_hung),
        cmocka_unit_test(a_disk_is_slow_if_it_stays_so),
        cmocka_unit_test(a_disk_that_needs_long_for_its_backlog_is_slow),
        cmocka_unit_test(a_disk_that_keeps_stalling_is_slow),
        cmocka_unit_test(a_full_disk_recovers_only_with_room),
        cmocka_unit_test(each_relapse_lengthens_the_hold),
        cmocka_unit_test(an_idle_disk_is_probed_less_often),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
