/* Earlier releases wrote zeros after the last batch of an active segment of class fsync, and a crash left them. */
#include "tests/unit/log/world.h"

#define FIRST_LOG "00000000000000000000.log"
#define PADDING 4096

static struct buffer *segment_of(struct world *world)
{
    struct buffer *contents = memory_disk_contents(&world->memory, world_path(FIRST_LOG));

    assert_non_null(contents);
    return contents;
}

static void pad_segment(struct world *world)
{
    static const uint8_t zeros[PADDING];
    const struct bytes part = bytes_of(zeros, sizeof(zeros));
    struct file *file;

    assert_int_equal(disk_open(&world->memory.disk, world_path(FIRST_LOG), FILE_WRITE, &file), STATUS_OK);
    assert_int_equal(file_write(file, segment_of(world)->size, &part, 1), STATUS_OK);
    assert_int_equal(file_sync(file), STATUS_OK);
    file_unref(file);
}

static void a_segment_ends_with_its_last_batch(void **state)
{
    struct world *world = *state;

    world_open(world, false);
    world_fill(world, 5, 100);
    assert_int_equal(segment_of(world)->size, 5 * world->sent[0].bytes.size);
}

static void a_padded_segment_opens_whole_after_every_kind_of_crash(void **state)
{
    static const enum memory_crash crashes[] = {MEMORY_CRASH_LOSES, MEMORY_CRASH_KEEPS, MEMORY_CRASH_KILLS,
                                                MEMORY_CRASH_TEARS};
    struct world *world = *state;

    world_open(world, false);
    for (size_t i = 0; i < 2 * ARRAY_COUNT(crashes); i++) {
        const enum memory_crash how = crashes[i / 2];

        world_fill(world, 5, 100);
        assert_true(world_sync(world));
        world->recovery_point = i % 2 == 0 ? 0 : world->acked;
        pad_segment(world);
        world_crash(world, how);
        world->kept = how == MEMORY_CRASH_KILLS;
        world_open(world, false);
        assert_int_equal(partition_log_end_offset(world->log), 5 * (i + 1));
        assert_int_equal(partition_log_cut_bytes(world->log), 0);
        assert_int_equal(segment_of(world)->size, partition_log_size(world->log));
        world_check_contents(world);
    }
}

/* The last write went over zeros, and stopped at any byte. */
static void a_kill_in_a_write_over_the_padding_takes_only_that_write(void **state)
{
    struct world *world = *state;
    struct buffer whole;
    size_t end;

    world->config.index_interval_bytes = 1;
    world_open(world, false);
    world_fill(world, 8, 60);
    end = partition_log_size(world->log);
    world_close(world);
    pad_segment(world);
    buffer_init(&whole);
    buffer_append(&whole, segment_of(world)->data, segment_of(world)->size);
    /* A record without headers ends with a zero byte, which is there anyway. */
    assert_int_equal(whole.data[end - 1], 0);
    assert_int_not_equal(whole.data[end - 2], 0);
    for (size_t size = end - world->sent[7].bytes.size; size < end; size++) {
        struct buffer *file = segment_of(world);

        file->size = 0;
        buffer_append(file, whole.data, whole.size);
        memset(file->data + size, 0, end - size);
        world->kept = true;
        world_open(world, false);
        assert_int_equal(partition_log_end_offset(world->log), size < end - 1 ? 7 : 8);
        assert_int_equal(segment_of(world)->size, partition_log_size(world->log));
        world_check_contents(world);
        world_close(world);
    }
    buffer_deinit(&whole);
}

int test_padding(void)
{
#define LOG_TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)
    const struct CMUnitTest tests[] = {
        LOG_TEST(a_segment_ends_with_its_last_batch),
        LOG_TEST(a_padded_segment_opens_whole_after_every_kind_of_crash),
        LOG_TEST(a_kill_in_a_write_over_the_padding_takes_only_that_write),
    };

    return cmocka_run_group_tests_name("padding", tests, NULL, NULL);
}
