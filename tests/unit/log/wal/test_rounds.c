/* Syncs in rounds, and the choice between them and the write-ahead log. Every wal_world_start checks the acknowledged
 * records. */
#include "tests/unit/log/wal_world.h"

#include "common/env/disk_queue.h"
#include "storage-node/log/segment/round_work.h"

#define SMALL 100
#define BATCH 16000
#define LARGE 700000
#define SLICE (128 << 10)
#define LAP (32 * SLICE)
#define SEGMENT_BYTES (1 << 20)

static struct disk_pace pace;

static struct disk_queue *queue_of(const struct wal_world *node)
{
    return env_disk_queue(&node->world->env, WAL_LOG_DRIVE);
}

/* Each partition has its permit. The disk has a latency of 1 ms, and for a moment a light writer. */
static struct wal_world *start_with(size_t count, uint32_t segment_bytes)
{
    struct wal_world *node = wal_world_create(count, segment_bytes);

    pace = (struct disk_pace){0};
    node->world->pace = &pace;
    env_add_disk_queue(&node->world->env, WAL_LOG_DRIVE, &node->world->env);
    disk_queue_estimate(queue_of(node))->latency_ns = NS_PER_MS;
    assert_true(wal_world_start(node));
    wal_world_wait(node, 5000);
    for (size_t i = 0; i < count; i++) {
        wal_append(node, &node->partitions[i], SMALL);
    }
    wal_world_work(node);
    return node;
}

static struct wal_world *start(size_t count)
{
    return start_with(count, SEGMENT_BYTES);
}

/* A request with a batch for each partition. */
static void append_to_all(struct wal_world *node, size_t size)
{
    for (size_t i = 0; i < node->count; i++) {
        wal_append(node, &node->partitions[i], size);
    }
    env_run_hooks(&node->world->env);
}

static size_t jobs_waiting(const struct wal_world *node)
{
    size_t count = 0;

    LIST_EACH(link, &node->world->jobs)
    {
        count++;
    }
    return count;
}

static void finish(struct wal_world *node)
{
    wal_world_crash(node, MEMORY_CRASH_LOSES);
    assert_null(pace.rounds[DISK_CLASS_COMMIT]);
    assert_null(pace.rounds[DISK_CLASS_FLOOD]);
    assert_null(pace.rounds[DISK_CLASS_CATCH_UP]);
    node->world->faults.fail_at = 0;
    assert_true(wal_world_start(node));
    wal_world_destroy(node);
}

static bool is_acknowledged(const struct wal_partition *partition)
{
    return partition->acked == partition->end;
}

/* The number of steps until the partition's records are acknowledged. */
static unsigned steps_until_acknowledged(struct wal_world *node, const struct wal_partition *partition)
{
    unsigned steps = 0;

    for (; !is_acknowledged(partition); steps++) {
        assert_in_range(steps, 0, 10000);
        wal_world_step(node, 0);
    }
    return steps;
}

static void assert_all_acknowledged(const struct wal_world *node)
{
    for (size_t i = 0; i < node->count; i++) {
        assert_true(is_acknowledged(&node->partitions[i]));
    }
}

/* A producer sends five requests, 2 ms apart, and waits for them. The disk does at once what it is given. Returns the
 * number of syncs. */
static uint64_t send_window(struct wal_world *node)
{
    const uint64_t before = node->world->faults.syncs;

    for (int i = 0; i < 5; i++) {
        append_to_all(node, BATCH);
        wal_world_wait(node, 2);
        wal_world_work(node);
    }
    return node->world->faults.syncs - before;
}

/* The five requests of a producer arrive at once, and the disk takes `ms` for them. */
static void send_burst(struct wal_world *node, int64_t ms)
{
    for (int i = 0; i < 5; i++) {
        append_to_all(node, BATCH);
    }
    wal_world_wait(node, ms);
    wal_world_work(node);
    assert_all_acknowledged(node);
}

/* The partitions have left the write-ahead log, and have had a round of five requests that took 10 ms. */
static struct wal_world *start_flood(size_t count)
{
    struct wal_world *node = start_with(count, 1 << 30);

    send_burst(node, 200);
    send_burst(node, 10);
    send_burst(node, 10);
    assert_true(write_path_state(&disk_queue_estimate(queue_of(node))->path, node->world->now_ns) == WRITE_PATH_ROUNDS);
    return node;
}

static void one_stall_leaves_partitions_in_the_write_ahead_log(void **state)
{
    struct wal_world *node = start(2);

    (void)state;
    send_burst(node, 50);
    (void)send_window(node);
    assert_all_acknowledged(node);
    assert_int_equal(node->counts.entries, 10 * node->count);
    finish(node);
}

static void a_producers_window_shares_one_sync_of_each_segment(void **state)
{
    struct wal_world *node = start_flood(8);
    const uint64_t entries = node->counts.entries;

    (void)state;
    for (int i = 0; i < 4; i++) {
        assert_int_equal(send_window(node), node->count);
        assert_all_acknowledged(node);
    }
    assert_int_equal(node->counts.entries, entries);
    finish(node);
}

static void a_window_that_stays_incomplete_is_synced_soon(void **state)
{
    struct wal_world *node = start_flood(2);

    (void)state;
    append_to_all(node, BATCH);
    wal_world_work(node);
    assert_false(is_acknowledged(&node->partitions[0]));
    node->world->now_ns += 5 * NS_PER_MS;
    env_fire_timers(&node->world->env, node->world->now_ns);
    wal_world_work(node);
    assert_all_acknowledged(node);
    finish(node);
}

static void a_partition_returns_to_the_write_ahead_log_after_a_flood(void **state)
{
    struct wal_world *node = start_flood(2);
    const uint64_t entries = node->counts.entries;

    (void)state;
    wal_world_wait(node, 200);
    append_to_all(node, BATCH);
    wal_world_work(node);
    assert_all_acknowledged(node);
    assert_int_equal(node->counts.entries, entries + node->count);
    finish(node);
}

static void a_writer_that_waits_for_each_batch_stays_in_the_write_ahead_log(void **state)
{
    struct wal_world *node = start(1);

    (void)state;
    for (int i = 0; i < 5; i++) {
        append_to_all(node, 4 * BATCH);
        wal_world_work(node);
        assert_all_acknowledged(node);
    }
    assert_int_equal(node->counts.entries, 5);
    finish(node);
}

/* Runs the lap of one window, if it has one, and returns the number of workers that its syncs get. */
static size_t workers_for_a_window(struct wal_world *node)
{
    for (int i = 0; i < 5; i++) {
        for (size_t j = 0; j < node->count; j++) {
            wal_append(node, &node->partitions[j], BATCH);
        }
    }
    env_run_hooks(&node->world->env);
    if (jobs_waiting(node) == 1) {
        wal_world_step(node, 0);
        wal_world_step(node, 0);
    }
    const size_t workers = jobs_waiting(node);

    assert_false(is_acknowledged(&node->partitions[0])); /* writeback alone makes nothing durable */
    wal_world_work(node);
    assert_all_acknowledged(node);
    return workers;
}

static void syncs_share_a_worker_only_while_they_share_a_commit(void **state)
{
    struct wal_world *node = start_flood(6);
    size_t chains = 0;

    (void)state;
    for (int i = 0; i < 3; i++) {
        (void)workers_for_a_window(node);
    }
    assert_int_equal(workers_for_a_window(node), 1);
    node->world->faults.sync_ns = NS_PER_MS;
    for (int i = 0; i < 40; i++) {
        chains += workers_for_a_window(node) == 1 ? 1 : 0;
    }
    assert_int_equal(chains, 4);
    node->world->faults.sync_ns = 0;
    pace.unchained_rounds = 0;
    assert_int_equal(workers_for_a_window(node), 1);
    assert_int_equal(pace.unchained_next, 0);
    finish(node);
}

static void a_light_writer_passes_a_round(void **state)
{
    struct wal_world *node = start(20);

    (void)state;
    for (size_t i = 1; i < node->count; i++) {
        wal_append(node, &node->partitions[i], LARGE);
    }
    wal_append(node, &node->partitions[0], SMALL);
    (void)steps_until_acknowledged(node, &node->partitions[0]);
    for (size_t i = 1; i < node->count; i++) {
        assert_false(is_acknowledged(&node->partitions[i]));
    }
    wal_world_work(node);
    assert_all_acknowledged(node);
    assert_in_range(node->world->faults.written_back, 19 * (LARGE - (2 * SLICE)), 19 * (LARGE + 1000));
    finish(node);
}

static void large_syncs_have_no_slices_without_a_light_writer(void **state)
{
    struct wal_world *node = start(2);

    (void)state;
    wal_world_wait(node, 3000);
    node->world->faults.writes = 0;
    append_to_all(node, LARGE);
    assert_in_range(node->world->faults.writes, 2, 4);
    assert_int_equal(jobs_waiting(node), 2);
    wal_world_work(node);
    assert_all_acknowledged(node);
    assert_int_equal(node->world->faults.written_back, 0);
    finish(node);
}

static void commits_do_not_wait_for_replicas_that_are_behind(void **state)
{
    struct wal_world *node = start(30);

    (void)state;
    for (size_t i = node->count; i-- > 0;) {
        partition_log_set_behind(node->partitions[i].log, true);
        wal_append(node, &node->partitions[i], LARGE);
    }
    env_run_hooks(&node->world->env);
    partition_log_set_behind(node->partitions[29].log, false); /* while a lap has its bytes */
    (void)steps_until_acknowledged(node, &node->partitions[29]);
    assert_in_range(node->world->faults.written_back, LARGE / 2, LARGE + (3 * LAP));
    finish(node);
}

static void a_small_member_does_not_wait_for_a_large_one(void **state)
{
    struct wal_world *node = start_with(2, 1 << 30);

    (void)state;
    for (int i = 0; i < 40; i++) {
        wal_append(node, &node->partitions[0], LARGE);
    }
    wal_append(node, &node->partitions[1], LARGE);
    (void)steps_until_acknowledged(node, &node->partitions[1]);
    assert_in_range(node->world->faults.written_back, LARGE / 2, 3 * LAP);
    finish(node);
}

static void a_medium_writer_does_not_wait_for_the_laps_of_a_flood(void **state)
{
    struct wal_world *node = start_with(2, 1 << 30);

    (void)state;
    wal_world_wait(node, 3000);
    for (int i = 0; i < 40; i++) {
        wal_append(node, &node->partitions[0], LARGE);
    }
    env_run_hooks(&node->world->env);
    struct list *flood_lap = list_take_first(&node->world->jobs);

    wal_append(node, &node->partitions[1], 100000);
    (void)steps_until_acknowledged(node, &node->partitions[1]);
    list_append(&node->world->jobs, flood_lap);
    wal_world_step(node, 0);
    wal_world_step(node, 0);
    /* The medium writer has no request at the moment, but the flood keeps to the window for its next one. */
    assert_true(disk_queue_is_shared(queue_of(node), DISK_CLASS_FLOOD, node->world->now_ns));
    finish(node);
}

static void the_logs_of_a_wide_request_leave_workers_to_others(void **state)
{
    struct wal_world *node = wal_world_create(WAL_PARTITIONS_MAX, SEGMENT_BYTES);

    (void)state;
    pace = (struct disk_pace){0};
    node->world->pace = &pace;
    env_add_disk_queue(&node->world->env, WAL_LOG_DRIVE, &node->world->env);
    assert_true(wal_world_start(node));
    for (size_t i = 0; i < node->count; i++) {
        partition_log_set_wide(node->partitions[i].log, true);
        wal_append(node, &node->partitions[i], SMALL);
    }
    while (!is_acknowledged(&node->partitions[node->count - 1])) {
        assert_in_range(jobs_waiting(node), 0, 32);
        wal_world_step(node, 0);
    }
    finish(node);
}

static void a_writer_that_never_pauses_is_acknowledged(void **state)
{
    struct wal_world *node = start_with(2, 1 << 30);
    struct wal_partition *partition = &node->partitions[0];

    (void)state;
    while (partition->acked == 1) {
        assert_in_range(partition->end, 1, 50);
        disk_queue_note_light_write(queue_of(node), node->world->now_ns);
        wal_append(node, partition, LARGE);
        wal_world_step(node, 0);
        wal_append(node, partition, LARGE);
        wal_world_step(node, 0);
        wal_world_wait(node, 90);
    }
    assert_true(node->world->faults.written_back >= UINT64_C(8) * LARGE);
    finish(node);
}

/* The first passes are short while a producer's window arrives, and must not use up the passes of the last bytes. */
static void the_end_of_a_large_window_keeps_to_slices_too(void **state)
{
    struct wal_world *node = start_with(1, 1 << 30);
    struct wal_partition *partition = &node->partitions[0];

    (void)state;
    for (int pass = 0; pass < 8; pass++) {
        disk_queue_note_light_write(queue_of(node), node->world->now_ns);
        wal_append(node, partition, LARGE);
        wal_world_step(node, 0);
        wal_append(node, partition, LARGE);
        wal_world_wait(node, pass == 6 ? 600 : 90);
        disk_queue_note_light_write(queue_of(node), node->world->now_ns);
        wal_world_step(node, 0);
        assert_false(disk_queue_is_empty(queue_of(node)));
    }
    (void)steps_until_acknowledged(node, partition);
    assert_in_range(node->world->faults.written_back, (16 * LARGE) - (2 * SLICE), 16 * (LARGE + 1000));
    finish(node);
}

/* A probe that waits for such a sync says nothing about the disk's latency. */
static void a_disk_is_not_free_during_a_large_sync(void **state)
{
    struct wal_world *node = start(1);

    (void)state;
    wal_world_wait(node, 3000);
    append_to_all(node, LARGE);
    assert_false(disk_queue_is_empty(queue_of(node)));
    wal_world_work(node);
    assert_int_equal(node->world->faults.written_back, 0);
    assert_true(disk_queue_is_empty(queue_of(node)));
    finish(node);
}

static void a_failed_slice_takes_the_log_offline(void **state)
{
    struct wal_world *node = start(1);
    struct wal_partition *partition = &node->partitions[0];

    (void)state;
    wal_append(node, partition, LARGE);
    node->world->faults.fail_at = node->world->faults.calls + 1;
    wal_world_work(node);
    assert_in_range(node->world->faults.written_back, 1, LARGE + 1000);
    assert_int_equal(partition_log_failure(partition->log), STATUS_IO);
    assert_int_equal(partition->acked, 1);
    finish(node);
}

/* The second large record of each partition rolls its segment. */
static void a_power_cut_at_any_step_loses_nothing(void **state)
{
    bool complete = false;

    (void)state;
    for (uint64_t steps = 0; !complete; steps++) {
        struct wal_world *node = start(2);

        for (size_t i = 0; i < 3 * node->count; i++) {
            wal_append(node, &node->partitions[i % node->count], i / node->count == 1 ? SMALL : LARGE);
        }
        for (uint64_t i = 0; i < steps; i++) {
            wal_world_step(node, steps + i);
            wal_world_wait(node, 1);
        }
        complete = node->partitions[0].acked > 1 && node->partitions[1].acked > 1;
        assert_in_range(steps, 0, 200);
        finish(node);
    }
}

/* Counts the bytes whose writeback has been started and not awaited. */
struct counting_file {
    struct file file;
    uint64_t in_flight;
    uint64_t most;
};

static enum status count_write_back(struct file *file, uint64_t offset, uint64_t size, bool waits)
{
    struct counting_file *own = CONTAINER_OF(file, struct counting_file, file);

    (void)offset;
    assert_true(!waits || own->in_flight >= size);
    own->in_flight = waits ? own->in_flight - size : own->in_flight + size;
    own->most = own->in_flight > own->most ? own->in_flight : own->most;
    return STATUS_OK;
}

static void a_lap_fills_its_window_and_no_more(void **state)
{
    static const struct file_ops ops = {.write_back = count_write_back};
    static const uint64_t windows[][2] = {
        {1, SLICE}, {2 * SLICE, 2 * SLICE}, {(4 * SLICE) - 1, 3 * SLICE}, {LAP, 10 * SLICE}};
    struct round_slice slices[10];

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(windows); i++) {
        struct counting_file file = {.file.ops = &ops};

        for (uint32_t j = 0; j < ARRAY_COUNT(slices); j++) {
            slices[j] = (struct round_slice){.file = &file.file, .position = j * SLICE, .size = SLICE};
        }
        round_write_back(slices, ARRAY_COUNT(slices), windows[i][0]);
        assert_int_equal(file.most, windows[i][1]);
        assert_int_equal(file.in_flight, 0);
    }
}

struct timed_sync {
    struct env_job job;
    struct fault_disk *disk;
    uint64_t takes_ns;
    bool sleeps;
};

static void timed_sync_work(struct env_job *job)
{
    const struct timed_sync *sync = CONTAINER_OF(job, struct timed_sync, job);

    sync->disk->clock_ns += sync->takes_ns;
    sync->disk->sleeps += sync->sleeps ? 1 : 0;
}

/* How many of 30 syncs run in a chain that may wait for 500 us. The first commits, which takes 3 ms. */
static size_t chain_length(uint64_t later_us, bool later_sleep)
{
    struct fault_disk disk;
    struct timed_sync syncs[30];
    struct list jobs;
    struct list finished;
    size_t length = 0;

    fault_disk_init(&disk, NULL);
    list_init(&jobs);
    list_init(&finished);
    for (size_t i = 0; i < ARRAY_COUNT(syncs); i++) {
        syncs[i] = (struct timed_sync){.job.work = timed_sync_work,
                                       .disk = &disk,
                                       .takes_ns = (i == 0 ? 3000 : later_us) * 1000,
                                       .sleeps = i == 0 || later_sleep};
        list_append(&jobs, &syncs[i].job.link);
    }
    round_sync(&disk.disk, &jobs, &finished, NS_PER_MS / 2);
    while (list_take_first(&finished) != NULL) {
        length++;
    }
    return length;
}

static void a_chain_ends_when_its_waits_add_up(void **state)
{
    (void)state;
    assert_int_equal(chain_length(40, false), 30); /* CPU time is no wait */
    assert_int_equal(chain_length(15, true), 30);  /* flushes of an empty cache */
    assert_int_equal(chain_length(200, true), 4);  /* a quick disk without a journal */
    assert_int_equal(chain_length(3000, true), 2);
}

static void a_sliced_write_equals_a_whole_one(void **state)
{
    struct wal_world *node = start(1);
    const struct bytes parts[] = {
        {(const uint8_t *)"abcde", 5}, {(const uint8_t *)"", 0}, {(const uint8_t *)"fghijkl", 7}};
    struct file *file;

    (void)state;
    assert_int_equal(disk_open(&node->world->faults.disk, "/data/file", FILE_WRITE | FILE_CREATE, &file), STATUS_OK);
    node->world->faults.writes = 0;
    assert_int_equal(file_write_sliced(file, 3, parts, ARRAY_COUNT(parts), 4), STATUS_OK);
    assert_int_equal(node->world->faults.writes, 4);
    const struct buffer *contents = memory_disk_contents(&node->world->memory, "/data/file");

    assert_int_equal(contents->size, 15);
    assert_memory_equal(contents->data, "\0\0\0abcdefghijkl", 15);
    file_unref(file);
    finish(node);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_stall_leaves_partitions_in_the_write_ahead_log),
        cmocka_unit_test(a_producers_window_shares_one_sync_of_each_segment),
        cmocka_unit_test(a_window_that_stays_incomplete_is_synced_soon),
        cmocka_unit_test(a_partition_returns_to_the_write_ahead_log_after_a_flood),
        cmocka_unit_test(a_writer_that_waits_for_each_batch_stays_in_the_write_ahead_log),
        cmocka_unit_test(syncs_share_a_worker_only_while_they_share_a_commit),
        cmocka_unit_test(a_light_writer_passes_a_round),
        cmocka_unit_test(large_syncs_have_no_slices_without_a_light_writer),
        cmocka_unit_test(commits_do_not_wait_for_replicas_that_are_behind),
        cmocka_unit_test(a_small_member_does_not_wait_for_a_large_one),
        cmocka_unit_test(a_medium_writer_does_not_wait_for_the_laps_of_a_flood),
        cmocka_unit_test(the_logs_of_a_wide_request_leave_workers_to_others),
        cmocka_unit_test(a_writer_that_never_pauses_is_acknowledged),
        cmocka_unit_test(the_end_of_a_large_window_keeps_to_slices_too),
        cmocka_unit_test(a_disk_is_not_free_during_a_large_sync),
        cmocka_unit_test(a_failed_slice_takes_the_log_offline),
        cmocka_unit_test(a_power_cut_at_any_step_loses_nothing),
        cmocka_unit_test(a_lap_fills_its_window_and_no_more),
        cmocka_unit_test(a_chain_ends_when_its_waits_add_up),
        cmocka_unit_test(a_sliced_write_equals_a_whole_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
