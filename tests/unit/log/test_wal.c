/* The write-ahead log: what it saves, when logs do without it, the life of its files, and replay of damaged ones.
 * Every wal_world_start checks that all acknowledged records are there. test_wal_sweeps.c has the crashes. */
#include "tests/unit/log/wal/wal_steps.h"

#include "common/env/disk_queue.h"
#include "common/env/durable_write.h"
#include "storage-node/log/wal/wal_state.h"

/* --- sharing --- */

static void one_sync_serves_many_partitions(void **state)
{
    struct wal_world *node = start(WAL_PARTITIONS_MAX, 1 << 20, 1 << 20);
    const uint64_t syncs = node->world->faults.syncs;

    (void)state;
    append_rounds(node, 10);
    assert_int_equal(node->world->faults.syncs - syncs, 10);
    assert_int_equal(node->counts.syncs, 10);
    assert_int_equal(node->counts.entries, 10 * WAL_PARTITIONS_MAX);
    wal_world_crash(node, MEMORY_CRASH_LOSES);
    assert_true(memory_disk_contents(&node->world->memory, SEGMENT)->size < (size_t)2 * SMALL);
    assert_true(wal_world_start(node));
    assert_true(node->replayed.bytes > (uint64_t)10 * WAL_PARTITIONS_MAX * SMALL);
    assert_int_equal(wal_files(node), 0);
    finish(node);
}

static void a_write_during_a_sync_waits_for_the_next_one(void **state)
{
    struct wal_world *node = start_one();
    struct wal_partition *partition = &node->partitions[0];

    (void)state;
    wal_append(node, partition, SMALL);
    wal_world_step(node, 0);
    assert_int_equal(partition->acked, 1);
    wal_append(node, partition, SMALL);
    wal_append(node, partition, SMALL);
    wal_world_step(node, 0);
    assert_int_equal(partition->acked, 2);
    wal_world_work(node);
    assert_int_equal(partition->acked, 4);
    assert_int_equal(node->counts.syncs, 2);
    finish(node);
}

/* --- own syncs --- */

static void large_writes_sync_their_segment(void **state)
{
    struct wal_world *node = start_one();

    (void)state;
    append_rounds(node, 1);
    append_to_all(node, 100000);
    assert_int_equal(node->counts.entries, 1);
    append_rounds(node, 3);
    assert_true(node->counts.entries > 1);
    finish(node);
}

static void a_disabled_log_leaves_no_file(void **state)
{
    struct wal_world *node = wal_world_create(1, 1 << 20);

    (void)state;
    node->file_bytes = 0;
    assert_true(wal_world_start(node));
    append_rounds(node, 5);
    assert_int_equal(wal_files(node) + permits(node), 0);
    finish(node);
}

static void other_durability_classes_do_not_use_it(void **state)
{
    static const enum durability classes[] = {DURABILITY_INTERVAL, DURABILITY_MEMORY};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(classes); i++) {
        struct wal_world *node = wal_world_create(1, 1 << 20);

        node->partitions[0].config.durability = classes[i];
        assert_true(wal_world_start(node));
        for (int j = 0; j < 5; j++) {
            wal_append(node, &node->partitions[0], SMALL);
            wal_world_work(node);
        }
        assert_int_equal(wal_files(node) + permits(node), 0);
        finish(node);
    }
}

static void without_space_for_a_frame_logs_sync_themselves_for_a_while(void **state)
{
    static const enum status failures[] = {STATUS_NO_SPACE, STATUS_NO_DESCRIPTORS};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(failures); i++) {
        struct wal_world *node = start_one();

        append_rounds(node, 2);
        wal_append(node, &node->partitions[0], SMALL);
        fail_call(node, 1, failures[i]);
        wal_world_work(node);
        assert_int_equal(node->partitions[0].acked, 4);
        assert_int_equal(wal_files(node), 0);
        append_rounds(node, 3);
        assert_int_equal(node->counts.entries, 3);
        wait_for_checkpoint(node);
        append_rounds(node, 1);
        assert_int_equal(node->counts.entries, 4);
        assert_int_equal(node->failures, 0);
        finish(node);
    }
}

static void a_slow_checkpoint_bounds_the_files(void **state)
{
    struct wal_world *node = start(1, 1 << 20, (uint64_t)4 * WAL_BLOCK);
    struct list *checkpoint;

    (void)state;
    append_rounds(node, 2);
    wal_append(node, &node->partitions[0], SMALL);
    wal_world_step(node, 0);
    wal_world_step(node, 0);
    assert_int_equal(node->counts.checkpoints, 1);
    checkpoint = list_take_first(&node->world->jobs);
    append_rounds(node, 30);
    assert_int_equal(node->counts.syncs, 3 + 7); /* with its header the second file has twice the limit */
    list_append(&node->world->jobs, checkpoint);
    wal_world_work(node);
    append_rounds(node, 1);
    assert_int_equal(node->counts.syncs, 3 + 7 + 1);
    finish(node);
}

/* --- checkpoints --- */

static void writebacks_are_spaced_by_the_bytes_logged(void **state)
{
    struct wal_world *node = start(4, 1 << 24, 1 << 24);
    struct file *segment;

    (void)state;
    assert_int_equal(disk_open(&node->world->faults.disk, SEGMENT, FILE_READ, &segment), STATUS_OK);
    for (int i = 1; i <= 6; i++) {
        append_to_all(node, 20000);
        assert_int_equal(shared_wal_write_back(node->wals[0], segment, WAL_BLOCK), i % 2 == 0);
    }
    file_unref(segment);
    finish(node);
}

/* --- zeros --- */

/* Each new length of the file renames its witness. */
static void only_small_frames_are_followed_by_zeros(void **state)
{
    for (size_t value_size = SMALL; value_size <= 10000; value_size *= 10) {
        struct wal_world *node = start(24, 1 << 26, 1 << 26);
        const struct wal_file *file = &node->wals[0]->group->writer.file;
        size_t extensions = 0;
        size_t lengths = 0;

        for (int i = 0; i < 80; i++) {
            const struct wal_file before = *file;

            append_to_all(node, value_size);
            extensions += i >= 40 && file->size > before.size ? 1 : 0;
            lengths += file->length > before.length ? 1 : 0;
            assert_int_equal(only_wal_file(node)->size, file->length);
        }
        assert_in_range(extensions, value_size < 10000 ? 0 : 30, value_size < 10000 ? 3 : 40);
        assert_in_range(lengths, 1, 16);
        finish(node);
    }
    (void)state;
}

/* Writes a frame that takes `ms`, and returns whether the loop has submitted it. */
static bool loop_submits_frame(struct wal_world *node, int64_t ms)
{
    wal_append(node, &node->partitions[0], SMALL);
    wal_world_step(node, 0);
    assert_false(list_empty(&node->worked));
    const bool submitted = LIST_ENTRY(node->worked.next, struct env_job, link)->work == durable_write_work;

    pass_time(node, ms);
    return submitted;
}

static void workers_write_the_frames_after_a_slow_one(void **state)
{
    struct wal_world *node = start_one();

    (void)state;
    node->world->env.disk_queues[0] = disk_queue_create(NULL); /* its estimate remembers the slow frame */
    append_rounds(node, 10); /* the next frames overwrite zeros */
    assert_true(loop_submits_frame(node, 19));
    assert_true(loop_submits_frame(node, 20));
    assert_false(loop_submits_frame(node, 1));
    pass_time(node, 2000);
    assert_true(loop_submits_frame(node, 1));
    finish(node);
}

/* --- failures --- */

static void a_failed_sync_acknowledges_nothing_and_keeps_the_files(void **state)
{
    struct wal_world *node = start_one();

    (void)state;
    append_rounds(node, 2);
    wal_append(node, &node->partitions[0], SMALL);
    fail_call(node, 2, STATUS_NO_SPACE); /* whatever a sync reports, the pages may be gone */
    wal_world_work(node);
    assert_int_equal(node->failures, 1);
    assert_int_equal(node->partitions[0].acked, 3);
    assert_int_equal(partition_log_failure(node->partitions[0].log), STATUS_IO);
    wait_for_checkpoint(node);
    wal_world_stop(node);
    assert_false(node->clean);
    assert_int_equal(wal_files(node), 1);
    finish(node);
}

static void a_checkpoint_that_learns_of_a_lost_write_keeps_the_files(void **state)
{
    struct wal_world *node = start_one();

    (void)state;
    append_rounds(node, 2);
    memory_disk_fail_writeback(&node->world->memory, SEGMENT);
    for (int i = 0; i < 4; i++) {
        wait_for_checkpoint(node);
    }
    assert_int_equal(node->failures, 1);
    wal_world_stop(node);
    cut_power(node);
    assert_true(node->replayed.bytes > 0);
    finish(node);
}

/* --- the files --- */

static void two_files_take_turns(void **state)
{
    struct wal_world *node = start(1, 1 << 20, (uint64_t)4 * WAL_BLOCK);
    uint64_t opened;

    (void)state;
    append_rounds(node, 6);
    opened = node->world->faults.opened_to_write;
    append_rounds(node, 10);
    assert_int_equal(node->counts.checkpoints, 5);
    assert_int_equal(wal_files(node), 2);
    assert_true(node->world->faults.opened_to_write - opened <= 2 + 4); /* the indexes, and a witness per reuse */
    cut_power(node);
    assert_int_equal(node->replayed.bytes, partition_log_size(node->partitions[0].log) / 17); /* no outdated frame */
    assert_false(node->replayed.damaged);
    finish(node);
}

static void an_idle_log_removes_its_files(void **state)
{
    struct wal_world *node = start(1, 1 << 20, (uint64_t)4 * WAL_BLOCK);

    (void)state;
    append_rounds(node, 4);
    assert_int_equal(wal_files(node), 2);
    for (int i = 0; i < 3; i++) {
        wait_for_checkpoint(node);
    }
    assert_int_equal(wal_files(node), 0);
    append_rounds(node, 1);
    assert_int_equal(wal_files(node), 1);
    finish(node);
}

static void a_short_pause_removes_no_file(void **state)
{
    struct wal_world *node = start(1, 1 << 20, (uint64_t)4 * WAL_BLOCK);

    (void)state;
    append_rounds(node, 1);
    pass_time(node, CHECKPOINT_MS - 1000);
    append_rounds(node, 5); /* the last one fills the second file */
    assert_int_equal(node->counts.checkpoints, 2);
    pass_time(node, 2000);
    assert_int_equal(wal_files(node), 2);
    append_rounds(node, 2);
    finish(node);
}

static void a_clean_shutdown_leaves_no_file(void **state)
{
    struct wal_world *node = start(3, 1 << 20, (uint64_t)4 * WAL_BLOCK);

    (void)state;
    append_rounds(node, 4);
    assert_int_equal(wal_files(node), 2);
    wal_world_stop(node);
    assert_true(node->clean);
    assert_int_equal(wal_files(node), 0);
    finish(node);
}

static void files_of_a_killed_process_are_replayed(void **state)
{
    struct wal_world *node = start_one();

    (void)state;
    append_rounds(node, 3);
    wal_checkpoint_recovery_point(&node->partitions[0]); /* so the start does not sync the segment */
    wal_world_crash(node, MEMORY_CRASH_KILLS);
    memory_disk_fail_writeback(&node->world->memory, SEGMENT); /* no descriptor is open to learn of it */
    assert_true(wal_world_start(node));
    assert_int_equal(wal_files(node), 0);
    wait_for_checkpoint(node);
    finish(node);
}

/* --- file systems --- */

static void it_is_not_used_where_the_sync_of_a_file_system_is_not_known_to_work(void **state)
{
    struct wal_world *node = wal_world_create(1, 1 << 20);

    (void)state;
    node->world->memory.ignores_sync_below = true;
    assert_true(wal_world_start(node));
    append_rounds(node, 5);
    wait_for_checkpoint(node);
    assert_false(shared_wal_available(node->wals[0]));
    finish(node);
}

/* More partitions than a replay syncs one by one have entries. */
static struct wal_world *crash_with_many_partitions(int rounds)
{
    struct wal_world *node = start(WAL_PARTITIONS_MAX, 1 << 20, 1 << 20);

    append_rounds(node, rounds);
    wal_world_crash(node, MEMORY_CRASH_LOSES);
    return node;
}

static void replay_and_cut_power(struct wal_world *node)
{
    struct wal_replay_result result;

    assert_int_equal(wal_replay(&node->world->faults.disk, DATA, NULL, &result), STATUS_OK);
    assert_int_equal(result.files, 1);
    assert_int_equal(wal_files(node), 0);
    finish(node);
}

static void it_is_replayed_where_it_is_not_used_any_more(void **state)
{
    struct wal_world *node = crash_with_many_partitions(2);

    (void)state;
    node->world->memory.ignores_sync_below = true;
    replay_and_cut_power(node);
}

static void a_replay_survives_a_failed_sync_of_the_file_system(void **state)
{
    struct wal_world *node = crash_with_many_partitions(2);
    const uint64_t before = node->world->faults.calls;
    struct wal_replay_result result;

    (void)state;
    assert_int_equal(wal_replay(&node->world->faults.disk, DATA, NULL, &result), STATUS_OK);
    const uint64_t calls = node->world->faults.calls - before;

    wal_world_destroy(node);
    node = crash_with_many_partitions(2);
    fail_call(node, calls - 5, STATUS_IO); /* only the durable removals of the witness and the file follow */
    replay_and_cut_power(node);
}

static void a_replay_opens_and_writes_each_segment_once(void **state)
{
    struct wal_world *node = crash_with_many_partitions(20);
    const struct fault_disk before = node->world->faults;
    struct wal_replay_result result;

    (void)state;
    assert_int_equal(wal_replay(&node->world->faults.disk, DATA, NULL, &result), STATUS_OK);
    assert_int_equal(node->world->faults.opened_to_write - before.opened_to_write, WAL_PARTITIONS_MAX);
    assert_int_equal(node->world->faults.writes - before.writes, WAL_PARTITIONS_MAX);
    finish(node);
}

/* --- failed writebacks --- */

/* Offsets 1 to 3 are only in the write-ahead log, and the cache has closed the segment. */
static struct wal_world *start_with_failed_writeback(void)
{
    struct wal_world *node = start(1, 1500, 1 << 20);

    append_rounds(node, 3);
    wal_world_wait(node, CHECKPOINT_MS - 1000);
    memory_disk_fail_writeback(&node->world->memory, SEGMENT);
    return node;
}

static void a_roll_after_a_failed_writeback_keeps_the_permit(void **state)
{
    struct wal_world *node = start_with_failed_writeback();

    (void)state;
    wal_append(node, &node->partitions[0], 1400);
    wal_world_work(node);
    assert_int_equal(partition_log_failure(node->partitions[0].log), STATUS_IO);
    wait_for_checkpoint(node); /* the roll has heard of the error first, through the same descriptor */
    assert_int_equal(node->failures, 1);
    finish(node);
}

static void a_truncation_after_a_failed_writeback_keeps_the_permit(void **state)
{
    struct wal_world *node = start_with_failed_writeback();

    (void)state;
    wal_truncate(node, &node->partitions[0], 3);
    assert_int_equal(permits(node), 1);
    wait_for_checkpoint(node);
    finish(node);
}

static void a_shutdown_after_a_failed_writeback_keeps_the_files(void **state)
{
    struct wal_world *node = start_with_failed_writeback();

    (void)state;
    wal_world_stop(node);
    assert_false(node->clean);
    finish(node);
}

static void the_error_of_another_file_is_no_failure(void **state)
{
    struct wal_world *node = start(3, 1 << 20, 1 << 20);

    (void)state;
    append_rounds(node, 2);
    node->world->memory.losses++;
    wal_world_wait(node, CHECKPOINT_MS);
    env_run_hooks(&node->world->env);
    pass_time(node, CHECKPOINT_MS / 2); /* the checkpoint is late, and syncs the file system */
    assert_int_equal(node->foreign_errors, 1);
    assert_int_equal(node->failures, 0);
    append_rounds(node, 2);
    node->world->memory.losses++;
    wal_world_stop(node);
    assert_true(node->clean);
    finish(node);
}

static void the_error_of_a_segment_pinned_during_a_checkpoint_is_a_failure(void **state)
{
    struct wal_world *node = start(3, 1 << 20, 1 << 20);

    (void)state;
    wal_append(node, &node->partitions[1], SMALL);
    wal_append(node, &node->partitions[2], SMALL);
    wal_world_work(node);
    wal_world_wait(node, CHECKPOINT_MS);
    env_run_hooks(&node->world->env); /* the checkpoint begins, and does not cover partition 0 */
    wal_world_step(node, 0);          /* it syncs one segment */
    wal_append(node, &node->partitions[0], SMALL);
    memory_disk_fail_writeback(&node->world->memory, SEGMENT);
    pass_time(node, CHECKPOINT_MS / 2); /* it is late, and syncs the file system */
    assert_int_equal(node->foreign_errors, 1);
    wait_for_checkpoint(node);
    assert_int_equal(node->failures, 1);
    finish(node);
}

static void the_segment_of_a_deleted_log_is_closed_at_once(void **state)
{
    struct wal_world *node = start_one();

    (void)state;
    append_rounds(node, 2);
    assert_int_equal(node->counts.checkpoints, 0);
    wal_recreate(node, &node->partitions[0]);
    wal_world_work(node);
    assert_int_equal(node->counts.checkpoints, 1);
    finish(node);
}

static void an_idle_log_of_class_memory_learns_of_a_failed_writeback(void **state)
{
    struct wal_world *node = wal_world_create(1, 1500);
    struct wal_partition *partition = &node->partitions[0];

    (void)state;
    partition->config.durability = DURABILITY_MEMORY;
    assert_true(wal_world_start(node));
    wal_append(node, partition, SMALL);
    wait_for_checkpoint(node);
    memory_disk_fail_writeback(&node->world->memory, SEGMENT);
    wal_append(node, partition, 1400);
    wait_for_checkpoint(node);
    assert_int_equal(partition_log_failure(partition->log), STATUS_IO);
    wal_world_destroy(node);
}

static void pinned_segments_are_limited_and_closed_after_a_checkpoint(void **state)
{
    struct wal_world *node = wal_world_create(WAL_PARTITIONS_MAX, 1 << 20);

    (void)state;
    file_cache_destroy(node->world->cache);
    node->world->cache = file_cache_create(&node->world->faults.disk, 40);
    assert_true(wal_world_start(node));
    append_rounds(node, 2);
    assert_int_equal(node->counts.entries, 30);
    assert_in_range(node->world->faults.open_files, 30, 40 + WAL_DIRECTORIES + 1);
    for (int i = 0; i < 3; i++) {
        wait_for_checkpoint(node);
    }
    assert_int_equal(node->world->faults.open_files, WAL_DIRECTORIES);
    finish(node);
}

/* --- permits --- */

static void truncated_records_are_not_replayed(void **state)
{
    struct wal_world *node = start_one();

    (void)state;
    append_rounds(node, 6);
    wal_truncate(node, &node->partitions[0], 3);
    assert_int_equal(permits(node), 0);
    append_rounds(node, 2);
    cut_power(node);
    assert_int_equal(partition_log_end_offset(node->partitions[0].log), 5);
    finish(node);
}

/* Gives the partition a sealed segment that has a permit and entries, and that class memory leaves unsynced. A move
 * then syncs it, but fails. */
static struct wal_world *start_with_failed_move(void)
{
    struct wal_world *node = start(1, 1500, 1 << 20);
    struct wal_partition *partition = &node->partitions[0];

    append_rounds(node, 7);
    partition->config.durability = DURABILITY_MEMORY;
    partition_log_configure(partition->log, &partition->config);
    wal_append(node, partition, SMALL);
    wal_world_work(node);
    assert_int_equal(partition_log_segment_count(partition->log), 2);
    assert_int_equal(permits(node), 1);
    wal_move(node, partition, true);
    assert_non_null(partition->log);
    return node;
}

static void a_log_is_written_to_after_a_failed_move(void **state)
{
    struct wal_world *node = start_with_failed_move();

    (void)state;
    node->partitions[0].config.durability = DURABILITY_FSYNC;
    partition_log_configure(node->partitions[0].log, &node->partitions[0].config);
    append_rounds(node, 3);
    finish(node);
}

static void a_segment_that_is_compacted_after_a_failed_move_is_not_replayed(void **state)
{
    struct wal_world *node = start_with_failed_move();
    struct wal_partition *partition = &node->partitions[0];

    (void)state;
    partition->config.compact = true;
    partition->config.max_compaction_lag_ms = INT64_MAX;
    partition_log_configure(partition->log, &partition->config);
    wal_world_work(node);
    wal_compact(node, partition);
    assert_int_not_equal(partition->records[0].state, RECORD_PRESENT);
    assert_int_equal(disk_sync_directory(&node->world->memory.disk, PARTITION), STATUS_OK);
    cut_power(node);
    assert_int_equal(node->replayed.bytes, 0);
    finish(node);
}

/* An entry can be durable before an earlier write that has a sync of its own. The replay then leaves a hole, the log
 * ends there, and other records take the entry's place. So the file and the permit must be gone for good. */
static void a_file_with_an_entry_after_a_hole_is_replayed_only_once(void **state)
{
    struct wal_world *node = start_one();
    struct wal_partition *partition = &node->partitions[0];
    struct wal_replay_result result;

    (void)state;
    append_rounds(node, 1);
    node->wals[0]->enabled = false;
    wal_append(node, partition, SMALL);
    node->wals[0]->enabled = true;
    wal_append(node, partition, SMALL);
    wal_world_step(node, 3); /* the last job: the frame's */
    wal_world_step(node, 0); /* its completion */
    assert_int_equal(node->counts.syncs, 2);
    assert_int_equal(partition->acked, 2); /* nothing is acknowledged past the earlier write */
    wal_world_crash(node, MEMORY_CRASH_LOSES);
    assert_int_equal(wal_replay(&node->world->faults.disk, DATA, NULL, &result), STATUS_OK);
    /* This disk makes all names durable with any directory, so the power must fail before a partition is opened. */
    wal_world_crash(node, MEMORY_CRASH_LOSES);
    assert_int_equal(wal_files(node), 0);
    assert_true(wal_world_start(node));
    assert_int_equal(partition->end, 2);
    assert_int_equal(permits(node), 0);
    append_rounds(node, 3);
    finish(node);
}

/* --- damage --- */

/* Offset 0 is in the segment, and offsets 1 to 4 only in the frames of blocks 1 to 4. The recovery point is after
 * them. The power then fails. */
static struct wal_world *crash_with_four_frames(void)
{
    struct wal_world *node = start_one();

    append_rounds(node, 4);
    wal_checkpoint_recovery_point(&node->partitions[0]);
    wal_world_crash(node, MEMORY_CRASH_LOSES);
    return node;
}

static void expect_recovery(struct wal_world *node, int64_t end, bool reported)
{
    node->partitions[0].acked = end;
    assert_true(wal_world_start(node));
    assert_int_equal(node->replayed.damaged, reported);
    assert_int_equal(partition_log_may_lack_records(node->partitions[0].log), reported);
    assert_int_equal(partition_log_end_offset(node->partitions[0].log), end);
    assert_int_equal(wal_files(node), 0);
    append_rounds(node, 3);
    finish(node);
}

static void entries_follow_a_partition_that_was_moved_by_hand(void **state)
{
    struct wal_world *node = crash_with_four_frames();
    struct disk *disk = &node->world->memory.disk;

    (void)state;
    assert_int_equal(disk_rename(disk, PARTITION, "/other/events-0"), STATUS_OK);
    assert_int_equal(disk_sync_directory(disk, "/other"), STATUS_OK);
    node->partitions[0].directory = 1;
    assert_true(wal_world_start(node));
    assert_int_equal(partition_log_end_offset(node->partitions[0].log), 5);
    finish(node);
}

static void check_damage(size_t position, int64_t end, bool reported)
{
    struct wal_world *node = crash_with_four_frames();

    only_wal_file(node)->data[position] ^= 0x10;
    expect_recovery(node, end, reported);
}

/* In the checksum, the salt, the size (twice), an entry's header and its data. */
static const size_t FRAME_POSITIONS[] = {0, 4, 12, 14, WAL_FRAME_HEADER_SIZE, 150};

static void a_torn_last_frame_is_the_end_of_the_log(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(FRAME_POSITIONS); i++) {
        check_damage((size_t)4 * WAL_BLOCK + FRAME_POSITIONS[i], 4, false);
    }
}

static void damage_before_a_valid_frame_is_reported(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(FRAME_POSITIONS); i++) {
        check_damage((size_t)2 * WAL_BLOCK + FRAME_POSITIONS[i], 2, true);
    }
}

static void a_damaged_header_costs_nothing(void **state)
{
    (void)state;
    for (size_t position = 0; position < 16; position++) {
        check_damage(position, 5, false);
    }
}

static void a_header_that_reads_as_zeros_costs_nothing(void **state)
{
    struct wal_world *node = crash_with_four_frames();

    (void)state;
    memset(only_wal_file(node)->data, 0, WAL_BLOCK);
    expect_recovery(node, 5, false);
}

static void damage_to_both_the_header_and_the_first_frame_is_reported(void **state)
{
    struct wal_world *node = crash_with_four_frames();

    (void)state;
    only_wal_file(node)->data[5] ^= 1;
    only_wal_file(node)->data[WAL_BLOCK + 50] ^= 1;
    expect_recovery(node, 1, true);
}

static void zeros_over_the_header_and_the_first_frame_are_reported(void **state)
{
    struct wal_world *node = crash_with_four_frames();

    (void)state;
    memset(only_wal_file(node)->data, 0, (size_t)2 * WAL_BLOCK);
    expect_recovery(node, 1, true);
}

static void damage_to_padding_costs_nothing(void **state)
{
    (void)state;
    check_damage(100, 5, false);
    check_damage((size_t)3 * WAL_BLOCK - 1, 5, false);
}

static void a_missing_short_older_or_unreadable_file_is_reported(void **state)
{
    struct wal_world *node = crash_with_four_frames();
    char path[DISK_PATH_MAX];

    (void)state;
    assert_int_equal(wal_world_files(node, DATA, WAL_FILE_PREFIX, path), 1);
    assert_int_equal(disk_remove(&node->world->memory.disk, path), STATUS_OK);
    expect_recovery(node, 1, true);
    for (int64_t blocks = 0; blocks <= 4; blocks++) {
        node = crash_with_four_frames();
        only_wal_file(node)->size = (size_t)blocks * WAL_BLOCK;
        expect_recovery(node, blocks > 0 ? blocks : 1, true);
    }
    node = crash_with_four_frames();
    wal_header_write(only_wal_file(node)->data, 1); /* as before the file's reuse */
    expect_recovery(node, 1, true);
    node = crash_with_four_frames();
    node->world->faults.bad_byte = (uint64_t)4 * WAL_BLOCK;
    assert_int_equal(wal_replay(&node->world->faults.disk, DATA, NULL, &node->replayed), STATUS_OK);
    assert_true(node->replayed.damaged && node->replayed.bytes > 0);
    wal_world_destroy(node);
}

static void a_replay_that_fails_keeps_the_files(void **state)
{
    uint64_t at = 0;

    (void)state;
    for (bool failed = true; failed;) {
        struct wal_world *node = crash_with_four_frames();
        struct wal_replay_result result;

        fail_call(node, ++at, STATUS_NO_SPACE);
        const enum status status = wal_replay(&node->world->faults.disk, DATA, NULL, &result);

        assert_true(status == STATUS_NO_SPACE || wal_files(node) == 0);
        failed = node->world->faults.failed;
        finish(node);
    }
    assert_true(at > 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_sync_serves_many_partitions),
        cmocka_unit_test(a_write_during_a_sync_waits_for_the_next_one),
        cmocka_unit_test(large_writes_sync_their_segment),
        cmocka_unit_test(a_disabled_log_leaves_no_file),
        cmocka_unit_test(other_durability_classes_do_not_use_it),
        cmocka_unit_test(without_space_for_a_frame_logs_sync_themselves_for_a_while),
        cmocka_unit_test(a_slow_checkpoint_bounds_the_files),
        cmocka_unit_test(writebacks_are_spaced_by_the_bytes_logged),
        cmocka_unit_test(only_small_frames_are_followed_by_zeros),
        cmocka_unit_test(workers_write_the_frames_after_a_slow_one),
        cmocka_unit_test(a_failed_sync_acknowledges_nothing_and_keeps_the_files),
        cmocka_unit_test(a_checkpoint_that_learns_of_a_lost_write_keeps_the_files),
        cmocka_unit_test(two_files_take_turns),
        cmocka_unit_test(an_idle_log_removes_its_files),
        cmocka_unit_test(a_short_pause_removes_no_file),
        cmocka_unit_test(a_clean_shutdown_leaves_no_file),
        cmocka_unit_test(files_of_a_killed_process_are_replayed),
        cmocka_unit_test(it_is_not_used_where_the_sync_of_a_file_system_is_not_known_to_work),
        cmocka_unit_test(it_is_replayed_where_it_is_not_used_any_more),
        cmocka_unit_test(a_replay_survives_a_failed_sync_of_the_file_system),
        cmocka_unit_test(a_replay_opens_and_writes_each_segment_once),
        cmocka_unit_test(a_roll_after_a_failed_writeback_keeps_the_permit),
        cmocka_unit_test(a_truncation_after_a_failed_writeback_keeps_the_permit),
        cmocka_unit_test(a_shutdown_after_a_failed_writeback_keeps_the_files),
        cmocka_unit_test(the_error_of_another_file_is_no_failure),
        cmocka_unit_test(the_error_of_a_segment_pinned_during_a_checkpoint_is_a_failure),
        cmocka_unit_test(the_segment_of_a_deleted_log_is_closed_at_once),
        cmocka_unit_test(an_idle_log_of_class_memory_learns_of_a_failed_writeback),
        cmocka_unit_test(pinned_segments_are_limited_and_closed_after_a_checkpoint),
        cmocka_unit_test(truncated_records_are_not_replayed),
        cmocka_unit_test(a_log_is_written_to_after_a_failed_move),
        cmocka_unit_test(a_segment_that_is_compacted_after_a_failed_move_is_not_replayed),
        cmocka_unit_test(a_file_with_an_entry_after_a_hole_is_replayed_only_once),
        cmocka_unit_test(entries_follow_a_partition_that_was_moved_by_hand),
        cmocka_unit_test(a_torn_last_frame_is_the_end_of_the_log),
        cmocka_unit_test(damage_before_a_valid_frame_is_reported),
        cmocka_unit_test(a_damaged_header_costs_nothing),
        cmocka_unit_test(a_header_that_reads_as_zeros_costs_nothing),
        cmocka_unit_test(damage_to_both_the_header_and_the_first_frame_is_reported),
        cmocka_unit_test(zeros_over_the_header_and_the_first_frame_are_reported),
        cmocka_unit_test(damage_to_padding_costs_nothing),
        cmocka_unit_test(a_missing_short_older_or_unreadable_file_is_reported),
        cmocka_unit_test(a_replay_that_fails_keeps_the_files),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
