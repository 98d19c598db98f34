/* Moving the start: DeleteRecords, age, size; what happens to the files. */
#include "tests/unit/log/world.h"

#include "common/base/memory.h"
#include "storage-node/log/directory/partition_directory.h"

/* Five segments of four batches, timestamps 1000 to 1019. */
static void fill_segments(struct world *world)
{
    world->config.segment_bytes = 800;
    world_open(world, false);
    world_fill(world, 20, 120);
    assert_int_equal(partition_log_segment_count(world->log), 5);
    assert_true(world_sync(world));
}

static void the_start_moves_into_a_segment_and_whole_ones_in_front_go(void **state)
{
    struct world *world = *state;

    fill_segments(world);
    assert_int_equal(partition_log_delete_before(world->log, 3, 20), STATUS_OK);
    assert_int_equal(partition_log_segment_count(world->log), 5);
    assert_int_equal(partition_log_start_offset(world->log), 3);
    assert_int_equal(partition_log_delete_before(world->log, 9, 20), STATUS_OK);
    world_work(world);
    assert_int_equal(partition_log_segment_count(world->log), 3);
    assert_int_equal(partition_log_start_offset(world->log), 9);
    assert_int_equal(partition_log_delete_before(world->log, 5, 20), STATUS_OK);
    assert_int_equal(partition_log_start_offset(world->log), 9);
    world_check_contents(world);
    world_stop(world);
    world_open(world, true);
    assert_int_equal(partition_log_start_offset(world->log), 9);
    world_check_contents(world);
}

static void nothing_behind_the_high_watermark_is_deleted(void **state)
{
    struct world *world = *state;

    world->config.retention_ms = 10;
    fill_segments(world);
    assert_int_equal(partition_log_delete_before(world->log, 12, 11), STATUS_OUT_OF_RANGE);
    assert_int_equal(partition_log_delete_before(world->log, 21, 30), STATUS_OUT_OF_RANGE);
    assert_true(world_maintain(world, world->wall_ms, 11));
    assert_int_equal(partition_log_start_offset(world->log), 8);
    assert_false(world_maintain(world, world->wall_ms, 11));
}

/* No checkpoint is written here. A follower whose head is doubtful discards its log if the leader's starts earlier. */
static void a_trimmed_log_is_not_doubted_once_its_deleted_files_are_gone(void **state)
{
    struct world *world = *state;

    fill_segments(world);
    assert_true(world_sync(world));
    assert_int_equal(partition_log_delete_before(world->log, 8, 20), STATUS_OK);
    world_work(world);
    world_maintain(world, world->wall_ms + 1000, 20);
    world_work(world);
    assert_int_equal(world_count_files(world, ".log.deleted"), 0);
    world_crash(world, MEMORY_CRASH_TEARS);
    world_open(world, false);
    assert_int_equal(partition_log_start_offset(world->log), 8);
    assert_false(partition_log_head_is_doubtful(world->log));
}

static void a_trimmed_log_is_not_doubted_at_its_second_recovery(void **state)
{
    struct world *world = *state;

    fill_segments(world);
    assert_true(world_sync(world));
    assert_int_equal(partition_log_delete_before(world->log, 8, 20), STATUS_OK);
    world_work(world);
    for (int i = 0; i < 2; i++) {
        world_crash(world, MEMORY_CRASH_TEARS);
        world_open(world, false);
        assert_int_equal(partition_log_start_offset(world->log), 8);
        assert_false(partition_log_head_is_doubtful(world->log));
        assert_true(world_sync(world));
    }
}

static void files_are_renamed_one_by_one_and_removed_after_the_delay(void **state)
{
    struct world *world = *state;

    fill_segments(world);
    assert_int_equal(world_count_files(world, ".log"), 5);
    assert_int_equal(partition_log_delete_before(world->log, 8, 20), STATUS_OK);
    assert_int_equal(partition_log_start_offset(world->log), 8);
    /* The next one waits until it is durable that the first has gone. */
    assert_int_equal(world_count_files(world, ".log.deleted"), 1);
    assert_int_equal(partition_log_delete_before(world->log, 9, 20), STATUS_OK);
    assert_int_equal(world_count_files(world, ".log.deleted"), 1);
    world_work(world);
    assert_int_equal(world_count_files(world, ".log"), 3);
    assert_int_equal(world_count_files(world, ".log.deleted"), 2);
    assert_int_equal(world_count_files(world, ".index.deleted"), 2);
    /* Removing it is not the loop's either. */
    assert_int_equal(world_count_files(world, ".snapshot.deleted"), 1);
    world_maintain(world, world->wall_ms + 999, 20);
    world_work(world);
    assert_int_equal(world_count_files(world, ".log.deleted"), 2);
    world_maintain(world, world->wall_ms + 1000, 20);
    world_work(world);
    assert_int_equal(world_count_files(world, ".deleted"), 0);
    assert_null(memory_disk_contents(&world->memory, world_path("00000000000000000004.snapshot")));
    assert_non_null(memory_disk_contents(&world->memory, world_path("00000000000000000008.snapshot")));
}

/* A topic may have ten thousand small segments, and nothing makes its loop wait between two of them. */
static void a_log_without_durability_lets_go_of_some_at_a_time(void **state)
{
    struct world *world = *state;

    world->config.durability = DURABILITY_MEMORY;
    world->config.segment_bytes = 200;
    world_open(world, false);
    world_fill(world, 100, 120);
    assert_int_equal(partition_log_segment_count(world->log), 100);
    assert_int_equal(partition_log_delete_before(world->log, 99, 100), STATUS_OK);
    assert_int_equal(partition_log_start_offset(world->log), 99);
    assert_in_range(partition_log_segment_count(world->log), 50, 99);
    world_work(world);
    assert_int_equal(partition_log_segment_count(world->log), 1);
    assert_int_equal(world_count_files(world, ".log.deleted"), 99);
    /* Once more with retention, which may stop in the middle. */
    world_fill(world, 50, 120);
    world->config.retention_ms = 10;
    partition_log_configure(world->log, &world->config);
    assert_true(world_maintain(world, world->wall_ms + 60000, 150));
    world_stop(world);
    world_open(world, true);
    world_check_contents(world);
}

/* A node that was started with a wrong time keeps what it deletes no longer for it. */
static void files_go_after_the_delay_though_the_clock_is_put_back(void **state)
{
    struct world *world = *state;
    const int64_t then_ms = 5;

    fill_segments(world);
    assert_int_equal(partition_log_delete_before(world->log, 8, 20), STATUS_OK);
    world_work(world);
    assert_int_equal(world_count_files(world, ".log.deleted"), 2);
    world->wall_ms = then_ms;
    world_maintain(world, then_ms, 20);
    world_work(world);
    assert_int_equal(world_count_files(world, ".log.deleted"), 2);
    world_maintain(world, then_ms + 1000, 20);
    world_work(world);
    assert_int_equal(world_count_files(world, ".deleted"), 0);
}

/* Too many open files are no reason to give up a log, nor to let the next segment go before the first is gone for
 * good. */
static void retention_outlives_a_want_of_descriptors(void **state)
{
    struct world *world = *state;

    fill_segments(world);
    assert_int_equal(partition_log_delete_before(world->log, 12, 20), STATUS_OK);
    world->faults.fail_at = world->faults.calls + 1;
    world->faults.fail_with = STATUS_NO_DESCRIPTORS;
    world_work(world);
    assert_true(world->faults.failed);
    assert_int_equal(world->failed_count, 0);
    assert_int_equal(world_count_files(world, ".log.deleted"), 1);
    world->faults.fail_at = world->faults.calls + 1;
    world_maintain(world, world->wall_ms, 20);
    assert_int_equal(world_count_files(world, ".log.deleted"), 1);
    world_work(world);
    world_maintain(world, world->wall_ms, 20);
    world_work(world);
    assert_int_equal(world->failed_count, 0);
    assert_int_equal(world_count_files(world, ".log.deleted"), 3);
    assert_int_equal(world_count_files(world, ".log"), 2);
    world_check_contents(world);
}

static void on_a_full_disk_files_go_without_being_renamed(void **state)
{
    struct world *world = *state;

    fill_segments(world);
    /* The first call renames the start mark, and the second the oldest .log. */
    world->faults.fail_at = world->faults.calls + 2;
    world->faults.fail_with = STATUS_NO_SPACE;
    assert_int_equal(partition_log_delete_before(world->log, 8, 20), STATUS_OK);
    assert_true(world->faults.failed);
    assert_int_equal(partition_log_start_offset(world->log), 8);
    world_work(world);
    assert_int_equal(world_count_files(world, ".log"), 3);
    assert_int_equal(world_count_files(world, ".log.deleted"), 1);
    world_check_contents(world);
    world_maintain(world, world->wall_ms + 1000, 20);
    world_work(world);
    assert_int_equal(world_count_files(world, ".deleted"), 0);
    world_stop(world);
    world_open(world, true);
    assert_int_equal(partition_log_start_offset(world->log), 8);
    world_check_contents(world);
}

static void a_reader_keeps_its_slice_while_the_segment_goes(void **state)
{
    struct world *world = *state;
    struct log_slice slice;
    struct bytes bytes;

    fill_segments(world);
    assert_int_equal(partition_log_read(world->log, 0, 4, 1 << 20, true, &slice), STATUS_OK);
    assert_int_equal(partition_log_delete_before(world->log, 8, 20), STATUS_OK);
    world_maintain(world, world->wall_ms + 5000, 20);
    world_work(world);
    bytes = slice_take(&slice);
    assert_memory_equal(bytes.data, world->sent[0].bytes.data, world->sent[0].bytes.size);
    memory_free((void *)(uintptr_t)bytes.data);
}

static void closed_segments_of_class_memory_are_synced_later(void **state)
{
    struct world *world = *state;
    uint64_t syncs;

    world->config.durability = DURABILITY_MEMORY;
    world->config.segment_bytes = 800;
    world_open(world, false);
    syncs = world->memory.syncs;
    world_fill(world, 20, 120);
    world_work(world);
    assert_int_equal(partition_log_segment_count(world->log), 5);
    world_maintain(world, world->wall_ms + 29999, 20);
    world_work(world);
    assert_int_equal(world->memory.syncs, syncs);
    assert_int_equal(partition_log_durable_end(world->log), 0);
    assert_false(partition_log_quiet(world->log));
    world_maintain(world, world->wall_ms + 30000, 20);
    world_work(world);
    assert_true(world->memory.syncs > syncs);
    assert_int_equal(partition_log_durable_end(world->log), 16);
}

/* A recovery point at the log start offset would make the segment's unsynced head count as damage. */
static void a_killed_process_leaves_trimmed_records_unsynced(void **state)
{
    struct world *world = *state;

    world->config.durability = DURABILITY_MEMORY;
    world_open(world, false);
    world_fill(world, 20, 120);
    assert_int_equal(partition_log_delete_before(world->log, 3, 20), STATUS_OK);
    world_work(world);
    world->log_start = 3;
    world_crash(world, MEMORY_CRASH_KILLS);
    world->kept = true;
    world_open(world, false);
    assert_int_equal(partition_log_start_offset(world->log), 3);
    assert_int_equal(partition_log_durable_end(world->log), 0);
}

static void closed_segments_of_other_classes_are_synced_at_once(void **state)
{
    struct world *world = *state;

    world->config.durability = DURABILITY_INTERVAL;
    world->config.segment_bytes = 800;
    world_open(world, false);
    world_fill(world, 20, 120);
    world_work(world);
    assert_int_equal(partition_log_durable_end(world->log), 16);
}

static void a_class_that_becomes_stricter_has_closed_segments_synced(void **state)
{
    struct world *world = *state;

    world->config.durability = DURABILITY_MEMORY;
    world->config.segment_bytes = 800;
    world_open(world, false);
    world_fill(world, 20, 120);
    world->config.durability = DURABILITY_INTERVAL;
    partition_log_configure(world->log, &world->config);
    world_maintain(world, world->wall_ms + 1, 20);
    world_work(world);
    assert_int_equal(partition_log_durable_end(world->log), 16);
}

static void age_counts_from_a_segments_newest_record(void **state)
{
    struct world *world = *state;

    world->config.retention_ms = 100000;
    fill_segments(world);
    assert_false(world_maintain(world, 1003 + 100000, 20));
    assert_true(world_maintain(world, 1004 + 100000, 20));
    assert_int_equal(partition_log_start_offset(world->log), 4);
    world_check_contents(world);
}

/* Records may say any time. One that is still to come does not keep its segment until then, or for ever. */
static void a_time_to_come_does_not_keep_a_segment(void **state)
{
    struct world *world = *state;
    const struct batch_recipe late = recipe(10, INT64_MAX);

    world->config.retention_ms = 100000;
    world_open(world, false);
    assert_int_equal(world_append(world, &late, NULL), APPEND_OK);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    assert_true(world_sync(world));
    world_stop(world);
    world->wall_ms += 50000;
    world_open(world, true);
    assert_false(world_maintain(world, world->wall_ms + 50000, 1));
    assert_true(world_maintain(world, world->wall_ms + 50001, 1));
    assert_int_equal(partition_log_start_offset(world->log), 1);
}

/* Who has just written old records sees them until the node looks for old ones: not a second later. */
static void care_alone_deletes_nothing_that_is_old(void **state)
{
    struct world *world = *state;
    struct log_expired expired;

    world->config.retention_ms = 1000;
    fill_segments(world);
    assert_false(partition_log_maintain(world->log, 100000, 20));
    assert_int_equal(partition_log_start_offset(world->log), 0);
    assert_true(partition_log_retain(world->log, 100000, 20, &expired));
    assert_int_equal(expired.segments, 5);
    assert_true(expired.old);
    assert_true(expired.bytes > 5 * 4 * 120);
    assert_int_equal(partition_log_start_offset(world->log), 20);
    /* What waits for its turn is not told again. */
    assert_false(partition_log_retain(world->log, 100000, 20, &expired));
    assert_int_equal(expired.segments, 0);
}

static void committed_records_expire_inside_a_segment(void **state)
{
    struct world *world = *state;

    world->config.retention_ms = 1000;
    fill_segments(world);
    assert_false(partition_log_expire_committed(world->log, 0, 18));
    assert_true(partition_log_expire_committed(world->log, 100000, 18));
    assert_int_equal(partition_log_start_offset(world->log), 18);
    assert_false(partition_log_expire_committed(world->log, 100000, 18));
}

static void a_log_that_is_old_as_a_whole_is_emptied(void **state)
{
    struct world *world = *state;

    world->config.retention_ms = 1000;
    fill_segments(world);
    assert_true(world_maintain(world, 100000, 20));
    assert_int_equal(partition_log_start_offset(world->log), 20);
    assert_int_equal(partition_log_end_offset(world->log), 20);
    world_work(world);
    assert_int_equal(partition_log_segment_count(world->log), 1);
    assert_int_equal(partition_log_size(world->log), 0);
    world_fill(world, 3, 10);
    assert_int_equal(partition_log_end_offset(world->log), 23);
    world_check_contents(world);
    world_stop(world);
    world_open(world, true);
    assert_int_equal(partition_log_start_offset(world->log), 20);
    world_check_contents(world);
}

static void a_clock_before_1970_stands_at_1970(void **state)
{
    struct world *world = *state;

    world->wall_ms = -157679988748;
    assert_int_equal(env_wall_ms(&world->env), 0);
    world->wall_ms = 1;
    assert_int_equal(env_wall_ms(&world->env), 1);
}

static void size_keeps_at_least_what_is_configured(void **state)
{
    struct world *world = *state;
    uint64_t size;

    fill_segments(world);
    size = partition_log_size(world->log);
    world->config.retention_bytes = (int64_t)size - 1;
    partition_log_configure(world->log, &world->config);
    assert_false(world_maintain(world, world->wall_ms, 20));
    world->config.retention_bytes = (int64_t)(size / 5 * 3);
    partition_log_configure(world->log, &world->config);
    assert_true(world_maintain(world, world->wall_ms, 20));
    assert_int_equal(partition_log_start_offset(world->log), 8);
    world->config.retention_bytes = 0;
    partition_log_configure(world->log, &world->config);
    assert_true(world_maintain(world, world->wall_ms, 20));
    assert_int_equal(partition_log_start_offset(world->log), 20);
}

static void a_log_that_is_only_compacted_keeps_everything(void **state)
{
    struct world *world = *state;

    world->config.retention_ms = 1;
    world->config.retention_bytes = 1;
    world->config.delete_old = false;
    fill_segments(world);
    assert_false(world_maintain(world, world->wall_ms, 20));
    assert_int_equal(partition_log_segment_count(world->log), 5);
}

static void an_aged_segment_rolls_without_an_append(void **state)
{
    struct world *world = *state;

    world->config.segment_ms = 5000;
    world_open(world, false);
    world_maintain(world, world->wall_ms + 6000, 0);
    assert_int_equal(partition_log_segment_count(world->log), 1); /* empty: nothing to close */
    world_fill(world, 1, 10);
    world_maintain(world, world->wall_ms + 5000, 0);
    assert_int_equal(partition_log_segment_count(world->log), 1);
    world_maintain(world, world->wall_ms + 5001, 0);
    assert_int_equal(partition_log_segment_count(world->log), 2);
    /* Old records do not make the new one roll again and again. */
    world_fill(world, 1, 10);
    world_maintain(world, world->wall_ms + 10, 0);
    assert_int_equal(partition_log_segment_count(world->log), 2);
}

static void a_lost_time_index_does_not_make_records_older(void **state)
{
    struct world *world = *state;
    struct buffer *index;

    world->config.retention_ms = 100;
    fill_segments(world);
    world_stop(world);
    index = memory_disk_contents(&world->memory, world_path("00000000000000000000.timeindex"));
    memset(index->data, 0, index->size);
    world_open(world, true);
    assert_false(world_maintain(world, 1100, 20));
    assert_int_equal(partition_log_start_offset(world->log), 0);
}

/* After a power cut between the two names there would be no segment, and offsets would begin anew. */
static void the_last_records_go_when_what_follows_them_has_a_durable_name(void **state)
{
    struct world *world = *state;

    world->config.retention_ms = 1000;
    world_open(world, false);
    world_fill(world, 3, 10);
    assert_true(world_sync(world));
    assert_true(world_maintain(world, 100000, 3));
    assert_int_equal(partition_log_start_offset(world->log), 3);
    assert_int_equal(world_count_files(world, ".log"), 2);
    assert_int_equal(world_count_files(world, ".log.deleted"), 0);
    world_work(world);
    assert_int_equal(world_count_files(world, ".log"), 1);
    assert_int_equal(world_count_files(world, ".log.deleted"), 1);
    world_fill(world, 1, 10);
    assert_int_equal(partition_log_end_offset(world->log), 4);
}

static void a_cut_takes_records_and_segments_behind_it(void **state)
{
    struct world *world = *state;

    fill_segments(world);
    for (int64_t offset = 19; offset >= 0; offset -= 3) {
        assert_int_equal(partition_log_truncate(world->log, offset), STATUS_OK);
        world_forget_from(world, offset);
        assert_int_equal(partition_log_end_offset(world->log), offset);
        assert_int_equal(partition_log_written_end(world->log), offset);
        assert_true(partition_log_durable_end(world->log) <= offset);
        world_check_contents(world);
        world_fill(world, 1, 50);
        world_check_contents(world);
    }
    assert_int_equal(partition_log_segment_count(world->log), 1);
    assert_true(world_sync(world));
    world_crash(world, MEMORY_CRASH_LOSES);
    world_open(world, false);
    world_check_contents(world);
}

static void a_cut_in_a_batch_takes_all_of_it(void **state)
{
    struct world *world = *state;
    struct batch_recipe made = recipe(10, 1000);

    made.records = 5;
    world_open(world, false);
    assert_int_equal(world_append(world, &made, NULL), APPEND_OK);
    assert_int_equal(world_append(world, &made, NULL), APPEND_OK);
    assert_int_equal(partition_log_truncate(world->log, 7), STATUS_OK);
    assert_int_equal(partition_log_end_offset(world->log), 5);
    world_forget_from(world, 5);
    world_check_contents(world);
    assert_int_equal(partition_log_truncate(world->log, 6), STATUS_OK);
    assert_int_equal(partition_log_end_offset(world->log), 5);
}

static void a_cut_in_the_batch_that_holds_the_start_leaves_an_empty_log(void **state)
{
    struct world *world = *state;
    struct batch_recipe made = recipe(10, 1000);

    made.records = 5;
    world_open(world, false);
    assert_int_equal(world_append(world, &made, NULL), APPEND_OK);
    assert_int_equal(world_append(world, &made, NULL), APPEND_OK);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    assert_int_equal(partition_log_delete_before(world->log, 6, 10), STATUS_OK);
    assert_int_equal(partition_log_truncate(world->log, 8), STATUS_OK);
    world_forget_from(world, 0);
    assert_int_equal(partition_log_start_offset(world->log), 5);
    assert_int_equal(partition_log_end_offset(world->log), 5);
    assert_int_equal(partition_log_durable_end(world->log), 5);
    assert_int_equal(world_append(world, &made, NULL), APPEND_OK);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    world_check_contents(world);
}

/* Two records, a gap as compaction leaves it, and one more at offset 5. */
static void fill_around_gap(struct world *world)
{
    const struct batch_recipe made = recipe(10, 1000);
    struct space batch = batch_of_recipe(&made);

    world_open(world, false);
    world_fill(world, 2, 10);
    batch_assign(batch, 5, 2);
    assert_int_equal(partition_log_append_copy(world->log, bytes_of(batch.data, batch.size)), STATUS_OK);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    memory_free(batch.data);
}

/* What lies at `offset` is a batch that every reader takes, without a record. */
static void check_filled(struct world *world, int64_t offset)
{
    const struct batch_limits limits = batch_limits_none(BATCH_FROM_LOG);
    struct batch_header header;
    struct log_slice slice;
    struct bytes batch;

    assert_int_equal(partition_log_read(world->log, offset, partition_log_end_offset(world->log), 1, true, &slice),
                     STATUS_OK);
    batch = slice_take(&slice);
    assert_int_equal(batch_validate(batch, &limits, &header), BATCH_ERROR_NONE);
    assert_int_equal(header.base_offset, offset);
    assert_int_equal(header.record_count, 0);
    memory_free((void *)(uintptr_t)batch.data);
}

/* Else the next start would give these offsets again, and show what was deleted up to there. */
static void a_cut_behind_a_gap_keeps_the_offsets_in_it(void **state)
{
    struct world *world = *state;

    for (int clean = 0; clean < 2; clean++) {
        fill_around_gap(world);
        assert_int_equal(partition_log_truncate(world->log, 5), STATUS_OK);
        assert_int_equal(partition_log_end_offset(world->log), 5);
        check_filled(world, 2);
        assert_int_equal(partition_log_delete_before(world->log, 5, 5), STATUS_OK);
        assert_true(world_sync(world));
        if (clean == 1) {
            world_stop(world);
        } else {
            world->recovery_point = partition_log_durable_end(world->log);
            world->log_start = partition_log_start_offset(world->log);
            world_crash(world, MEMORY_CRASH_LOSES);
        }
        world_open(world, clean == 1);
        assert_int_equal(partition_log_start_offset(world->log), 5);
        assert_int_equal(partition_log_end_offset(world->log), 5);
        assert_int_equal(partition_log_restart(world->log, 0), STATUS_OK);
        world_forget_from(world, 0);
        world_stop(world);
    }
}

static void a_cut_behind_a_gap_that_holds_the_start_leaves_an_empty_log(void **state)
{
    struct world *world = *state;

    fill_around_gap(world);
    assert_int_equal(partition_log_delete_before(world->log, 3, 6), STATUS_OK);
    assert_int_equal(partition_log_truncate(world->log, 5), STATUS_OK);
    world_forget_from(world, 0);
    assert_int_equal(partition_log_start_offset(world->log), 5);
    assert_int_equal(partition_log_end_offset(world->log), 5);
    world_fill(world, 1, 10);
    world_check_contents(world);
}

struct cut_answer {
    struct log_sync sync;
    int count;
    enum status status;
};

static void cut_answered(struct log_sync *sync, enum status status)
{
    struct cut_answer *answer = CONTAINER_OF(sync, struct cut_answer, sync);

    answer->count++;
    answer->status = status;
}

static void who_waits_for_cut_records_is_told(void **state)
{
    struct world *world = *state;
    struct cut_answer cut = {.sync.offset = 10, .sync.done = cut_answered};
    struct cut_answer kept = {.sync.offset = 4, .sync.done = cut_answered};

    world_open(world, false);
    world_fill(world, 10, 10);
    partition_log_sync(world->log, &kept.sync);
    partition_log_sync(world->log, &cut.sync);
    assert_int_equal(partition_log_truncate(world->log, 6), STATUS_OK);
    world_work(world);
    assert_int_equal(cut.count, 1);
    assert_int_equal(cut.status, STATUS_OUT_OF_RANGE);
    assert_int_equal(kept.count, 1);
    assert_int_equal(kept.status, STATUS_OK);
    assert_int_equal(partition_log_durable_end(world->log), 6);
    world_forget_from(world, 6);
}

static void starting_over_leaves_nothing(void **state)
{
    struct world *world = *state;

    world->leader_epoch = 3;
    fill_segments(world);
    assert_int_equal(partition_log_restart(world->log, 1000), STATUS_OK);
    world_forget_from(world, 0);
    assert_int_equal(partition_log_start_offset(world->log), 1000);
    assert_int_equal(partition_log_end_offset(world->log), 1000);
    assert_int_equal(partition_log_latest_epoch(world->log), -1);
    assert_int_equal(world_count_files(world, ".snapshot"), 0);
    world_fill(world, 3, 10);
    assert_true(world_sync(world));
    world_crash(world, MEMORY_CRASH_LOSES);
    world->log_start = 0;
    world_open(world, false);
    assert_int_equal(partition_log_start_offset(world->log), 1000);
    assert_int_equal(partition_log_end_offset(world->log), 1003);
    world_check_contents(world);
}

static void a_cut_below_the_start_starts_over(void **state)
{
    struct world *world = *state;

    fill_segments(world);
    assert_int_equal(partition_log_delete_before(world->log, 10, 20), STATUS_OK);
    assert_int_equal(partition_log_truncate(world->log, 5), STATUS_OK);
    world_forget_from(world, 0);
    assert_int_equal(partition_log_start_offset(world->log), 5);
    assert_int_equal(partition_log_end_offset(world->log), 5);
}

static void a_retired_directory_frees_its_name_and_goes(void **state)
{
    struct world *world = *state;
    char renamed[DISK_PATH_MAX];
    uint64_t size;

    fill_segments(world);
    world_stop(world);
    assert_int_equal(partition_directory_retire(&world->memory.disk, WORLD_DIRECTORY, (struct uuid){{0xab, 1}},
                                                PARTITION_DIRECTORY_DELETE, renamed),
                     STATUS_OK);
    assert_string_equal(renamed, WORLD_DIRECTORY ".ab010000000000000000000000000000-delete");
    assert_int_equal(disk_file_size(&world->memory.disk, world_path("00000000000000000000.log"), &size),
                     STATUS_NOT_FOUND);
    world_forget_from(world, 0);
    world_open(world, true);
    assert_int_equal(partition_log_end_offset(world->log), 0);
    assert_int_equal(partition_directory_remove(&world->memory.disk, renamed), STATUS_OK);
    assert_int_equal(partition_directory_remove(&world->memory.disk, renamed), STATUS_OK);
}

int test_retention(void)
{
#define LOG_TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)
    const struct CMUnitTest tests[] = {
        LOG_TEST(the_start_moves_into_a_segment_and_whole_ones_in_front_go),
        LOG_TEST(nothing_behind_the_high_watermark_is_deleted),
        LOG_TEST(files_are_renamed_one_by_one_and_removed_after_the_delay),
        LOG_TEST(a_log_without_durability_lets_go_of_some_at_a_time),
        LOG_TEST(files_go_after_the_delay_though_the_clock_is_put_back),
        LOG_TEST(retention_outlives_a_want_of_descriptors),
        LOG_TEST(on_a_full_disk_files_go_without_being_renamed),
        LOG_TEST(a_reader_keeps_its_slice_while_the_segment_goes),
        LOG_TEST(closed_segments_of_class_memory_are_synced_later),
        LOG_TEST(a_killed_process_leaves_trimmed_records_unsynced),
        LOG_TEST(closed_segments_of_other_classes_are_synced_at_once),
        LOG_TEST(a_class_that_becomes_stricter_has_closed_segments_synced),
        LOG_TEST(a_trimmed_log_is_not_doubted_once_its_deleted_files_are_gone),
        LOG_TEST(a_trimmed_log_is_not_doubted_at_its_second_recovery),
        LOG_TEST(age_counts_from_a_segments_newest_record),
        LOG_TEST(a_time_to_come_does_not_keep_a_segment),
        LOG_TEST(care_alone_deletes_nothing_that_is_old),
        LOG_TEST(committed_records_expire_inside_a_segment),
        LOG_TEST(a_log_that_is_old_as_a_whole_is_emptied),
        LOG_TEST(the_last_records_go_when_what_follows_them_has_a_durable_name),
        LOG_TEST(a_clock_before_1970_stands_at_1970),
        LOG_TEST(size_keeps_at_least_what_is_configured),
        LOG_TEST(a_log_that_is_only_compacted_keeps_everything),
        LOG_TEST(an_aged_segment_rolls_without_an_append),
        LOG_TEST(a_lost_time_index_does_not_make_records_older),
        LOG_TEST(a_cut_takes_records_and_segments_behind_it),
        LOG_TEST(a_cut_in_a_batch_takes_all_of_it),
        LOG_TEST(a_cut_in_the_batch_that_holds_the_start_leaves_an_empty_log),
        LOG_TEST(a_cut_behind_a_gap_keeps_the_offsets_in_it),
        LOG_TEST(a_cut_behind_a_gap_that_holds_the_start_leaves_an_empty_log),
        LOG_TEST(who_waits_for_cut_records_is_told),
        LOG_TEST(starting_over_leaves_nothing),
        LOG_TEST(a_cut_below_the_start_starts_over),
        LOG_TEST(a_retired_directory_frees_its_name_and_goes),
    };

    return cmocka_run_group_tests_name("retention", tests, NULL, NULL);
}
