/* Large syncs, whose bytes take turns at the device. Every wal_world_start checks the acknowledged records. */
#include "tests/unit/log/wal_world.h"

#include "common/env/disk_queue.h"

#define SMALL 100
#define LARGE 700000
#define SLICE (128 << 10)
#define SEGMENT_BYTES (1 << 20)

/* Each partition has its permit. Writes take time, so that no slice looks clean. */
static struct wal_world *start(size_t count)
{
    struct wal_world *node = wal_world_create(count, SEGMENT_BYTES);

    env_add_disk_queue(&node->world->env, WAL_LOG_DRIVE, &node->world->env);
    assert_true(wal_world_start(node));
    for (size_t i = 0; i < count; i++) {
        wal_append(node, &node->partitions[i], SMALL);
    }
    wal_world_work(node);
    node->world->faults.write_ns = NS_PER_MS;
    return node;
}

static void finish(struct wal_world *node)
{
    wal_world_crash(node, MEMORY_CRASH_LOSES);
    node->world->faults.fail_at = 0;
    assert_true(wal_world_start(node));
    wal_world_destroy(node);
}

static bool is_acknowledged(const struct wal_partition *partition)
{
    return partition->acked == partition->end;
}

/* The number of steps until the partition's records are acknowledged. */
static unsigned steps_until_acknowledged(struct wal_world *node, const struct wal_partition *partition)
{
    unsigned steps = 0;

    for (; !is_acknowledged(partition); steps++) {
        assert_in_range(steps, 0, 10000);
        wal_world_step(node, 0);
    }
    return steps;
}

static void a_light_writer_passes_large_syncs(void **state)
{
    struct wal_world *node = start(9);

    (void)state;
    for (size_t i = 1; i < node->count; i++) {
        wal_append(node, &node->partitions[i], LARGE);
    }
    wal_append(node, &node->partitions[0], SMALL);
    (void)steps_until_acknowledged(node, &node->partitions[0]);
    assert_in_range(node->world->faults.written_back, 1, 2 * SLICE);
    for (size_t i = 1; i < node->count; i++) {
        assert_false(is_acknowledged(&node->partitions[i]));
    }
    wal_world_work(node);
    for (size_t i = 1; i < node->count; i++) {
        assert_true(is_acknowledged(&node->partitions[i]));
    }
    assert_in_range(node->world->faults.written_back, 8 * (LARGE - (2 * SLICE)), 8 * (LARGE + 1000));
    finish(node);
}

static void commits_do_not_wait_for_replicas_that_are_behind(void **state)
{
    struct wal_world *node = start(20);

    (void)state;
    for (size_t i = node->count; i-- > 0;) {
        partition_log_set_behind(node->partitions[i].log, true);
        wal_append(node, &node->partitions[i], LARGE);
    }
    partition_log_set_behind(node->partitions[0].log, false); /* while it waits for its turn */
    (void)steps_until_acknowledged(node, &node->partitions[0]);
    assert_in_range(node->world->faults.written_back, LARGE / 2, 3 * LARGE);
    finish(node);
}

static void a_sync_of_one_batch_keeps_its_turn(void **state)
{
    struct wal_world *node = start(10);

    (void)state;
    for (size_t i = 0; i < node->count; i++) {
        wal_append(node, &node->partitions[i], LARGE);
    }
    (void)steps_until_acknowledged(node, &node->partitions[0]);
    assert_in_range(node->world->faults.written_back, LARGE / 2, 4 * LARGE);
    finish(node);
}

/* On a slow disk, most of a producer's window arrives during the second lap. */
static void a_late_burst_takes_turns_too(void **state)
{
    struct wal_world *node = start(1);
    struct wal_partition *partition = &node->partitions[0];

    (void)state;
    partition->config.segment_bytes = 1 << 30;
    partition_log_configure(partition->log, &partition->config);
    for (int lap = 0; lap < 3; lap++) {
        const uint64_t before = node->world->faults.written_back;

        wal_append(node, partition, LARGE);
        wal_world_wait(node, 2000);
        while (node->world->faults.written_back < before + (LARGE / 2)) {
            assert_int_equal(partition->acked, 1);
            wal_world_step(node, 0);
        }
    }
    (void)steps_until_acknowledged(node, partition);
    assert_in_range(node->world->faults.written_back, (3 * LARGE) - SLICE, (3 * LARGE) + 1000);
    finish(node);
}

static void a_writer_that_never_pauses_is_acknowledged(void **state)
{
    struct wal_world *node = start(1);
    struct wal_partition *partition = &node->partitions[0];

    (void)state;
    partition->config.segment_bytes = 1 << 30;
    partition_log_configure(partition->log, &partition->config);
    while (partition->acked == 1) {
        assert_in_range(partition->end, 1, 200);
        wal_append(node, partition, 2 * SLICE);
        wal_world_step(node, 0);
        wal_world_step(node, 0);
        wal_world_wait(node, 200);
    }
    finish(node);
}

static void a_failed_slice_takes_the_log_offline(void **state)
{
    struct wal_world *node = start(1);
    struct wal_partition *partition = &node->partitions[0];

    (void)state;
    wal_append(node, partition, LARGE);
    node->world->faults.fail_at = node->world->faults.calls + 1;
    wal_world_work(node);
    assert_in_range(node->world->faults.written_back, 1, SLICE);
    assert_int_equal(partition_log_failure(partition->log), STATUS_IO);
    assert_int_equal(partition->acked, 1);
    finish(node);
}

/* The second large record of each partition rolls its segment. */
static void a_power_cut_at_any_step_loses_nothing(void **state)
{
    bool complete = false;

    (void)state;
    for (uint64_t steps = 0; !complete; steps++) {
        struct wal_world *node = start(2);

        for (size_t i = 0; i < 3 * node->count; i++) {
            wal_append(node, &node->partitions[i % node->count], i / node->count == 1 ? SMALL : LARGE);
        }
        for (uint64_t i = 0; i < steps; i++) {
            wal_world_step(node, steps + i);
        }
        complete = node->partitions[0].acked > 1 && node->partitions[1].acked > 1;
        assert_in_range(steps, 0, 200);
        finish(node);
    }
}

static void a_sliced_write_equals_a_whole_one(void **state)
{
    struct wal_world *node = start(1);
    const struct bytes parts[] = {
        {(const uint8_t *)"abcde", 5}, {(const uint8_t *)"", 0}, {(const uint8_t *)"fghijkl", 7}};
    struct file *file;

    (void)state;
    assert_int_equal(disk_open(&node->world->faults.disk, "/data/file", FILE_WRITE | FILE_CREATE, &file), STATUS_OK);
    node->world->faults.writes = 0;
    assert_int_equal(file_write_sliced(file, 3, parts, ARRAY_COUNT(parts), 4), STATUS_OK);
    assert_int_equal(node->world->faults.writes, 4);
    const struct buffer *contents = memory_disk_contents(&node->world->memory, "/data/file");

    assert_int_equal(contents->size, 15);
    assert_memory_equal(contents->data, "\0\0\0abcdefghijkl", 15);
    file_unref(file);
    finish(node);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_light_writer_passes_large_syncs),
        cmocka_unit_test(commits_do_not_wait_for_replicas_that_are_behind),
        cmocka_unit_test(a_sync_of_one_batch_keeps_its_turn),
        cmocka_unit_test(a_late_burst_takes_turns_too),
        cmocka_unit_test(a_writer_that_never_pauses_is_acknowledged),
        cmocka_unit_test(a_failed_slice_takes_the_log_offline),
        cmocka_unit_test(a_power_cut_at_any_step_loses_nothing),
        cmocka_unit_test(a_sliced_write_equals_a_whole_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
