/* Three loops that share a write-ahead log, with one partition each. Every wal_world_start checks that all acknowledged
 * records are there. test_wal_sweeps.c has the crash points. */
#include "tests/unit/log/wal_world.h"

#define LOOPS 3
#define RECORDS 11
#define SMALL 100
#define CHECKPOINT_MS 30001
#define LAST_SEGMENT "/data/events-2/00000000000000000000.log"
/* Choices of wal_world_step. */
#define FIRST_MESSAGE 0
#define LAST_MESSAGE 3
#define JOB_DONE 8
#define JOB_WORK 12

static void append(struct wal_world *node, size_t loop)
{
    wal_append(node, &node->partitions[loop], SMALL);
    env_run_hooks(&node->world->env);
}

static void append_rounds(struct wal_world *node, int rounds, size_t value_size)
{
    for (int round = 0; round < rounds; round++) {
        for (size_t i = 0; i < node->count; i++) {
            wal_append(node, &node->partitions[i], value_size);
        }
        wal_world_work(node);
        for (size_t i = 0; i < node->count; i++) {
            assert_int_equal(node->partitions[i].acked, node->partitions[i].end);
        }
    }
}

/* All but the first of each partition's RECORDS are only in the write-ahead log. The next frames overwrite zeros. */
static struct wal_world *start(void)
{
    struct wal_world *node = wal_world_create(LOOPS, 1 << 20);

    node->loops = LOOPS;
    assert_true(wal_world_start(node));
    append_rounds(node, RECORDS, SMALL);
    assert_int_equal(node->counts.syncs, RECORDS - 1);
    node->counts.syncs = 0;
    return node;
}

/* Cuts the power, and returns the bytes that a start with one loop replays. */
static uint64_t finish(struct wal_world *node)
{
    wal_world_crash(node, MEMORY_CRASH_LOSES);
    node->world->faults.fail_at = 0;
    node->loops = 1;
    assert_true(wal_world_start(node));
    assert_false(node->replayed.damaged);
    const uint64_t bytes = node->replayed.bytes;

    wal_world_destroy(node);
    return bytes;
}

/* Delivers no message. */
static void complete_frame(struct wal_world *node, enum status status)
{
    node->world->faults.fail_at = status != STATUS_OK ? node->world->faults.calls + 1 : 0;
    node->world->faults.fail_with = status;
    wal_world_step(node, JOB_WORK);
    wal_world_step(node, JOB_DONE);
}

static void wait_for_checkpoint(struct wal_world *node)
{
    for (int i = 0; i < LOOPS; i++) {
        wal_world_wait(node, i == 0 ? CHECKPOINT_MS : 50);
        wal_world_work(node);
    }
}

static size_t wal_files(struct wal_world *node)
{
    return wal_world_files(node, "/data", WAL_FILE_PREFIX, NULL);
}

static void a_lone_entry_needs_no_other_loop(void **state)
{
    struct wal_world *node = start();

    (void)state;
    for (size_t loop = 0; loop < LOOPS; loop++) {
        append(node, loop);
        complete_frame(node, STATUS_OK);
        assert_int_equal(node->partitions[loop].acked, RECORDS + 1);
        assert_true(list_empty(&node->world->messages));
    }
    assert_int_equal(wal_files(node), 1);
    assert_true(finish(node) > 0);
}

static void all_that_arrives_during_a_sync_shares_the_next(void **state)
{
    struct wal_world *node = start();

    (void)state;
    for (size_t turn = 0; turn < (size_t)5 * LOOPS; turn++) {
        append(node, turn % LOOPS);
    }
    wal_world_work(node);
    assert_int_equal(node->counts.syncs, 2);
    for (size_t loop = 0; loop < LOOPS; loop++) {
        assert_int_equal(node->partitions[loop].acked, RECORDS + 5);
    }
    finish(node);
}

static int64_t small_frames(const char *name, int64_t usual, int64_t least, int64_t most)
{
    (void)least;
    (void)most;
    return strcmp(name, "wal.frame_bytes") == 0 ? 3000 : usual;
}

static void what_does_not_fit_into_a_frame_goes_into_the_next(void **state)
{
    struct wal_world *node = start();

    (void)state;
    threshold_source = small_frames;
    append_rounds(node, 1, 2000);
    threshold_source = NULL;
    assert_int_equal(node->counts.syncs, 2);
    finish(node);
}

static void a_success_does_not_overtake_a_failure(void **state)
{
    struct wal_world *node = start();

    (void)state;
    wal_append(node, &node->partitions[1], SMALL);
    append(node, 2);
    complete_frame(node, STATUS_NO_SPACE); /* on loop 1, whose message to loop 2 is delayed */
    wal_world_wait(node, CHECKPOINT_MS);   /* ends the pause */
    append(node, 2);
    wal_world_step(node, JOB_WORK + LAST_MESSAGE);
    wal_world_step(node, JOB_DONE);
    assert_int_equal(node->counts.syncs, 1);
    wal_world_step(node, LAST_MESSAGE);
    assert_int_equal(node->partitions[2].acked, RECORDS);
    wal_world_work(node);
    assert_int_equal(node->partitions[2].acked, RECORDS + 2);
    finish(node);
}

static void one_checkpoint_covers_all_loops(void **state)
{
    struct wal_world *node = start();

    (void)state;
    wait_for_checkpoint(node);
    assert_int_equal(node->counts.checkpoints, 1);
    assert_int_equal(finish(node), 0);
}

static void an_idle_first_loop_retires_the_files_of_the_others(void **state)
{
    struct wal_world *node = start();

    (void)state;
    for (int round = 0; round < 2; round++) {
        append(node, 2);
        wal_world_work(node);
        assert_int_equal(wal_files(node), 1);
        for (int i = 0; i < 4; i++) {
            wait_for_checkpoint(node);
        }
        assert_int_equal(wal_files(node), 0);
        assert_int_equal(node->world->faults.open_files, WAL_DIRECTORIES);
    }
    finish(node);
}

static void a_failure_keeps_the_pins_that_a_checkpoint_has_yet_to_collect(void **state)
{
    struct wal_world *node = start();

    (void)state;
    wal_world_wait(node, CHECKPOINT_MS);
    env_run_hooks(&node->world->env);
    append(node, 2);
    complete_frame(node, STATUS_IO);
    wait_for_checkpoint(node);
    assert_int_equal(node->failures, 1);
    finish(node);
}

static void a_lost_write_of_another_loop_keeps_the_files(void **state)
{
    (void)state;
    for (int by_checkpoint = 0; by_checkpoint < 2; by_checkpoint++) {
        struct wal_world *node = start();

        memory_disk_fail_writeback(&node->world->memory, LAST_SEGMENT);
        if (by_checkpoint != 0) {
            wait_for_checkpoint(node);
            assert_int_equal(node->failures, 1);
        }
        wal_world_stop(node);
        assert_false(node->clean);
        assert_true(finish(node) > 0);
    }
}

static void a_stopped_loop_waits_for_the_others_at_any_step_of_a_checkpoint(void **state)
{
    (void)state;
    for (int steps = 0; steps < 24; steps++) {
        struct wal_world *node = start();

        append(node, 1);
        wal_world_wait(node, CHECKPOINT_MS);
        for (int i = 0; i < steps; i++) {
            wal_world_wait(node, 20);
            wal_world_step(node, FIRST_MESSAGE);
        }
        shared_wal_stop(node->wals[0]);
        append_rounds(node, 2, SMALL);
        assert_false(shared_wal_idle(node->wals[0]));
        wal_world_stop(node);
        assert_true(node->clean);
        assert_int_equal(wal_files(node), 0);
        finish(node);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lone_entry_needs_no_other_loop),
        cmocka_unit_test(all_that_arrives_during_a_sync_shares_the_next),
        cmocka_unit_test(what_does_not_fit_into_a_frame_goes_into_the_next),
        cmocka_unit_test(a_success_does_not_overtake_a_failure),
        cmocka_unit_test(one_checkpoint_covers_all_loops),
        cmocka_unit_test(an_idle_first_loop_retires_the_files_of_the_others),
        cmocka_unit_test(a_failure_keeps_the_pins_that_a_checkpoint_has_yet_to_collect),
        cmocka_unit_test(a_lost_write_of_another_loop_keeps_the_files),
        cmocka_unit_test(a_stopped_loop_waits_for_the_others_at_any_step_of_a_checkpoint),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
