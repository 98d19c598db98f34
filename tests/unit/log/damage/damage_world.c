/* See damage_world.h. */
#include "tests/unit/log/damage/damage_world.h"

#include "common/base/memory.h"
#include "storage-node/log/directory/partition_directory.h"

const char *part_path(int64_t base_offset, enum segment_part part)
{
    static char path[DISK_PATH_MAX];

    segment_path(&(struct log_files){.directory = (char[]){WORLD_DIRECTORY}}, base_offset, part, "", path);
    return path;
}

struct buffer *part_bytes(struct world *world, int64_t base_offset, enum segment_part part)
{
    struct buffer *bytes = memory_disk_contents(&world->memory, part_path(base_offset, part));

    assert_non_null(bytes);
    return bytes;
}

void remove_part(struct world *world, int64_t base_offset, enum segment_part part)
{
    assert_int_equal(path_remove(&world->memory.disk, part_path(base_offset, part)), STATUS_OK);
}

void begin(struct world *world)
{
    if (world->log != NULL) {
        world_close(world);
        assert_int_equal(partition_directory_remove(&world->memory.disk, WORLD_DIRECTORY), STATUS_OK);
        world_forget_from(world, 0);
    }
    world->config = world_config(800);
    world->recovery_point = 0;
    world->log_start = 0;
    world->leader_epoch = EPOCH;
    world_open(world, false);
}

void stop(struct world *world, enum stop how)
{
    assert_true(world_sync(world));
    world->recovery_point = partition_log_durable_end(world->log);
    if (how == STOP_CLEAN) {
        world_stop(world);
    } else if (how != STOP_NONE) {
        world_crash(world, how == STOP_KILL ? MEMORY_CRASH_KILLS : MEMORY_CRASH_KEEPS);
    } else {
        (void)world_maintain(world, world->wall_ms + 2000, 0); /* closes the files */
    }
}

void start_as_leader(struct world *world, enum stop how)
{
    if (how != STOP_NONE) {
        world->kept = how == STOP_KILL;
        world_open(world, how == STOP_CLEAN);
    }
    partition_log_start_epoch(world->log, ++world->leader_epoch);
}

void fill_and_stop(struct world *world, enum stop how)
{
    begin(world);
    world_fill(world, RECORDS, 100);
    assert_int_equal(world->log->segments[1]->base_offset, SEGMENT_RECORDS);
    stop(world, how);
}

bool is_readable(struct world *world, int64_t offset)
{
    struct log_slice slice;
    const enum status status = partition_log_read(world->log, offset, INT64_MAX, 1 << 20, true, &slice);
    size_t at = 0;

    if (status != STATUS_OK) {
        assert_int_equal(status, STATUS_CORRUPT);
        world_work(world);
        return false;
    }
    const int64_t end = slice.next_offset;
    const struct bytes bytes = slice_take(&slice);

    assert_in_range(end, offset + 1, world->sent_count);
    for (; offset < end; at += world->sent[offset++].bytes.size) {
        assert_memory_equal(bytes.data + at, world->sent[offset].bytes.data, world->sent[offset].bytes.size);
    }
    assert_int_equal(at, bytes.size);
    memory_free((void *)bytes.data);
    return true;
}

void expect_damage(struct world *world, int64_t from, int64_t to)
{
    struct log_damage damage;

    for (int64_t offset = 0; offset < RECORDS; offset++) {
        (void)is_readable(world, offset); /* a read near the damage fails until the segment is verified */
    }
    assert_true(partition_log_damage(world->log, &damage));
    assert_int_equal(damage.from, from);
    assert_int_equal(damage.to, to);
    assert_int_equal(partition_log_start_offset(world->log), 0);
    assert_int_equal(partition_log_end_offset(world->log), RECORDS);
    for (int64_t offset = 0; offset < RECORDS; offset++) {
        assert_int_equal(is_readable(world, offset), offset < from || offset >= to);
    }
}

void repair(struct world *world)
{
    assert_int_equal(partition_log_truncate(world->log, partition_log_repair_offset(world->log)), STATUS_OK);
    for (int64_t offset = partition_log_end_offset(world->log); offset < RECORDS; offset++) {
        assert_int_equal(partition_log_append_copy(world->log, world->sent[offset].bytes), STATUS_OK);
        assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    }
    stop(world, STOP_POWER);
    start_as_leader(world, STOP_POWER);
    assert_false(partition_log_damage(world->log, NULL));
    assert_int_equal(world_count_files(world, ".damaged"), 0);
    world_check_contents(world);
}

static void on_step(struct log_check *check, enum status status)
{
    (void)check;
    assert_int_equal(status, STATUS_OK);
}

void scrub(struct world *world, uint32_t step_bytes)
{
    struct log_check check = {.bytes_max = step_bytes, .done = on_step};

    while (partition_log_check(world->log, &check)) {
        world_work(world);
    }
}

void flip(struct world *world, int64_t offset, size_t bit)
{
    const size_t position = (size_t)(offset % SEGMENT_RECORDS) * world->sent[0].bytes.size;

    part_bytes(world, offset - (offset % SEGMENT_RECORDS), SEGMENT_LOG)->data[position + (bit / 8)] ^=
        (uint8_t)(1U << (bit % 8));
}
