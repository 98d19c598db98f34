/* A tiered log recognizes retries of batches that precede its first segment. */
#include "tests/unit/log/world.h"

#include "storage-node/log/directory/log_journal.h"
#include "storage-node/log/directory/offset_list.h"
#include "storage-node/log/earlier_producers.h"
#include "storage-node/log/log_state.h"
#include "storage-node/log/producers/producer_snapshot.h"

#define RECORDS 2
#define HEADER_BYTES 10
#define ENTRY_BYTES 46

static struct append_result expect(struct world *world, int64_t id, int32_t sequence, enum append_verdict verdict)
{
    const struct batch_recipe made = recipe_of_producer(id, 0, sequence, RECORDS);
    struct append_result result;

    assert_int_equal(world_append(world, &made, &result), verdict);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    return result;
}

/* Three batches a segment. Producer 1 has offsets 0 to 3, producer 2 has 4 to 5, and producer 3 has 6 to 19. */
static void fill(struct world *world)
{
    world->config = world_config(300);
    world->config.tiered = true;
    world_open(world, false);
    expect(world, 1, 0, APPEND_OK);
    expect(world, 1, 2, APPEND_OK);
    expect(world, 2, 0, APPEND_OK);
    for (int32_t i = 0; i < 7; i++) {
        expect(world, 3, RECORDS * i, APPEND_OK);
    }
    assert_true(world_sync(world));
}

static void expect_earlier_batches(struct world *world)
{
    assert_int_equal(expect(world, 1, 0, APPEND_DUPLICATE).base_offset, 0);
    assert_int_equal(expect(world, 1, 2, APPEND_DUPLICATE).base_offset, 2);
    assert_int_equal(expect(world, 2, 0, APPEND_DUPLICATE).base_offset, 4);
    expect(world, 1, 6, APPEND_OUT_OF_ORDER);
}

static void delete_before(struct world *world, int64_t offset)
{
    assert_int_equal(log_remove_snapshots(world->log), STATUS_OK); /* as if the rolls had skipped them */
    assert_int_equal(partition_log_delete_before(world->log, offset, offset), STATUS_OK);
    world->log_start = offset;
}

/* Makes the log that of a follower that restarts at `offset`, and gives it `contents`. */
static void restart_and_adopt(struct world *world, int64_t offset, struct bytes contents)
{
    partition_log_detach(world->log);
    assert_int_equal(partition_log_cut(world->log, offset, true, world->wall_ms), STATUS_OK);
    assert_true(partition_log_lacks_producers(world->log));
    assert_int_equal(partition_log_adopt_producers(world->log, contents), STATUS_OK);
    world_forget_from(world, 0);
    world->log_start = offset;
    world->recovery_point = offset;
    world_crash(world, MEMORY_CRASH_LOSES);
    world_open(world, false);
}

static void hand_over(struct world *world, int64_t offset, size_t size_max)
{
    struct buffer contents;

    buffer_init(&contents);
    partition_log_encode_earlier_producers(world->log, offset, size_max, &contents);
    assert_true(contents.size <= size_max);
    restart_and_adopt(world, offset, buffer_bytes(&contents));
    buffer_deinit(&contents);
    assert_false(partition_log_lacks_producers(world->log));
}

static void deleted_batches_are_known_after_a_power_failure(void **state)
{
    struct world *world = *state;

    fill(world);
    delete_before(world, 12);
    world_work(world);
    assert_int_equal(world_count_files(world, ".log"), 2);
    assert_int_equal(world_count_files(world, ".producers"), 1);
    world_crash(world, MEMORY_CRASH_LOSES);
    world_open(world, false);
    expect_earlier_batches(world);
    assert_int_equal(expect(world, 3, 4, APPEND_DUPLICATE).base_offset, 10);
    expect(world, 3, 14, APPEND_OK);
}

static void a_segment_stays_until_the_file_is_durable(void **state)
{
    struct world *world = *state;

    fill(world);
    delete_before(world, 6);
    assert_int_equal(world_count_files(world, ".log"), 4);
    world_crash(world, MEMORY_CRASH_LOSES);
    world_open(world, false);
    expect_earlier_batches(world);
}

static void fail_next_call_for_space(struct world *world)
{
    world->faults.fail_with = STATUS_NO_SPACE;
    world->faults.fail_at = world->faults.calls + 1;
}

/* Deletes the first segment on a full disk whose reserve has only this file. */
static void delete_on_full_disk(struct world *world, const char *reserve)
{
    fill(world);
    assert_int_equal(log_remove_snapshots(world->log), STATUS_OK);
    assert_int_equal(disk_write_file(&world->memory.disk, reserve, FILE_WRITE | FILE_CREATE, bytes_of("x", 1)),
                     STATUS_OK);
    fail_next_call_for_space(world);
    assert_int_equal(partition_log_delete_before(world->log, 6, 6), STATUS_OK);
    world->log_start = 6;
    world_work(world);
    assert_int_equal(world_count_files(world, ".log"), 3);
}

static void on_a_full_disk_the_file_takes_space_from_the_reserve(void **state)
{
    struct world *world = *state;

    delete_on_full_disk(world, WORLD_AROUND "/.millrace_reserve.4");
    assert_null(memory_disk_contents(&world->memory, WORLD_AROUND "/.millrace_reserve.4"));
    world_crash(world, MEMORY_CRASH_LOSES);
    world_open(world, false);
    expect_earlier_batches(world);
}

/* The first four files of the reserve are for the next start. */
static void without_a_reserve_the_segment_makes_room_for_the_file(void **state)
{
    struct world *world = *state;

    delete_on_full_disk(world, WORLD_AROUND "/.millrace_reserve.3");
    assert_non_null(memory_disk_contents(&world->memory, WORLD_AROUND "/.millrace_reserve.3"));
    fail_next_call_for_space(world);
    (void)partition_log_maintain(world->log, world->wall_ms, 6);
    world_work(world);
    assert_int_equal(world_count_files(world, ".deleted"), 0);
    assert_int_equal(world_count_files(world, ".producers"), 0);

    (void)partition_log_maintain(world->log, world->wall_ms, 6);
    world_work(world);
    assert_false(world->log->earlier.unsaved);
    world_crash(world, MEMORY_CRASH_LOSES);
    world_open(world, false);
    expect_earlier_batches(world);
}

/* The power fails before there was room for the file. `known` gets what a leader would send. */
static void forget(struct world *world, struct buffer *known)
{
    delete_on_full_disk(world, WORLD_AROUND "/.millrace_reserve.3");
    partition_log_encode_earlier_producers(world->log, 20, SIZE_MAX, known);
    world_crash(world, MEMORY_CRASH_LOSES);
    world_open(world, false);
    assert_true(partition_log_forgot_producers(world->log));
}

static void recall(struct world *world, struct buffer *known)
{
    assert_true(partition_log_forgot_producers(world->log));
    partition_log_detach(world->log);
    partition_log_recall_producers(world->log, buffer_bytes(known));
    partition_log_attach(world->log, &world->env, world->cache, NULL, NULL);
    buffer_deinit(known);
    (void)partition_log_maintain(world->log, world->wall_ms, 20);
    world_work(world);
}

static void restart(struct world *world)
{
    world_work(world);
    world_stop(world);
    world_open(world, true);
}

static void a_roll_does_not_hide_that_producers_are_forgotten(void **state)
{
    struct world *world = *state;
    struct buffer known = {0};

    forget(world, &known);
    assert_int_equal(log_roll(world->log, 20), STATUS_OK);
    restart(world);
    recall(world, &known);
    restart(world);
    expect_earlier_batches(world);
}

static void a_deletion_does_not_hide_that_producers_are_forgotten(void **state)
{
    struct world *world = *state;
    struct buffer known = {0};

    forget(world, &known);
    delete_before(world, 12);
    world_work(world);
    (void)partition_log_maintain(world->log, world->wall_ms, 20);
    world_work(world);
    assert_int_equal(world_count_files(world, ".log"), 2);
    world_crash(world, MEMORY_CRASH_LOSES);
    world_open(world, false);
    recall(world, &known);
    restart(world);
    expect_earlier_batches(world);
    assert_int_equal(expect(world, 3, 4, APPEND_DUPLICATE).base_offset, 10);
}

static void a_journal_entry_from_before_the_recall_yields_to_a_snapshot(void **state)
{
    struct world *world = *state;
    struct offset_list snapshots = {0};
    struct buffer incomplete = {0};
    struct buffer known = {0};

    forget(world, &known);
    producer_snapshot_encode(&world->log->producers, &incomplete);
    const struct log_journal_entry entry = {.offset = 20, .snapshot = buffer_bytes(&incomplete)};

    recall(world, &known);
    assert_int_equal(log_roll(world->log, 20), STATUS_OK);
    offset_list_add(&snapshots, 20);
    producer_state_clear(&world->log->producers);
    assert_int_equal(log_load_producers_from(world->log, &entry, 20, &snapshots), STATUS_OK);
    expect_earlier_batches(world);
    offset_list_free(&snapshots);
    buffer_deinit(&incomplete);
}

/* Producer 3's window has only batches from offset 10 on, and the follower gets none of them. */
static void a_producer_whose_window_is_lost_resumes_in_order(void **state)
{
    struct world *world = *state;

    fill(world);
    hand_over(world, 10, SIZE_MAX);
    expect(world, 3, 6, APPEND_OUT_OF_ORDER);
    expect(world, 3, 4, APPEND_OK);
}

static void a_restarted_follower_knows_the_batches_before_its_start(void **state)
{
    struct world *world = *state;

    fill(world);
    hand_over(world, 20, SIZE_MAX);
    expect_earlier_batches(world);
    assert_int_equal(expect(world, 3, 12, APPEND_DUPLICATE).base_offset, 18);
}

static void the_size_limit_leaves_out_the_oldest_batches(void **state)
{
    struct world *world = *state;

    fill(world);
    hand_over(world, 20, HEADER_BYTES + 5 * ENTRY_BYTES);
    expect(world, 3, 4, APPEND_DUPLICATE);
    expect(world, 1, 0, APPEND_OK);
}

static void corrupt_contents_are_asked_for_again(void **state)
{
    struct world *world = *state;

    fill(world);
    restart_and_adopt(world, 20, bytes_of("not a snapshot", 14));
    assert_true(partition_log_lacks_producers(world->log));
}

int main(void)
{
#define LOG_TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)
    const struct CMUnitTest tests[] = {
        LOG_TEST(deleted_batches_are_known_after_a_power_failure),
        LOG_TEST(a_segment_stays_until_the_file_is_durable),
        LOG_TEST(on_a_full_disk_the_file_takes_space_from_the_reserve),
        LOG_TEST(without_a_reserve_the_segment_makes_room_for_the_file),
        LOG_TEST(a_roll_does_not_hide_that_producers_are_forgotten),
        LOG_TEST(a_deletion_does_not_hide_that_producers_are_forgotten),
        LOG_TEST(a_journal_entry_from_before_the_recall_yields_to_a_snapshot),
        LOG_TEST(a_producer_whose_window_is_lost_resumes_in_order),
        LOG_TEST(a_restarted_follower_knows_the_batches_before_its_start),
        LOG_TEST(the_size_limit_leaves_out_the_oldest_batches),
        LOG_TEST(corrupt_contents_are_asked_for_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
