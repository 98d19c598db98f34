/* Partitions that go to another log directory while they are written to and read. */
#include "tests/unit/fixtures/replicas.h"

#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log/log_copy.h"
#include "storage-node/replica/throttle.h"

#define OLD "/data/events-3"
#define NEW "/other/events-3"

static bool is_there(struct fixture *fixture, const char *path)
{
    uint64_t size;

    return disk_file_size(&fixture->disk.disk, path, &size) == STATUS_OK;
}

static struct partition *begin(struct fixture *fixture)
{
    assert_int_equal(disk_make_directories(&fixture->disk.disk, "/other"), STATUS_OK);
    return open_leader(fixture);
}

static void write_some(struct fixture *fixture, struct partition *partition, size_t count)
{
    struct wait wait;

    for (size_t i = 0; i < count; i++) {
        append(fixture, partition, &wait, fixture->wait_count, true, NULL);
        world_run(&fixture->world);
        assert_int_equal(fixture->waits_status[fixture->wait_count - 1], STATUS_OK);
    }
}

static void run_for(struct fixture *fixture, uint64_t ns)
{
    world_sleep(&fixture->world, ns);
    world_run(&fixture->world);
}

/* All records are readable where the log lies now. */
static void assert_readable(struct partition *partition, int64_t end)
{
    for (int64_t offset = 0; offset < end;) {
        struct log_slice slice;

        assert_int_equal(partition_log_read(partition->log, offset, end, 1 << 20, true, &slice), STATUS_OK);
        assert_true(slice.next_offset > offset);
        offset = slice.next_offset;
        file_unref(slice.file);
    }
}

static void a_partition_moves_with_all_it_has(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = begin(fixture);
    struct replica_move_progress progress;

    fixture->log.segment_bytes = 300;
    replica_set_configure(&fixture->set, topic_id(1), 4, &fixture->config, &fixture->log);
    write_some(fixture, partition, 12);
    assert_true(partition_log_segment_count(partition->log) > 2);
    assert_true(replica_set_move(&fixture->set, partition, 1, "/other"));
    assert_true(replica_move_progress(partition, &progress));
    assert_int_equal(progress.directory, 1);
    run_for(fixture, NS_PER_SECOND);
    assert_false(replica_move_progress(partition, &progress));
    assert_int_equal(partition->state, PARTITION_ONLINE);
    assert_int_equal(partition->directory, 1);
    assert_int_equal(fixture->moved, 1);
    assert_int_equal(fixture->sources_left, 0);
    assert_true(is_there(fixture, NEW "/00000000000000000000.log"));
    assert_false(is_there(fixture, OLD "/00000000000000000000.log"));
    assert_false(is_there(fixture, NEW "/" LOG_MOVED_NAME));
    assert_readable(partition, 24);
    write_some(fixture, partition, 5);
    assert_readable(partition, 34);
    assert_int_equal(partition->high_watermark, 34);
}

static void batches_that_come_meanwhile_wait(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = begin(fixture);
    struct wait wait;

    write_some(fixture, partition, 3);
    fixture->world.hold_jobs = true;
    append(fixture, partition, &wait, 3, true, NULL);
    assert_true(replica_set_move(&fixture->set, partition, 1, "/other"));
    run_for(fixture, 5 * NS_PER_MS);
    assert_true(partition_is_awaited(partition));
    assert_int_equal(partition->directory, 0);
    fixture->world.hold_jobs = false;
    run_for(fixture, NS_PER_SECOND);
    assert_false(partition_is_awaited(partition));
    assert_int_equal(partition->directory, 1);
    assert_int_equal(fixture->waits_status[3], STATUS_OK);
    assert_readable(partition, 8);
}

static void a_move_resumes_when_its_throttle_is_removed(void **state)
{
    static struct throttle throttle;
    struct fixture *fixture = *state;
    struct partition *partition = begin(fixture);
    struct wait wait;

    for (size_t i = 0; i < 4; i++) {
        append(fixture, partition, &wait, i, true, &(struct batch_recipe){.records = 1, .value_size = 900000});
        world_run(&fixture->world);
    }
    throttle_set(&throttle, 1000);
    fixture->set.options.move_throttle = &throttle;
    assert_true(replica_set_move(&fixture->set, partition, 1, "/other"));
    run_for(fixture, 10 * NS_PER_SECOND);
    assert_int_equal(partition->directory, 0);
    throttle_set(&throttle, INT64_MAX);
    run_for(fixture, 2 * NS_PER_SECOND);
    assert_int_equal(partition->directory, 1);
}

static void count_resumed(struct partition_wait *watch, enum status status)
{
    (void)status;
    watch->bytes++;
}

static void batches_that_wait_for_a_cancelled_move_resume(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = begin(fixture);
    static struct partition_wait batch = {.event = WAIT_LOADED, .done = count_resumed}; /* outlives a failure */
    struct wait wait;

    fixture->world.hold_jobs = true;
    append(fixture, partition, &wait, 0, true, NULL);
    assert_true(replica_set_move(&fixture->set, partition, 1, "/other"));
    run_for(fixture, 5 * NS_PER_MS);
    assert_true(partition->held);
    partition_wait(partition, &batch);
    assert_true(replica_set_move(&fixture->set, partition, 0, "/data"));
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_int_equal(batch.bytes, 1);
    assert_false(partition_is_awaited(partition));
}

struct parked_batch {
    struct partition_wait wait;
    struct partition *partition;
    int finished; /* its place among the finished batches, from 1 */
};

/* A batch can flush the log before it is appended, which notifies the waiters again. */
static void notify_and_finish(struct partition_wait *wait, enum status status)
{
    static int count;
    struct parked_batch *batch = CONTAINER_OF(wait, struct parked_batch, wait);

    (void)status;
    partition_tell_loaded(batch->partition);
    batch->finished = ++count;
}

static void waiting_batches_resume_one_after_the_other(void **state)
{
    static struct parked_batch batches[3];
    struct fixture *fixture = *state;
    struct partition *partition = begin(fixture);

    partition->held = true;
    for (size_t i = 0; i < ARRAY_COUNT(batches); i++) {
        batches[i] = (struct parked_batch){{.event = WAIT_LOADED, .done = notify_and_finish}, partition, 0};
        partition_wait(partition, &batches[i].wait);
    }
    partition->held = false;
    partition_tell_loaded(partition);
    world_run(&fixture->world);
    for (size_t i = 0; i < ARRAY_COUNT(batches); i++) {
        assert_int_equal(batches[i].finished, i + 1);
    }
    assert_false(partition_is_awaited(partition));
}

/* The other replica is removed from the partition while a worker has the log. */
static void an_append_that_is_committed_during_a_move_is_acknowledged(void **state)
{
    static const int32_t NODES[] = {0, 1};
    struct partition_role role = {
        .leader = true, .leader_epoch = 6, .replica_count = 2, .isr_count = 2, .replicas = NODES, .isr = NODES};
    struct fixture *fixture = *state;
    struct partition *partition = begin(fixture);
    static struct wait wait; /* outlives a failure */

    partition_set_role(partition, &role);
    append(fixture, partition, &wait, 0, true, NULL);
    world_run(&fixture->world);
    fixture->world.hold_jobs = true;
    assert_true(replica_set_move(&fixture->set, partition, 1, "/other"));
    run_for(fixture, 2 * NS_PER_SECOND);
    assert_int_equal(partition->state, PARTITION_LOADING);
    role.leader_epoch++;
    role.replica_count = role.isr_count = 1;
    partition_set_role(partition, &role);
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 1);
    assert_int_equal(fixture->waits_status[0], STATUS_OK);
}

/* A coordinator learns by its watch that it has to leave. Otherwise it serves stale state when the node leads again. */
static void a_watch_is_woken_when_the_leadership_ends_during_a_move(void **state)
{
    static const int32_t NODES[] = {0, 1};
    const struct partition_role role = {
        .leader_id = 1, .leader_epoch = 6, .replica_count = 2, .isr_count = 2, .replicas = NODES, .isr = NODES};
    struct fixture *fixture = *state;
    struct partition *partition = begin(fixture);
    static struct watch waiting; /* outlives a failure */

    watch(fixture, partition, &waiting, INT64_MAX);
    fixture->world.hold_jobs = true;
    assert_true(replica_set_move(&fixture->set, partition, 1, "/other"));
    run_for(fixture, 2 * NS_PER_SECOND);
    assert_int_equal(partition->state, PARTITION_LOADING);
    assert_false(waiting.woken);
    partition_set_role(partition, &role);
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_true(waiting.woken);
}

static void what_nobody_wrote_to_moves_too(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition;

    assert_int_equal(disk_make_directories(&fixture->disk.disk, "/other"), STATUS_OK);
    begin_partition(fixture, 1);
    partition = partition_of(fixture, 1);
    assert_true(replica_set_move(&fixture->set, partition, 1, "/other"));
    run_for(fixture, NS_PER_SECOND);
    assert_int_equal(partition->directory, 1);
    write_some(fixture, partition, 1);
    assert_true(is_there(fixture, NEW "/00000000000000000000.log"));
}

static void whoever_changes_his_mind_leaves_nothing(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = begin(fixture);

    write_some(fixture, partition, 3);
    assert_true(replica_set_move(&fixture->set, partition, 1, "/other"));
    assert_true(replica_set_move(&fixture->set, partition, 0, "/data"));
    run_for(fixture, NS_PER_SECOND);
    assert_int_equal(partition->directory, 0);
    assert_false(is_there(fixture, NEW "/00000000000000000000.log"));
    assert_readable(partition, 6);
}

static void note_future(void *context, const struct log_directory_entry *entry)
{
    if (entry->item == LOG_DIRECTORY_FUTURE) {
        *(struct uuid *)context = entry->unique;
    }
}

/* Whether or not something was copied. */
static void a_stop_does_not_forget_a_move(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = begin(fixture);

    write_some(fixture, partition, 3);
    for (int turns = 0; turns < 2; turns++) {
        struct uuid unique = UUID_ZERO;

        assert_true(replica_set_move(&fixture->set, partition, 1, "/other"));
        for (int i = 0; i < turns; i++) {
            world_turn(&fixture->world, 0);
        }
        stop_set(fixture);
        assert_int_equal(log_directory_list(&fixture->disk.disk, "/other", note_future, &unique), STATUS_OK);
        assert_false(uuid_is_zero(unique));
        start_set(fixture);
        partition = open_leader(fixture);
        replica_set_move_on(&fixture->set, partition, 1, "/other", unique);
        run_for(fixture, NS_PER_SECOND);
        assert_int_equal(partition->directory, 1);
        assert_readable(partition, 6);
        unique = UUID_ZERO;
        assert_int_equal(log_directory_list(&fixture->disk.disk, "/other", note_future, &unique), STATUS_OK);
        assert_true(uuid_is_zero(unique));
        assert_true(replica_set_move(&fixture->set, partition, 0, "/data"));
        run_for(fixture, NS_PER_SECOND);
        assert_int_equal(partition->directory, 0);
    }
}

static const struct disk_ops *working;

static enum status rename_all_but_source(struct disk *disk, const char *from, const char *to)
{
    return strcmp(from, OLD) == 0 ? STATUS_IO : working->rename(disk, from, to);
}

static void a_move_that_cannot_retire_its_source_says_so(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = begin(fixture);
    static struct disk_ops failing; /* the teardown of a failed test uses it too */

    write_some(fixture, partition, 3);
    working = fixture->disk.disk.ops;
    failing = *working;
    failing.rename = rename_all_but_source;
    fixture->disk.disk.ops = &failing;
    assert_true(replica_set_move(&fixture->set, partition, 1, "/other"));
    run_for(fixture, NS_PER_SECOND);
    assert_int_equal(partition->directory, 1);
    assert_true(is_there(fixture, OLD "/00000000000000000000.log"));
    assert_int_equal(fixture->sources_left, 1);
}

/* At any call of either disk: the records are in one of the places, and the partition goes on there. */
static void a_disk_that_fails_leaves_the_partition_where_it_can_be(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = begin(fixture);
    uint16_t directory = 0;

    write_some(fixture, partition, 3);
    for (uint64_t at = 1; at < 60 && partition->state == PARTITION_ONLINE; at++) {
        directory = partition->directory == 0 ? 1 : 0;
        fixture->disk.fail_at = fixture->disk.operations + at;
        fixture->disk.fail_status = STATUS_NO_SPACE;
        assert_true(replica_set_move(&fixture->set, partition, directory, directory == 0 ? "/data" : "/other"));
        run_for(fixture, 3 * NS_PER_SECOND);
        fixture->disk.fail_at = 0;
        run_for(fixture, 3 * NS_PER_SECOND);
        if (partition->state == PARTITION_ONLINE) {
            assert_readable(partition, 6);
        }
    }
    assert_int_equal(fixture->directory_failures, 0);
    assert_int_equal(partition->state, PARTITION_ONLINE);
}

/* The log is large enough to be copied while it is in use. Such a copy resumes after an error, at any disk call. */
static void a_move_that_resumes_after_a_full_disk_copies_every_byte(void **state)
{
    static const char *const ROOTS[] = {"/data", "/other"};
    static const char *const FILES[] = {OLD "/00000000000000000000.log", NEW "/00000000000000000000.log"};
    struct fixture *fixture = *state;
    struct partition *partition = begin(fixture);
    struct buffer original;
    struct wait wait;

    for (size_t i = 0; i < 3; i++) {
        append(fixture, partition, &wait, i, true, &(struct batch_recipe){.records = 1, .value_size = 900000});
        world_run(&fixture->world);
    }
    buffer_init(&original);
    buffer_append(&original, memory_disk_contents(&fixture->disk, FILES[0])->data, 900000);
    for (uint64_t at = 1; at <= 4; at++) {
        const uint16_t directory = partition->directory == 0 ? 1 : 0;

        run_for(fixture, 3 * NS_PER_SECOND);
        fixture->disk.fail_at = fixture->disk.operations + at;
        fixture->disk.fail_status = STATUS_NO_SPACE;
        assert_true(replica_set_move(&fixture->set, partition, directory, ROOTS[directory]));
        run_for(fixture, NS_PER_SECOND / 2);
        fixture->disk.fail_at = 0;
        run_for(fixture, 3 * NS_PER_SECOND);
        assert_int_equal(partition->directory, directory);
        assert_true(memcmp(memory_disk_contents(&fixture->disk, FILES[directory])->data, original.data,
                           original.size) == 0);
    }
    buffer_deinit(&original);
}

static void a_partition_that_is_deleted_takes_its_copy_along(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = begin(fixture);

    write_some(fixture, partition, 3);
    assert_true(replica_set_move(&fixture->set, partition, 1, "/other"));
    fixture->world.hold_jobs = true;
    world_run(&fixture->world);
    replica_set_close(&fixture->set, partition, true);
    fixture->world.hold_jobs = false;
    run_for(fixture, NS_PER_SECOND);
    assert_false(is_there(fixture, NEW "/00000000000000000000.log"));
    assert_false(is_there(fixture, OLD "/00000000000000000000.log"));
}

static void a_move_that_outlasts_its_replica_does_not_affect_the_next_one(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = begin(fixture);

    write_some(fixture, partition, 3);
    assert_true(replica_set_move(&fixture->set, partition, 1, "/other"));
    fixture->world.hold_jobs = true;
    run_for(fixture, NS_PER_SECOND);
    assert_int_equal(partition->state, PARTITION_LOADING);
    replica_set_close(&fixture->set, partition, true);
    begin_partition(fixture, 1);
    partition = partition_of(fixture, 1);
    assert_int_equal(partition->state, PARTITION_LOADING);
    fixture->world.hold_jobs = false;
    run_for(fixture, NS_PER_SECOND);
    write_some(fixture, partition, 1);
    assert_readable(partition, 2);
    assert_int_equal(fixture->moved, 0);
    assert_false(is_there(fixture, NEW "/00000000000000000000.log"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(a_partition_moves_with_all_it_has),
        TEST(batches_that_come_meanwhile_wait),
        TEST(a_move_resumes_when_its_throttle_is_removed),
        TEST(batches_that_wait_for_a_cancelled_move_resume),
        TEST(waiting_batches_resume_one_after_the_other),
        TEST(an_append_that_is_committed_during_a_move_is_acknowledged),
        TEST(a_watch_is_woken_when_the_leadership_ends_during_a_move),
        TEST(what_nobody_wrote_to_moves_too),
        TEST(whoever_changes_his_mind_leaves_nothing),
        TEST(a_stop_does_not_forget_a_move),
        TEST(a_move_that_cannot_retire_its_source_says_so),
        TEST(a_disk_that_fails_leaves_the_partition_where_it_can_be),
        TEST(a_move_that_resumes_after_a_full_disk_copies_every_byte),
        TEST(a_partition_that_is_deleted_takes_its_copy_along),
        TEST(a_move_that_outlasts_its_replica_does_not_affect_the_next_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
