/* The copy of a log in another log directory is durable before it replaces the original. */
#include "tests/unit/log/world.h"

#include "storage-node/log/log_copy.h"
#include "storage-node/log/log_state.h"

#define TARGET "/other/events-3"
#define FIRST_SEGMENT "00000000000000000000.log"

static enum status copy_all(struct world *world, struct log_copy *copy)
{
    uint64_t copied = 0;

    assert_true(log_copy_note(copy, world->log));
    return log_copy_run(copy, UINT64_MAX, &copied);
}

/* Copies the active segment to its end. Then the log rolls, so that the segment is sealed without having grown. */
static struct log_copy *copy_and_seal(struct world *world)
{
    struct log_copy *copy = log_copy_create(&world->faults.disk, TARGET, (struct uuid){{1}});

    assert_int_equal(disk_make_directories(&world->memory.disk, "/other"), STATUS_OK);
    world->config.segment_bytes = 800;
    world_open(world, false);
    world_fill(world, 4, 120);
    assert_true(world_sync(world));
    assert_int_equal(copy_all(world, copy), STATUS_OK);
    assert_int_equal(log_copy_left(copy), 0);
    world_fill(world, 1, 120);
    assert_true(world_sync(world));
    world_maintain(world, world->wall_ms, 5);
    world_work(world);
    assert_int_equal(partition_log_segment_count(world->log), 2);
    return copy;
}

/* Completes the move, cuts the power, and compares the first segment with its original. */
static void assert_move_is_durable(struct world *world, struct log_copy *copy)
{
    const struct buffer *original;
    const struct buffer *moved;

    assert_int_equal(copy_all(world, copy), STATUS_OK);
    partition_log_detach(world->log);
    assert_int_equal(log_copy_finish(copy, world->log), STATUS_OK);
    log_copy_destroy(copy);
    world_crash(world, MEMORY_CRASH_LOSES);
    original = memory_disk_contents(&world->memory, world_path(FIRST_SEGMENT));
    moved = memory_disk_contents(&world->memory, TARGET "/" FIRST_SEGMENT);
    assert_non_null(moved);
    assert_true(original->size > 0);
    assert_int_equal(moved->size, original->size);
    assert_memory_equal(moved->data, original->data, original->size);
}

static void a_segment_that_was_copied_before_it_was_sealed_is_synced(void **state)
{
    assert_move_is_durable(*state, copy_and_seal(*state));
}

/* A failed sync may have dropped the written pages, so a second sync would prove nothing. */
static void a_segment_whose_sync_fails_is_copied_again(void **state)
{
    struct world *world = *state;
    struct log_copy *copy = copy_and_seal(world);

    /* The failure moves from call to call until it hits the sync. */
    for (uint64_t at = 1; log_copy_size(copy) > 0; at++) {
        world->faults.fail_at = world->faults.calls + at;
        assert_int_equal(copy_all(world, copy), STATUS_IO);
    }
    world->faults.fail_at = 0;
    assert_move_is_durable(world, copy);
}

/* The new log directory has no checkpoint of the log yet. A follower whose head is doubtful may discard its log. */
static void a_trimmed_log_is_not_doubted_after_a_move(void **state)
{
    struct world *world = *state;
    struct log_copy *copy = copy_and_seal(world);
    const struct partition_log_options options = {.directory = TARGET,
                                                  .topic = STRING("events"),
                                                  .topic_id = world->log->topic_id,
                                                  .partition = 3,
                                                  .config = world->config,
                                                  .now_ms = world->wall_ms};
    struct partition_log *moved;

    assert_int_equal(partition_log_delete_before(world->log, 4, 5), STATUS_OK);
    world_work(world);
    partition_log_detach(world->log);
    assert_int_equal(log_copy_finish(copy, world->log), STATUS_OK);
    log_copy_destroy(copy);
    world_crash(world, MEMORY_CRASH_LOSES);
    assert_int_equal(partition_log_open(&world->faults.disk, &options, &moved), STATUS_OK);
    assert_int_equal(partition_log_start_offset(moved), 4);
    assert_false(partition_log_head_is_doubtful(moved));
    partition_log_close(moved);
}

static bool is_there(struct world *world, const char *path)
{
    return memory_disk_contents(&world->memory, path) != NULL;
}

static void an_unreadable_index_does_not_stop_a_move(void **state)
{
    struct world *world = *state;
    struct log_copy *copy = copy_and_seal(world);

    world->faults.bad_byte = world->config.segment_bytes; /* no read of a segment gets this far */
    assert_int_equal(copy_all(world, copy), STATUS_OK);
    world->faults.bad_byte = 0;
    assert_move_is_durable(world, copy);
}

static void a_doubtful_tail_stays_doubtful_after_a_move(void **state)
{
    struct world *world = *state;
    struct log_copy *copy = copy_and_seal(world);

    assert_int_equal(log_file_write(&world->log->files, DOUBT_FILE_NAME, ""), STATUS_OK);
    assert_move_is_durable(world, copy);
    assert_true(is_there(world, TARGET "/" DOUBT_FILE_NAME));
}

/* A power cut can keep a new log's directory and lose its first segment. */
static void a_directory_without_a_segment_moves(void **state)
{
    struct world *world = *state;
    struct log_copy *copy = log_copy_create(&world->faults.disk, TARGET, (struct uuid){{1}});

    assert_int_equal(disk_make_directories(&world->memory.disk, "/other"), STATUS_OK);
    assert_int_equal(disk_make_directories(&world->memory.disk, WORLD_DIRECTORY), STATUS_OK);
    world_open(world, false);
    assert_int_equal(copy_all(world, copy), STATUS_OK);
    partition_log_detach(world->log);
    assert_int_equal(log_copy_finish(copy, world->log), STATUS_OK);
    assert_int_equal(log_copy_retire(copy), STATUS_OK);
    assert_non_null(log_copy_retired(copy));
    log_copy_destroy(copy);
    assert_string_equal(world->log->files.directory, TARGET);
}

static bool name_is_durable(const struct world *world, const char *path)
{
    for (size_t i = 0; i < world->memory.durable.count; i++) {
        if (strcmp(world->memory.durable.names[i].path, path) == 0) {
            return true;
        }
    }
    return false;
}

/* Fails each disk call of a move's last part in turn, either alone or with all later calls. */
static void sweep_last_part(bool fail_on)
{
    bool failed = true;

    for (uint64_t at = 1; failed; at++) {
        void *state = NULL;
        struct world *world;
        struct log_copy *copy;
        enum status status;
        bool named;
        bool old;

        assert_int_equal(world_setup(&state), 0);
        world = state;
        copy = copy_and_seal(world);
        partition_log_detach(world->log);
        world->faults.fail_at = world->faults.calls + at;
        world->faults.fail_on = fail_on;
        status = log_copy_finish(copy, world->log);
        named = name_is_durable(world, TARGET "/" FIRST_SEGMENT); /* any later sync covers the whole memory disk */
        (void)!log_copy_retire(copy);
        failed = world->faults.failed;
        world->faults.fail_at = 0;
        world->faults.fail_on = false;
        old = is_there(world, world_path(FIRST_SEGMENT));
        if (!old) {
            /* The old directory is retired only when the new name is durable, and is durably gone before the marker. */
            assert_int_equal(status, STATUS_OK);
            assert_true(named);
            assert_true(is_there(world, TARGET "/" LOG_MOVED_NAME) ||
                        !name_is_durable(world, world_path(FIRST_SEGMENT)));
        } else {
            /* The next start must choose the directory in which the log goes on. */
            assert_int_equal(is_there(world, TARGET "/" LOG_MOVED_NAME), status == STATUS_OK);
        }
        assert_true(failed || (!old && !is_there(world, TARGET "/" LOG_MOVED_NAME)));
        log_copy_destroy(copy);
        world_crash(world, MEMORY_CRASH_LOSES);
        assert_int_equal(world_teardown(&state), 0);
    }
}

static void a_move_survives_one_failed_call(void **state)
{
    (void)state;
    sweep_last_part(false);
}

static void a_move_survives_a_disk_that_keeps_failing(void **state)
{
    (void)state;
    sweep_last_part(true);
}

int test_move(void)
{
#define MOVE(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)
    const struct CMUnitTest tests[] = {
        MOVE(a_segment_that_was_copied_before_it_was_sealed_is_synced),
        MOVE(a_segment_whose_sync_fails_is_copied_again),
        MOVE(a_trimmed_log_is_not_doubted_after_a_move),
        MOVE(an_unreadable_index_does_not_stop_a_move),
        MOVE(a_doubtful_tail_stays_doubtful_after_a_move),
        MOVE(a_directory_without_a_segment_moves),
        cmocka_unit_test(a_move_survives_one_failed_call),
        cmocka_unit_test(a_move_survives_a_disk_that_keeps_failing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
