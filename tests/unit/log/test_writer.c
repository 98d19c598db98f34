/* Logs on a disk that makes its writers wait: workers write, and everybody sees what is written and nothing else. */
#include "tests/unit/log/world.h"

#include "common/base/memory.h"
#include "storage-node/log/log_state.h"
#include "storage-node/log/segment/segment.h"

static struct disk_pace pace;
static size_t told;
static enum status told_last;

static void on_written(void *context, enum status status)
{
    (void)context;
    told++;
    told_last = status;
}

static void attach(struct world *world)
{
    partition_log_write_aside(world->log, &pace, on_written);
}

/* A log whose disk was slow just now. */
static void open_busy(struct world *world, uint32_t segment_bytes)
{
    pace = (struct disk_pace){0};
    told = 0;
    world->config = world_config(segment_bytes);
    world_open(world, false);
    attach(world);
    world->faults.write_ns = 200 * NS_PER_MS;
    world_fill(world, 1, 50);
    world->faults.write_ns = 0;
    assert_true(pace.busy_until_ns > world->now_ns);
    assert_int_equal(told, 0);
}

static void append_one(struct world *world)
{
    const struct batch_recipe made = recipe(50, 1000);
    struct append_result result;

    assert_int_equal(world_append(world, &made, &result), APPEND_OK);
}

/* Which of the two it is that others have, the disk or the processor, is known from the second slow write on. */
static void who_waits_for_a_processor_goes_on_writing(void **state)
{
    struct world *world = *state;

    pace = (struct disk_pace){0};
    world->config = world_config(1 << 20);
    world_open(world, false);
    attach(world);
    world->faults.write_ns = 5 * NS_PER_MS;
    world->faults.crowded = true;
    world_fill(world, 3, 50);
    assert_true(pace.busy_until_ns == 0);
    world->faults.crowded = false;
    world_fill(world, 1, 50);
    assert_true(pace.busy_until_ns > world->now_ns);
}

static void after_a_slow_write_workers_write(void **state)
{
    struct world *world = *state;
    struct log_slice slice;

    open_busy(world, 1 << 20);
    append_one(world);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    assert_false(partition_log_dirty(world->log));
    append_one(world);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    assert_int_equal(partition_log_end_offset(world->log), 3);
    assert_int_equal(partition_log_written_end(world->log), 1);
    assert_true(partition_log_syncing(world->log));
    assert_int_equal(partition_log_read(world->log, 0, INT64_MAX, 1 << 20, true, &slice), STATUS_OK);
    assert_int_equal(slice.next_offset, 1);
    file_unref(slice.file);
    world_work(world);
    assert_int_equal(partition_log_written_end(world->log), 3);
    assert_int_equal(told, 2);
    assert_false(partition_log_syncing(world->log));
    world_check_contents(world);
}

/* Whoever sent it may let go of it at the turn's end. */
static void a_batch_is_not_borrowed_for_longer_than_a_turn(void **state)
{
    const struct batch_recipe made = recipe(50, 1000);
    struct world *world = *state;
    struct append_result result;
    struct space batch;
    struct bytes kept;

    open_busy(world, 1 << 20);
    batch = batch_of_recipe(&made);
    assert_int_equal(partition_log_append(world->log, batch, 0, &result), APPEND_OK);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    kept = bytes_of(memory_copy(batch.data, batch.size), batch.size);
    memset(batch.data, 0xdd, batch.size);
    memory_free(batch.data);
    world_work(world);
    world->sent[world->sent_count++] = (struct sent){.base_offset = result.base_offset,
                                                     .last_offset = result.last_offset,
                                                     .max_timestamp = 1000,
                                                     .bytes = kept};
    world_check_contents(world);
}

static void segments_are_as_long_as_ever(void **state)
{
    struct world *world = *state;
    size_t segments;

    open_busy(world, 1000);
    for (int i = 0; i < 10; i++) {
        for (int j = 0; j < 7; j++) {
            append_one(world);
        }
        assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    }
    assert_true(world_sync(world));
    world_check_contents(world);
    segments = partition_log_segment_count(world->log);
    world->recovery_point = partition_log_durable_end(world->log);
    assert_int_equal(world->recovery_point, 71);
    world_stop(world);
    world_open(world, true);
    world_check_contents(world);
    world_teardown(state);
    (void)world_setup(state);
    world = *state;
    world->config = world_config(1000);
    world_open(world, false);
    world_fill(world, 71, 50);
    assert_int_equal(segments, partition_log_segment_count(world->log));
}

static void a_calm_disk_is_written_to_at_once(void **state)
{
    struct world *world = *state;

    open_busy(world, 1 << 20);
    world_fill(world, 3, 50);
    world_work(world);
    assert_true(told > 0);
    told = 0;
    world->now_ns = pace.busy_until_ns;
    append_one(world);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    assert_int_equal(partition_log_written_end(world->log), 5);
    assert_int_equal(told, 0);
    world_check_contents(world);
}

static uint64_t busy_after_a_slow_write(struct world *world)
{
    world->faults.write_ns = 200 * NS_PER_MS;
    world_fill(world, 1, 50);
    world->faults.write_ns = 0;
    assert_true(pace.busy_until_ns > world->now_ns);
    return pace.busy_until_ns - world->now_ns;
}

static void a_disk_that_is_slow_again_is_left_alone_for_longer(void **state)
{
    struct world *world = *state;
    uint64_t last_ns = 0;

    pace = (struct disk_pace){0};
    world->config = world_config(1 << 20);
    world_open(world, false);
    attach(world);
    for (int i = 0; i < 10; i++) {
        const uint64_t busy_ns = busy_after_a_slow_write(world);

        assert_true(i < 3 ? busy_ns > last_ns : busy_ns >= last_ns);
        assert_true(busy_ns < 60 * NS_PER_SECOND);
        last_ns = busy_ns;
        world->now_ns = pace.busy_until_ns;
    }
    world->now_ns += 60 * NS_PER_SECOND;
    assert_true(busy_after_a_slow_write(world) < last_ns);
}

/* The system will have to write all of it back, and the first write that sleeps may sleep for long. */
static void files_that_grow_fast_are_written_by_workers(void **state)
{
    struct world *world = *state;

    pace = (struct disk_pace){0};
    world->config = world_config(1 << 30);
    world->config.durability = DURABILITY_MEMORY;
    world_open(world, false);
    attach(world);
    world_fill(world, 60, 1 << 20);
    assert_int_equal(pace.busy_until_ns, 0);
    world->now_ns += 2 * NS_PER_SECOND;
    world_fill(world, 60, 1 << 20);
    assert_int_equal(pace.busy_until_ns, 0);
    world_fill(world, 10, 1 << 20);
    assert_true(pace.busy_until_ns > world->now_ns);
    world_work(world);
    assert_int_equal(partition_log_written_end(world->log), 130);
}

static uint64_t size_of(struct world *world, const char *name)
{
    uint64_t size = 0;

    return disk_file_size(&world->faults.disk, world_path(name), &size) == STATUS_OK ? size : 0;
}

/* Appends so many batches, each with a later time than the one before, in one turn. */
static void append_turn(struct world *world, int count)
{
    for (int i = 0; i < count; i++) {
        const struct batch_recipe made = recipe(200, 2000 + (int64_t)world->sent_count);
        struct append_result result;

        assert_int_equal(world_append(world, &made, &result), APPEND_OK);
    }
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
}

/* Runs the next job; returns the writes that it took, of which the loop made none. */
static uint64_t run_writer(struct world *world)
{
    struct env_job *job = LIST_ENTRY(list_take_first(&world->jobs), struct env_job, link);
    const uint64_t before = world->faults.writes;
    uint64_t worked;

    job->work(job);
    worked = world->faults.writes;
    job->done(job);
    assert_int_equal(world->faults.writes, worked);
    return worked - before;
}

/* A write to an index sleeps like any other while the system finds blocks for that file. */
static void workers_write_the_indexes_too(void **state)
{
    struct world *world = *state;
    uint64_t writes;

    open_busy(world, 1 << 20);
    writes = world->faults.writes;
    for (int i = 0; i < 3; i++) {
        append_turn(world, 3 * INDEX_WAITING_DUE);
        assert_int_equal(world->faults.writes, writes);
        assert_int_equal(run_writer(world), i == 0 ? 1 : 3);
        writes = world->faults.writes;
        world_check_contents(world);
    }
    assert_true(size_of(world, "00000000000000000000.index") >= 2 * INDEX_WAITING_DUE * OFFSET_INDEX_ENTRY_SIZE);
    assert_true(size_of(world, "00000000000000000000.timeindex") >= 2 * INDEX_WAITING_DUE * TIME_INDEX_ENTRY_SIZE);
    world->kept = true;
    world_close(world);
    world_open(world, false);
    world_check_contents(world);
}

static void a_roll_writes_nothing_on_the_loop(void **state)
{
    struct world *world = *state;
    uint64_t writes;
    uint64_t worked = 0;

    open_busy(world, 4000);
    writes = world->faults.writes;
    append_turn(world, 50);
    while (partition_log_written_end(world->log) < 51) {
        worked += run_writer(world);
    }
    assert_int_equal(world->faults.writes, writes + worked);
    assert_true(partition_log_segment_count(world->log) > 3);
    assert_true(size_of(world, "00000000000000000000.timeindex") > 0);
    assert_true(world_sync(world));
    world->recovery_point = partition_log_durable_end(world->log);
    world_crash(world, MEMORY_CRASH_LOSES);
    world_open(world, false);
    world_check_contents(world);
}

static void a_log_that_comes_to_rest_writes_nothing_on_the_loop(void **state)
{
    struct world *world = *state;
    uint64_t writes;

    open_busy(world, 1 << 20);
    append_turn(world, 10);
    world_work(world);
    writes = world->faults.writes;
    world->wall_ms += 5000;
    (void)partition_log_maintain(world->log, world->wall_ms, 11);
    assert_int_equal(world->faults.writes, writes);
    assert_false(partition_log_quiet(world->log));
    assert_int_equal(run_writer(world), 2);
    (void)partition_log_maintain(world->log, world->wall_ms, 11);
    assert_true(partition_log_quiet(world->log));
    assert_int_equal(world->faults.writes, writes + 2);
    world_check_contents(world);
}

/* An index is a hint: a disk without room for it fails nobody, and loses no entry. */
static void entries_that_a_worker_could_not_write_go_with_the_next_batches(void **state)
{
    struct world *world = *state;

    open_busy(world, 1 << 20);
    append_turn(world, 3 * INDEX_WAITING_DUE);
    world_work(world);
    append_turn(world, 1);
    world->faults.fail_with = STATUS_NO_SPACE;
    world->faults.fail_at = world->faults.calls + 2;
    world_work(world);
    assert_true(world->faults.failed);
    assert_int_equal(told_last, STATUS_OK);
    assert_int_equal(size_of(world, "00000000000000000000.index"), 0);
    append_turn(world, 1);
    assert_int_equal(run_writer(world), 3);
    assert_true(size_of(world, "00000000000000000000.index") >= INDEX_WAITING_DUE * OFFSET_INDEX_ENTRY_SIZE);
    world_check_contents(world);
}

/* What it had noted of the lost batches must not make their second copies duplicates. */
static void a_full_disk_costs_what_was_not_written_and_a_new_start(void **state)
{
    struct world *world = *state;
    struct batch_recipe made = recipe_of_producer(9, 0, 0, 1);
    struct append_result result;

    open_busy(world, 1 << 20);
    assert_int_equal(world_append(world, &made, &result), APPEND_OK);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    world_work(world);
    world->faults.fail_with = STATUS_NO_SPACE;
    made.sequence = 1;
    assert_int_equal(world_append(world, &made, &result), APPEND_OK);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    world->faults.fail_at = world->faults.calls + 1;
    made.sequence = 2;
    assert_int_equal(world_append(world, &made, &result), APPEND_OK);
    world_work(world);
    assert_int_equal(told_last, STATUS_NO_SPACE);
    assert_true(partition_log_stale(world->log));
    assert_int_equal(partition_log_written_end(world->log), 2);
    assert_int_equal(partition_log_end_offset(world->log), 2);
    assert_int_equal(world->failed_count, 0);
    world->faults.fail_at = 0;
    (void)!partition_log_flush(world->log);
    world_forget_from(world, 2);
    world->kept = true;
    world_close(world);
    world_open(world, false);
    assert_int_equal(partition_log_end_offset(world->log), 2);
    made.sequence = 1;
    assert_int_equal(world_append(world, &made, &result), APPEND_OK);
    assert_int_equal(result.base_offset, 2);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    world_check_contents(world);
}

static void fail_worker_write(struct world *world)
{
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    world->faults.fail_with = STATUS_NO_SPACE;
    world->faults.fail_at = world->faults.calls + 1;
    world_work(world);
    world->faults.fail_at = 0;
    assert_true(partition_log_stale(world->log));
}

/* Leaves a stale log that ends at 2. Its transaction began at 1, and a worker has failed to write the abort marker. */
static void lose_abort_marker(struct world *world, bool journaled)
{
    struct batch_recipe made = recipe_of_producer(9, 0, 0, 1);
    struct append_result result;
    struct buffer entries;

    open_busy(world, 1 << 20);
    made.transactional = true;
    made.value_size = 100000; /* enough for a journal entry */
    assert_int_equal(world_append(world, &made, &result), APPEND_OK);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    world_work(world);
    assert_true(partition_log_unsaved(world->log));
    if (journaled) {
        buffer_init(&entries);
        partition_log_save_producers(world->log, false, &entries);
        buffer_deinit(&entries);
    }
    assert_int_equal(world_append_batch(world, batch_of_marker(9, 1, false), &result), APPEND_OK);
    fail_worker_write(world);
    world_forget_from(world, 2);
}

static void roll_and_reopen(struct world *world)
{
    assert_int_equal(log_roll(world->log, 2), STATUS_OK);
    world_work(world);
    world->kept = true;
    world_close(world);
    world_open(world, false);
    assert_int_equal(partition_log_end_offset(world->log), 2);
}

static void a_roll_after_a_lost_marker_keeps_the_transaction_open(void **state)
{
    struct world *world = *state;

    lose_abort_marker(world, false);
    roll_and_reopen(world);
    assert_int_equal(partition_log_first_unstable(world->log, 2), 1);
}

static void a_roll_removes_the_index_entry_of_a_lost_marker(void **state)
{
    struct world *world = *state;

    lose_abort_marker(world, false);
    roll_and_reopen(world);
    assert_int_equal(world->log->segments[0]->aborted.count, 0);
}

static void a_roll_removes_the_bytes_of_a_failed_write(void **state)
{
    struct world *world = *state;
    uint64_t size;

    open_busy(world, 1 << 20);
    append_one(world);
    append_one(world);
    fail_worker_write(world); /* leaves the first of the two batches in the file */
    assert_int_equal(log_roll(world->log, 1), STATUS_OK);
    world_work(world);
    assert_int_equal(disk_file_size(&world->faults.disk, world_path("00000000000000000000.log"), &size), STATUS_OK);
    assert_int_equal(size, world->log->segments[0]->size);
}

static void check_no_journal_entry(struct world *world, bool again)
{
    struct buffer entries;

    lose_abort_marker(world, again);
    buffer_init(&entries);
    partition_log_save_producers(world->log, again, &entries);
    assert_int_equal(entries.size, 0);
    buffer_deinit(&entries);
}

static void a_stale_log_adds_no_journal_entry(void **state)
{
    check_no_journal_entry(*state, false);
}

static void a_stale_log_renews_no_journal_entry(void **state)
{
    check_no_journal_entry(*state, true);
}

static void a_stale_log_stops_without_a_journal_entry(void **state)
{
    struct world *world = *state;

    lose_abort_marker(world, false);
    assert_false(partition_log_ends_unsaved(world->log));
    world_stop(world);
    world_open(world, true);
    assert_int_equal(partition_log_first_unstable(world->log, 2), 1);
    world_check_contents(world);
}

static void a_failed_write_takes_the_log_offline(void **state)
{
    struct world *world = *state;

    open_busy(world, 1 << 20);
    append_one(world);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    world->faults.fail_at = world->faults.calls + 1;
    world_work(world);
    assert_int_equal(told_last, STATUS_IO);
    assert_int_equal(world->failed, STATUS_IO);
    assert_false(partition_log_stale(world->log));
    world->faults.fail_at = 0;
}

static void a_log_may_be_closed_while_a_worker_writes(void **state)
{
    struct world *world = *state;

    open_busy(world, 1 << 20);
    append_one(world);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    append_one(world);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    told = 0;
    partition_log_close(world->log);
    file_cache_destroy(world->cache);
    world->log = NULL;
    world->cache = NULL;
    world_work(world);
    assert_int_equal(told, 0);
}

int test_writer(void)
{
#define WRITER(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)
    const struct CMUnitTest tests[] = {
        WRITER(who_waits_for_a_processor_goes_on_writing),
        WRITER(after_a_slow_write_workers_write),
        WRITER(a_batch_is_not_borrowed_for_longer_than_a_turn),
        WRITER(segments_are_as_long_as_ever),
        WRITER(a_calm_disk_is_written_to_at_once),
        WRITER(a_disk_that_is_slow_again_is_left_alone_for_longer),
        WRITER(files_that_grow_fast_are_written_by_workers),
        WRITER(workers_write_the_indexes_too),
        WRITER(a_roll_writes_nothing_on_the_loop),
        WRITER(a_log_that_comes_to_rest_writes_nothing_on_the_loop),
        WRITER(entries_that_a_worker_could_not_write_go_with_the_next_batches),
        WRITER(a_full_disk_costs_what_was_not_written_and_a_new_start),
        WRITER(a_roll_after_a_lost_marker_keeps_the_transaction_open),
        WRITER(a_roll_removes_the_index_entry_of_a_lost_marker),
        WRITER(a_roll_removes_the_bytes_of_a_failed_write),
        WRITER(a_stale_log_adds_no_journal_entry),
        WRITER(a_stale_log_renews_no_journal_entry),
        WRITER(a_stale_log_stops_without_a_journal_entry),
        WRITER(a_failed_write_takes_the_log_offline),
        WRITER(a_log_may_be_closed_while_a_worker_writes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
