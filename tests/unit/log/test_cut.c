/* Followers' logs that are cut where their leader's is another one: on a worker, and safe from what the checkpoints on
 * the disk say of the records that were there before. */
#include "storage-node/log/log_state.h"
#include "tests/unit/log/world.h"

#include <stdio.h>

#define MARK "/data/events-3/.millrace_cut"

static bool is_marked(struct world *world)
{
    return memory_disk_contents(&world->memory, MARK) != NULL;
}

/* Forty records in many segments, durable and checkpointed; then from ten on others. */
static void cut_below_the_recovery_point(struct world *world)
{
    world->config = world_config(400);
    world_open(world, false);
    world_fill(world, 40, 50);
    assert_true(world_sync(world));
    world->recovery_point = partition_log_checkpoint(world->log, 1, 0);
    assert_int_equal(world->recovery_point, 40);
    assert_int_equal(partition_log_truncate(world->log, 10), STATUS_OK);
    world_forget_from(world, 10);
    world_fill(world, 30, 50);
}

/* Damages a batch below the checkpointed recovery point of 40, and expects the next recovery to find it. */
static void expect_damage_to_be_found(struct world *world)
{
    struct buffer *segment = NULL;
    char name[64];
    int64_t offset = 12;

    assert_true(is_marked(world));
    world_close(world);
    for (; segment == NULL; offset++) {
        snprintf(name, sizeof(name), "%020d.log", (int)offset);
        segment = memory_disk_contents(&world->memory, world_path(name));
    }
    segment->data[segment->size - 1] ^= 1; /* a page that was never written out */
    world_open(world, false);
    assert_true(partition_log_cut_bytes(world->log) > 0);
    assert_true(partition_log_end_offset(world->log) < 40);
    assert_true(partition_log_end_offset(world->log) >= offset - 1);
    assert_true(is_marked(world));
}

static void what_takes_the_place_of_checkpointed_records_is_looked_at(void **state)
{
    cut_below_the_recovery_point(*state);
    expect_damage_to_be_found(*state);
}

static void a_returned_replica_ignores_the_recovery_point_of_the_deleted_one(void **state)
{
    struct world *world = *state;

    world->config = world_config(400);
    world->successor = true;
    world_open(world, false);
    world_fill(world, 40, 50);
    world->recovery_point = 40;
    expect_damage_to_be_found(world);
}

static void a_checkpoint_that_was_begun_since_makes_it_good(void **state)
{
    struct world *world = *state;

    cut_below_the_recovery_point(world);
    assert_true(world_sync(world));
    (void)partition_log_checkpoint(world->log, 2, 1);
    assert_true(is_marked(world));
    (void)partition_log_checkpoint(world->log, 3, 1); /* the second could not be written */
    assert_true(is_marked(world));
    (void)partition_log_checkpoint(world->log, 4, 3);
    assert_false(is_marked(world));
    world_check_contents(world);
}

static void above_the_recovery_point_no_mark_is_left(void **state)
{
    struct world *world = *state;

    world_open(world, false);
    world_fill(world, 10, 50);
    assert_true(world_sync(world));
    (void)partition_log_checkpoint(world->log, 1, 0);
    world_fill(world, 10, 50);
    assert_int_equal(partition_log_truncate(world->log, 15), STATUS_OK);
    assert_false(is_marked(world));
}

static void a_worker_cuts_what_its_loop_has_let_go_of(void **state)
{
    struct world *world = *state;

    world_open(world, false);
    world_fill(world, 10, 50);
    assert_true(world_sync(world));
    for (int restart = 0; restart < 2; restart++) {
        partition_log_detach(world->log);
        assert_int_equal(partition_log_cut(world->log, restart > 0 ? 100 : 5, restart > 0, world->wall_ms), STATUS_OK);
        partition_log_attach(world->log, &world->env, world->cache, NULL, NULL);
        world_forget_from(world, restart > 0 ? 0 : 5);
        assert_int_equal(partition_log_end_offset(world->log), restart > 0 ? 100 : 5);
        assert_int_equal(partition_log_start_offset(world->log), restart > 0 ? 100 : 0);
        world_fill(world, 5, 50);
        assert_true(world_sync(world));
        world_check_contents(world);
    }
}

static void an_epoch_without_records_is_forgotten(void **state)
{
    struct world *world = *state;

    world_open(world, false);
    world->leader_epoch = 3;
    world_fill(world, 2, 50);
    partition_log_start_epoch(world->log, 7);
    assert_int_equal(partition_log_latest_epoch(world->log), 7);
    partition_log_drop_empty_epoch(world->log);
    assert_int_equal(partition_log_latest_epoch(world->log), 3);
    partition_log_drop_empty_epoch(world->log);
    assert_int_equal(partition_log_latest_epoch(world->log), 3);
}

/* Ten batches are handed to a reader, then those from `offset` on are replaced with longer ones. Returns how many bytes
 * of the slice are still there, after checking that they are the original ones; `*size` is the size of the slice. */
static size_t truncate_under_a_slice(struct world *world, bool consumer, int64_t offset, size_t *size)
{
    struct log_slice slice;
    uint8_t before[4096];
    uint8_t after[4096];
    size_t got;

    world_open(world, false);
    world_fill(world, 10, 50);
    assert_int_equal(consumer ? partition_log_read(world->log, 0, 10, sizeof(before), true, &slice)
                              : partition_log_lend(world->log, 0, 10, sizeof(before), &slice),
                     STATUS_OK);
    assert_int_equal(slice.next_offset, 10);
    assert_int_equal(file_read(slice.file, slice.position, before, slice.size, size), STATUS_OK);
    assert_int_equal(partition_log_truncate(world->log, offset), STATUS_OK);
    world_forget_from(world, offset);
    world_fill(world, 10, 70);
    assert_int_equal(file_read(slice.file, slice.position, after, slice.size, &got), STATUS_OK);
    file_unref(slice.file);
    assert_memory_equal(before, after, got);
    world_check_contents(world);
    assert_true(world_sync(world));
    world_crash(world, MEMORY_CRASH_LOSES);
    world_open(world, false);
    assert_int_equal(partition_log_end_offset(world->log), offset + 10);
    world_check_contents(world);
    return got;
}

static void a_consumers_slice_survives_truncation_unchanged(void **state)
{
    size_t size;
    const size_t left = truncate_under_a_slice(*state, true, 4, &size);

    assert_int_equal(left, size);
    assert_int_equal(world_count_files(*state, ".log"), 1);
}

static void a_followers_slice_ends_at_the_truncation(void **state)
{
    size_t size;
    const size_t left = truncate_under_a_slice(*state, false, 4, &size);

    assert_int_equal(left, size / 10 * 4);
}

static void a_followers_slice_of_an_emptied_segment_is_not_refilled(void **state)
{
    size_t size;
    const size_t left = truncate_under_a_slice(*state, false, 0, &size);

    assert_int_equal(left, size);
}

/* The operation that fails moves through the whole truncation, including the copy for the consumer. */
static void a_power_cut_during_the_copy_keeps_the_records_before_the_truncation(void **state)
{
    enum status status = STATUS_IO;

    (void)state;
    for (uint64_t at = 1; status != STATUS_OK; at++) {
        struct log_slice slice;
        struct world *world;
        void *own;

        assert_int_equal(world_setup(&own), 0);
        world = own;
        world_open(world, false);
        world_fill(world, 10, 50);
        assert_true(world_sync(world));
        assert_int_equal(partition_log_read(world->log, 0, 10, 4096, true, &slice), STATUS_OK);
        file_unref(slice.file);
        world->memory.fail_at = world->memory.operations + at;
        status = partition_log_truncate(world->log, 4);
        world_crash(world, MEMORY_CRASH_TEARS);
        world_open(world, false);
        assert_in_range(partition_log_end_offset(world->log), 4, status == STATUS_OK ? 4 : 10);
        world_forget_from(world, partition_log_end_offset(world->log));
        world_check_contents(world);
        assert_int_equal(world_count_files(world, ".tmp"), 0);
        world_teardown(&own);
    }
}

/* The checkpoints know nothing of the deletion. A follower that doubted its head could discard committed records. */
static void deleted_segments_are_not_taken_for_a_lost_head(void **state)
{
    struct world *world = *state;

    world->config = world_config(400);
    world->config.durability = DURABILITY_FSYNC;
    world_open(world, false);
    world_fill(world, 20, 50);
    assert_true(world_sync(world));
    assert_int_equal(partition_log_delete_before(world->log, 12, 20), STATUS_OK);
    world_work(world);
    /* The first recovery finds the files of the deleted segments and removes them; the second has a recovery point. */
    for (int64_t recovery_point = 0; recovery_point < 2; recovery_point++) {
        world_close(world);
        world->log_start = 0;
        world->recovery_point = recovery_point;
        world_open(world, false);
        assert_true(partition_log_start_offset(world->log) > 1);
        assert_false(partition_log_head_is_doubtful(world->log));
    }
}

static void assert_owner_survives_a_power_failure(struct world *world)
{
    world_crash(world, MEMORY_CRASH_LOSES);
    const struct buffer *metadata = memory_disk_contents(&world->memory, world_path("partition.metadata"));

    assert_non_null(metadata);
    assert_true(metadata->size > 0);
}

/* The next start would acknowledge records without syncing the directory's owner. */
static void a_clean_stop_syncs_a_directory_without_records(void **state)
{
    struct world *world = *state;

    world_open(world, false);
    assert_int_equal(log_make(world->log), STATUS_OK);
    world_stop(world);
    assert_owner_survives_a_power_failure(world);
}

static void a_restart_syncs_a_new_directory(void **state)
{
    struct world *world = *state;

    world_open(world, false);
    assert_int_equal(partition_log_restart(world->log, 6), STATUS_OK);
    assert_owner_survives_a_power_failure(world);
}

int test_cut(void)
{
#define CUT(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)
    const struct CMUnitTest tests[] = {
        CUT(a_clean_stop_syncs_a_directory_without_records),
        CUT(a_restart_syncs_a_new_directory),
        CUT(what_takes_the_place_of_checkpointed_records_is_looked_at),
        CUT(a_returned_replica_ignores_the_recovery_point_of_the_deleted_one),
        CUT(a_checkpoint_that_was_begun_since_makes_it_good),
        CUT(above_the_recovery_point_no_mark_is_left),
        CUT(a_worker_cuts_what_its_loop_has_let_go_of),
        CUT(an_epoch_without_records_is_forgotten),
        CUT(deleted_segments_are_not_taken_for_a_lost_head),
        CUT(a_consumers_slice_survives_truncation_unchanged),
        CUT(a_followers_slice_ends_at_the_truncation),
        CUT(a_followers_slice_of_an_emptied_segment_is_not_refilled),
        cmocka_unit_test(a_power_cut_during_the_copy_keeps_the_records_before_the_truncation),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
