/* When a checkpoint of the write-ahead log begins, and when it syncs the whole file system. */
#include "common/base/threshold.h"
#include "tests/unit/log/wal/wal_steps.h"

#include <string.h>

/* Five partitions have entries, and a checkpoint has synced one segment. *step is its next job, which is held back. */
static struct wal_world *start_with_slow_checkpoint(struct list **step)
{
    struct wal_world *node = start(5, 1 << 20, 1 << 20);

    append_rounds(node, 2);
    node->world->faults.syncs = 0;
    wal_world_wait(node, CHECKPOINT_MS);
    while (node->world->faults.syncs == 0 || !list_empty(&node->worked)) {
        wal_world_step(node, 0);
    }
    assert_int_equal(node->counts.checkpoints, 1);
    assert_int_equal(node->world->faults.syncs, 1);
    *step = list_take_first(&node->world->jobs);
    return node;
}

/* Whether the checkpoint ends with a sync of the file system, which reports the error of another file. */
static bool checkpoint_syncs_file_system(struct wal_world *node, struct list *step)
{
    node->world->memory.losses++;
    list_append(&node->world->jobs, step);
    wal_world_work(node);
    return node->foreign_errors > 0;
}

static void a_checkpoint_syncs_one_segment_at_a_time(void **state)
{
    struct list *step;
    struct wal_world *node = start_with_slow_checkpoint(&step);

    (void)state;
    assert_false(checkpoint_syncs_file_system(node, step));
    assert_int_equal(node->world->faults.syncs, 5 + 1); /* the last is of the log's new header */
    cut_power(node);
    assert_int_equal(node->replayed.bytes, 0);
    finish(node);
}

static void an_unfinished_checkpoint_keeps_the_frames(void **state)
{
    struct list *step;
    struct wal_world *node = start_with_slow_checkpoint(&step);

    (void)state;
    append_rounds(node, 3);
    list_append(&node->world->jobs, step);
    finish(node);
}

static void a_late_checkpoint_syncs_the_file_system(void **state)
{
    struct list *step;
    struct wal_world *node = start_with_slow_checkpoint(&step);

    (void)state;
    pass_time(node, CHECKPOINT_MS / 2);
    assert_true(checkpoint_syncs_file_system(node, step));
    cut_power(node);
    assert_int_equal(node->replayed.bytes, 0);
    finish(node);
}

/* A sync of the file system would flush all that waits for its turn at the device. */
static void a_deletion_waits_briefly_for_a_slow_checkpoint(void **state)
{
    (void)state;
    for (int waited_ms = 1000; waited_ms <= 2000; waited_ms += 1000) {
        struct list *step;
        struct wal_world *node = start_with_slow_checkpoint(&step);

        append_rounds(node, 1);
        wal_recreate(node, &node->partitions[0]);
        wal_world_work(node);
        pass_time(node, waited_ms);
        assert_int_equal(checkpoint_syncs_file_system(node, step), waited_ms == 2000);
        assert_int_equal(node->counts.checkpoints, 2);
        finish(node);
    }
}

static void a_full_file_does_not_wait_for_a_slow_checkpoint(void **state)
{
    struct list *step;
    struct wal_world *node = start_with_slow_checkpoint(&step);

    (void)state;
    for (int i = 0; i < 8; i++) {
        append_to_all(node, 30000);
    }
    assert_true(checkpoint_syncs_file_system(node, step));
    assert_int_equal(node->counts.checkpoints, 2);
    finish(node);
}

static void a_shutdown_completes_a_slow_checkpoint(void **state)
{
    struct list *step;
    struct wal_world *node = start_with_slow_checkpoint(&step);

    (void)state;
    list_append(&node->world->jobs, step);
    wal_world_stop(node);
    assert_true(node->clean);
    assert_int_equal(wal_files(node), 0);
    finish(node);
}

static void a_growing_file_is_retired_early(void **state)
{
    struct wal_world *node = start(1, 16 << 20, 64 << 20);

    (void)state;
    for (int i = 0; i < 100; i++) {
        append_to_all(node, 30000);
    }
    assert_int_equal(node->counts.checkpoints, 0);
    pass_time(node, CHECKPOINT_MS / 6);
    assert_int_equal(node->counts.checkpoints, 0);
    for (int i = 0; i < 40; i++) {
        append_to_all(node, 30000);
    }
    assert_int_equal(node->counts.checkpoints, 1);
    finish(node);
}

static int64_t segment_bytes_min;

static int64_t small_replay(const char *name, int64_t usual, int64_t least, int64_t most)
{
    (void)least;
    (void)most;
    if (strcmp(name, "wal.replay_pending_bytes") == 0) {
        return 16000;
    }
    return strcmp(name, "wal.replay_segment_bytes") == 0 ? segment_bytes_min : usual;
}

/* Returns the writes of a start that replays 40 partitions, whose entries are twelve times what it can gather. */
static uint64_t writes_of_replay(int64_t bytes_min)
{
    struct wal_world *node = start(40, 1 << 20, 1 << 20);

    append_rounds(node, 24);
    segment_bytes_min = bytes_min;
    threshold_source = small_replay;
    node->world->faults.writes = 0;
    cut_power(node); /* checks every record */
    threshold_source = NULL;
    const uint64_t writes = node->world->faults.writes;

    assert_true(node->replayed.bytes > UINT64_C(40) * 24 * SMALL && !node->replayed.damaged);
    finish(node);
    return writes;
}

static void a_replay_of_many_segments_writes_each_only_once(void **state)
{
    (void)state;
    assert_true(writes_of_replay(8000) + (UINT64_C(40) * 10) < writes_of_replay(1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_checkpoint_syncs_one_segment_at_a_time),
        cmocka_unit_test(an_unfinished_checkpoint_keeps_the_frames),
        cmocka_unit_test(a_late_checkpoint_syncs_the_file_system),
        cmocka_unit_test(a_deletion_waits_briefly_for_a_slow_checkpoint),
        cmocka_unit_test(a_full_file_does_not_wait_for_a_slow_checkpoint),
        cmocka_unit_test(a_shutdown_completes_a_slow_checkpoint),
        cmocka_unit_test(a_growing_file_is_retired_early),
        cmocka_unit_test(a_replay_of_many_segments_writes_each_only_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
