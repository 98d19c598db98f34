/* Whole files that appear, vanish or move, and sound logs that only look damaged. */
#include "tests/unit/log/damage/damage_world.h"

#include "common/base/integers.h"
#include "common/base/memory.h"
#include "storage-node/log/compaction/compaction.h"
#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log/directory/partition_directory.h"
#include "storage-node/log/log_copy.h"

/* --- files that come and go --- */

static void write_file(struct world *world, const char *path, struct bytes contents)
{
    assert_int_equal(disk_replace_file(&world->memory.disk, path, contents), STATUS_OK);
}

static void a_segment_of_another_log_is_damage_although_it_fits(void **state)
{
    struct world *world = *state;

    for (enum stop how = 0; how < STOP_COUNT; how++) {
        for (int64_t base = 0; base < RECORDS; base += SEGMENT_RECORDS) {
            const struct batch_recipe made = recipe(100, 999);
            const struct space other = batch_of_recipe(&made);

            fill_and_stop(world, how);
            batch_assign(other, base, EPOCH);
            memcpy(part_bytes(world, base, SEGMENT_LOG)->data, other.data, other.size);
            memory_free(other.data);
            start_as_leader(world, how);
            if (how == STOP_NONE) {
                scrub(world, 1);
            }
            expect_damage(world, base, int64_min(base + SEGMENT_RECORDS, RECORDS));
            repair(world);
        }
    }
}

static void a_first_batch_may_be_replaced_after_a_truncation_or_a_loss(void **state)
{
    struct world *world = *state;

    for (int64_t end = 8; end <= 12; end += SEGMENT_RECORDS) {
        fill_and_stop(world, STOP_POWER);
        part_bytes(world, 12, SEGMENT_LOG)->size = 0;
        start_as_leader(world, STOP_POWER);
        assert_int_equal(partition_log_truncate(world->log, end), STATUS_OK);
        world_forget_from(world, end);
        world_fill(world, 8, 101);
        stop(world, STOP_POWER);
        start_as_leader(world, STOP_POWER);
        assert_false(partition_log_damage(world->log, NULL));
        world_check_contents(world);
    }
}

static void a_stray_empty_segment_hides_no_offsets(void **state)
{
    static const int64_t OFFSETS[] = {1, 7, 13, 100, INT64_C(1) << 40};
    struct world *world = *state;

    for (enum stop how = STOP_CLEAN; how < STOP_COUNT; how++) {
        for (size_t i = 0; i < ARRAY_COUNT(OFFSETS) && (OFFSETS[i] < RECORDS || how == STOP_CLEAN); i++) {
            fill_and_stop(world, how);
            write_file(world, part_path(OFFSETS[i], SEGMENT_LOG), bytes_of("", 0));
            world->recovery_point = how == STOP_POWER ? 0 : RECORDS;
            start_as_leader(world, how);
            assert_false(partition_log_damage(world->log, NULL));
            assert_int_equal(partition_log_end_offset(world->log), RECORDS);
            world_check_contents(world);
        }
    }
}

static void maintenance_notices_writes_to_a_deleted_segment(void **state)
{
    struct world *world = *state;
    struct log_damage damage;

    for (size_t more = 1; more <= 2; more++) { /* the second batch rolls */
        begin(world);
        world_fill(world, RECORDS, 100);
        (void)world_maintain(world, world->wall_ms, 0);
        remove_part(world, 12, SEGMENT_LOG);
        world_fill(world, more, 100);
        (void)world_maintain(world, world->wall_ms, 0);
        world_work(world);
        assert_true(partition_log_damage(world->log, &damage));
        assert_int_equal(damage.from, 12);
    }
}

/* The disk in memory would create files in a directory that is gone, so its next call is made to fail. */
static void remove_directory(struct world *world)
{
    assert_int_equal(partition_directory_remove(&world->memory.disk, WORLD_DIRECTORY), STATUS_OK);
    world->faults.fail_with = STATUS_NOT_FOUND;
    world->faults.fail_at = world->faults.calls + 1;
}

/* Returns whether the batch was written. It needs a new segment. */
static bool append_large(struct world *world)
{
    const struct batch_recipe made = recipe(700, 2000);
    const enum append_verdict verdict = world_append(world, &made, NULL);

    return partition_log_flush(world->log) == STATUS_OK && verdict == APPEND_OK;
}

static void a_deleted_directory_is_repaired(void **state)
{
    enum { BY_SCRUB, BY_ROLL, BY_SYNC, BY_COUNT };
    struct world *world = *state;

    for (int noticed = 0; noticed < BY_COUNT; noticed++) {
        begin(world);
        world_fill(world, RECORDS, 100);
        write_file(world, WORLD_AROUND "/" META_NAME, bytes_of("\n", 1));
        if (noticed != BY_SYNC) {
            stop(world, STOP_NONE);
        }
        remove_directory(world);
        if (noticed == BY_SCRUB) {
            scrub(world, 1);
        } else if (noticed == BY_ROLL) {
            assert_false(append_large(world));
        }
        world_work(world);
        (void)world_maintain(world, world->wall_ms, 0);
        world_work(world);
        assert_int_equal(partition_log_failure(world->log), STATUS_OK);
        expect_damage(world, 0, RECORDS);
        repair(world);
    }
}

static void a_log_that_workers_write_keeps_its_end_when_its_directory_is_deleted(void **state)
{
    static struct disk_pace pace;
    struct world *world = *state;

    world->pace = &pace;
    fill_and_stop(world, STOP_NONE);
    write_file(world, WORLD_AROUND "/" META_NAME, bytes_of("\n", 1));
    pace.busy_until_ns = UINT64_MAX;
    remove_directory(world);
    assert_false(append_large(world));
    assert_true(partition_log_stale(world->log));
    world_close(world);
    start_as_leader(world, STOP_KILL);
    expect_damage(world, 0, RECORDS);
}

static void an_emptied_log_directory_fails(void **state)
{
    struct world *world = *state;

    fill_and_stop(world, STOP_NONE);
    remove_directory(world);
    assert_false(append_large(world));
    world_work(world);
    assert_int_equal(world->failed, STATUS_NOT_FOUND);
}

static void a_disk_that_reads_nothing_fails_and_is_not_repaired(void **state)
{
    struct world *world = *state;

    fill_and_stop(world, STOP_NONE);
    write_file(world, WORLD_AROUND "/" META_NAME, bytes_of("\n\n", 2));
    world->faults.bad_byte = 1;
    partition_log_suspect(world->log, 0);
    world_work(world);
    assert_int_equal(world->failed, STATUS_IO);
    assert_false(partition_log_damage(world->log, NULL));
}

static void a_move_reports_damage(void **state)
{
    struct world *world = *state;
    struct log_copy *copy = log_copy_create(&world->faults.disk, "/other/events-3", (struct uuid){{1}});
    struct log_damage damage;

    assert_int_equal(disk_make_directories(&world->memory.disk, "/other"), STATUS_OK);
    fill_and_stop(world, STOP_NONE);
    flip(world, 2, 800);
    flip(world, 13, 800);
    while (log_copy_note(copy, world->log) && log_copy_size(copy) < 1000) {
        assert_int_equal(log_copy_run(copy, 100, &(uint64_t){0}), STATUS_OK);
    }
    world_work(world);
    assert_true(partition_log_damage(world->log, &damage));
    assert_int_equal(damage.to, 3);
    partition_log_detach(world->log);
    assert_int_equal(log_copy_finish(copy, world->log), STATUS_OK);
    log_copy_destroy(copy);
    partition_log_attach(world->log, &world->env, world->cache, NULL, NULL);
    partition_log_watch_damage(world->log, NULL);
    world_work(world);
    assert_true(partition_log_damage(world->log, &damage));
    assert_int_equal(damage.to, 14);
}

/* --- false alarms --- */

static void expect_compacted(struct compaction_slot *slot, const struct compaction_result *result)
{
    (void)slot;
    assert_int_equal(result->status, STATUS_OK);
}

static void compaction_drops_damage_below_the_log_start(void **state)
{
    struct world *world = *state;
    struct compaction_slot slot = {.ended = expect_compacted, .map_size = 1 << 16};

    fill_and_stop(world, STOP_NONE);
    world->config.compact = true;
    partition_log_configure(world->log, &world->config);
    flip(world, 1, 64);
    scrub(world, 1);
    assert_int_equal(partition_log_compaction_need(world->log, world->wall_ms, RECORDS), COMPACTION_NONE);
    assert_int_equal(partition_log_delete_before(world->log, 2, RECORDS), STATUS_OK);
    assert_int_equal(partition_log_compaction_need(world->log, world->wall_ms, RECORDS), COMPACTION_NOW);
    partition_log_compact(world->log, world->wall_ms, RECORDS, &slot);
    world_work(world);
    assert_int_equal(world->log->compacted.state.compacted_end, 12);
    stop(world, STOP_POWER);
    start_as_leader(world, STOP_POWER);
    scrub(world, 1);
    assert_int_equal(world_count_files(world, ".damaged"), 0);
}

static void a_copied_batch_after_a_one_bit_gap_is_no_damage(void **state)
{
    struct world *world = *state;
    const struct batch_recipe made = recipe(10, 2000);
    const struct space batch = batch_of_recipe(&made);

    for (enum stop how = STOP_KILL; how < STOP_COUNT; how++) {
        for (int bit = 4; bit < 40; bit++) {
            const int64_t offset = RECORDS + (INT64_C(1) << bit);

            fill_and_stop(world, STOP_NONE);
            batch_assign(batch, offset, EPOCH + 1);
            assert_int_equal(partition_log_append_copy(world->log, bytes_of(batch.data, batch.size)), STATUS_OK);
            assert_int_equal(partition_log_flush(world->log), STATUS_OK);
            stop(world, how);
            world->recovery_point = RECORDS;
            world->config.compact = true;
            start_as_leader(world, how);
            assert_false(partition_log_damage(world->log, NULL));
            assert_int_equal(partition_log_end_offset(world->log), offset + 1);
            assert_int_equal(partition_log_epoch_of(world->log, offset - 1), EPOCH);
        }
    }
    memory_free(batch.data);
}

static void descending_epochs_of_two_batches_are_no_damage_wherever_segments_end(void **state)
{
    static const int32_t EPOCHS[] = {9, 6, 8, 2, 7};
    struct world *world = *state;

    for (enum stop how = 0; how < STOP_COUNT; how++) {
        for (size_t before = 2; before < 2 + SEGMENT_RECORDS; before++) {
            begin(world);
            world_fill(world, before, 100);
            for (size_t i = 0; i < ARRAY_COUNT(EPOCHS); i++) {
                world->leader_epoch = EPOCHS[i];
                world_fill(world, 2, 100);
            }
            stop(world, how);
            start_as_leader(world, how);
            scrub(world, 1);
            assert_false(partition_log_damage(world->log, NULL));
        }
    }
}

/* --- copies of a running node --- */

#define COPIED_MAX 64

struct first_pass {
    struct world *world;
    char names[COPIED_MAX][SEGMENT_NAME_ROOM];
    struct space contents[COPIED_MAX];
    size_t count;
};

static void copy_file(void *context, const char *name, enum disk_kind kind)
{
    struct first_pass *pass = context;
    struct space *contents = &pass->contents[pass->count];

    assert_true(kind == DISK_FILE && pass->count < COPIED_MAX);
    memcpy(pass->names[pass->count++], name, strlen(name) + 1);
    assert_int_equal(
        disk_read_file(&pass->world->memory.disk, world_path(name), INT32_MAX, &contents->data, &contents->size),
        STATUS_OK);
}

static struct first_pass copy_files(struct world *world)
{
    struct first_pass pass = {.world = world};

    assert_int_equal(disk_list(&world->memory.disk, WORLD_DIRECTORY, copy_file, &pass), STATUS_OK);
    return pass;
}

/* Restarts with the files that have been removed since the first pass, none of which may have an effect. */
static void restart_with_leftovers(const struct first_pass *pass, enum stop how)
{
    struct world *world = pass->world;
    const size_t segments = world->log->segment_count;
    const int64_t start = world->log->log_start;
    const int64_t end = world->log->log_end;

    stop(world, how);
    for (size_t i = 0; i < pass->count; i++) {
        if (memory_disk_contents(&world->memory, world_path(pass->names[i])) == NULL) {
            write_file(world, world_path(pass->names[i]), bytes_of(pass->contents[i].data, pass->contents[i].size));
        }
        memory_free(pass->contents[i].data);
    }
    assert_true(world_count_files(world, ".log") > segments);
    world->log_start = how == STOP_CLEAN ? start : 0;
    world->recovery_point = how == STOP_CLEAN ? end : 0;
    start_as_leader(world, how);
    scrub(world, 1);
    assert_false(partition_log_damage(world->log, NULL) || partition_log_needs_reindex(world->log));
    assert_int_equal(world_count_files(world, ".log"), segments);
    assert_int_equal(world->log->log_start, start);
    assert_int_equal(world->log->log_end, end);
}

static void leftovers_of_retention_are_removed(void **state)
{
    struct world *world = *state;

    for (enum stop how = STOP_CLEAN; how < STOP_COUNT; how++) {
        fill_and_stop(world, STOP_NONE);
        const struct first_pass pass = copy_files(world);

        world_fill(world, RECORDS, 100);
        assert_int_equal(partition_log_delete_before(world->log, 24, 24), STATUS_OK);
        world_work(world);
        restart_with_leftovers(&pass, how);
        world_check_contents(world);
    }
}

static void leftovers_of_compaction_are_removed(void **state)
{
    struct world *world = *state;
    struct compaction_slot slot = {.ended = expect_compacted, .map_size = 1 << 16};
    struct batch_recipe aborted = recipe_of_producer(7, 0, 0, 1);
    struct append_result result;

    aborted.transactional = true;
    for (enum stop how = STOP_CLEAN; how < STOP_COUNT; how++) {
        begin(world);
        assert_int_equal(world_append(world, &aborted, NULL), APPEND_OK);
        assert_int_equal(partition_log_flush(world->log), STATUS_OK);
        assert_int_equal(world_append_batch(world, batch_of_marker(7, 0, false), &result), APPEND_OK);
        world_fill(world, RECORDS, 100);
        const struct first_pass pass = copy_files(world);

        world->config.compact = true;
        partition_log_configure(world->log, &world->config);
        for (int round = 0; round < 4; round++) {
            world_fill(world, SEGMENT_RECORDS, 100);
            stop(world, STOP_NONE);
            partition_log_compact(world->log, world->wall_ms, world->log->log_end, &slot);
            world_work(world);
        }
        assert_true(partition_log_purged_end(world->log) > 0);
        restart_with_leftovers(&pass, how);
    }
}

static void a_flipped_offset_that_reaches_a_later_segment_removes_nothing(void **state)
{
    struct world *world = *state;

    fill_and_stop(world, STOP_CLEAN);
    flip(world, 3, 58); /* the first segment now ends at 8 */
    world->config.compact = true;
    start_as_leader(world, STOP_CLEAN);
    expect_damage(world, 3, 4);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(a_segment_of_another_log_is_damage_although_it_fits),
        TEST(a_first_batch_may_be_replaced_after_a_truncation_or_a_loss),
        TEST(a_stray_empty_segment_hides_no_offsets),
        TEST(maintenance_notices_writes_to_a_deleted_segment),
        TEST(a_deleted_directory_is_repaired),
        TEST(a_log_that_workers_write_keeps_its_end_when_its_directory_is_deleted),
        TEST(an_emptied_log_directory_fails),
        TEST(a_disk_that_reads_nothing_fails_and_is_not_repaired),
        TEST(a_move_reports_damage),
        TEST(compaction_drops_damage_below_the_log_start),
        TEST(a_copied_batch_after_a_one_bit_gap_is_no_damage),
        TEST(descending_epochs_of_two_batches_are_no_damage_wherever_segments_end),
        TEST(leftovers_of_retention_are_removed),
        TEST(leftovers_of_compaction_are_removed),
        TEST(a_flipped_offset_that_reaches_a_later_segment_removes_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
