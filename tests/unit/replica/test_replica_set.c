/* Partitions of a loop: append, write, sync, high watermark, and everybody who waits for one of them; failing in the
 * middle of it. */
#include "tests/unit/fixtures/replicas.h"

#include "common/base/memory.h"
#include "storage-node/log/directory/log_journal.h"
#include "storage-node/replica/topic_log.h"

static size_t slice_size(struct partition *partition, int64_t offset)
{
    struct log_slice slice;
    size_t size;

    assert_int_equal(
        partition_log_read(partition->log, offset, partition->high_watermark, 1 << 20, true, &slice), STATUS_OK);
    size = slice.size;
    file_unref(slice.file);
    return size;
}

/* --- new partitions --- */

static bool name_is_taken(struct fixture *fixture)
{
    return disk_make_directory(&fixture->disk.disk, "/data/events-3") == STATUS_EXISTS;
}

static void a_new_partition_is_online_at_once(void **state)
{
    struct fixture *fixture = *state;
    struct wait wait;

    fixture->world.hold_jobs = true;
    begin_partition(fixture, 1);
    assert_int_equal(fixture->opened, 1);
    assert_int_equal(partition_of(fixture, 1)->state, PARTITION_ONLINE);
    fixture->world.hold_jobs = false;
    append(fixture, partition_of(fixture, 1), &wait, 0, true, NULL);
    world_run(&fixture->world);
    assert_int_equal(fixture->waits_status[0], STATUS_OK);
    assert_int_equal(wait.result.base_offset, 0);
    assert_true(name_is_taken(fixture));
}

static void a_new_log_that_restarts_waits_for_its_name(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(disk_make_directories(&fixture->disk.disk, "/data/events-3"), STATUS_OK);
    begin_partition(fixture, 1);
    partition_set_role(partition_of(fixture, 1), &(struct partition_role){.leader_id = 2, .leader_epoch = 9,
                                                                          .partition_epoch = 9});
    assert_true(replica_set_cut(&fixture->set, partition_of(fixture, 1),
                                &(struct replica_cut){.reason = DISCARD_DELETED, .offset = 153, .restart = true}));
    world_run(&fixture->world);
    assert_int_equal(fixture->names_taken_early, 1);
    assert_int_equal(disk_remove_directory(&fixture->disk.disk, "/data/events-3"), STATUS_OK);
    world_sleep(&fixture->world, NS_PER_SECOND);
    world_run(&fixture->world);
    assert_int_equal(partition_of(fixture, 1)->state, PARTITION_ONLINE);
}

static void a_new_partition_that_nobody_wrote_to_leaves_nothing(void **state)
{
    struct fixture *fixture = *state;

    begin_partition(fixture, 1);
    replica_set_close(&fixture->set, partition_of(fixture, 1), true);
    world_run(&fixture->world);
    assert_false(name_is_taken(fixture));
}

/* A deleted topic's directory is still there when its namesake is written to. */
static void a_new_partition_waits_for_its_predecessors_directory(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition;
    struct wait waits[2];

    begin_partition(fixture, 1);
    append(fixture, partition_of(fixture, 1), &waits[0], 0, true, NULL);
    world_run(&fixture->world);
    begin_partition(fixture, 2);
    partition = partition_of(fixture, 2);
    append(fixture, partition, &waits[0], 1, true, NULL);
    append(fixture, partition, &waits[1], 2, false, NULL);
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 3);
    assert_int_equal(fixture->waits_status[1], STATUS_NOT_LEADER);
    assert_int_equal(fixture->waits_status[2], STATUS_NOT_LEADER);
    assert_int_equal(partition->state, PARTITION_LOADING);
    replica_set_close(&fixture->set, partition_of(fixture, 1), true);
    world_run(&fixture->world);
    world_sleep(&fixture->world, 100 * NS_PER_MS);
    world_run(&fixture->world);
    assert_int_equal(partition->state, PARTITION_ONLINE);
    append(fixture, partition, &waits[0], 3, true, NULL);
    world_run(&fixture->world);
    assert_int_equal(fixture->waits_status[3], STATUS_OK);
    assert_int_equal(waits[0].result.base_offset, 0);
}

/* --- the way of a batch --- */

static void acks_all_waits_for_the_sync_acks_one_for_the_write(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct wait all;
    struct wait one;
    struct watch reader;

    fixture->world.hold_jobs = true;
    watch(fixture, partition, &reader, 0);
    append(fixture, partition, &all, 0, true, NULL);
    append(fixture, partition, &one, 1, false, NULL);
    assert_int_equal(all.result.base_offset, 0);
    assert_int_equal(one.result.base_offset, 2);
    assert_int_equal(fixture->wait_count, 0);
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 1);
    assert_int_equal(fixture->waits_done[0], 1);
    assert_int_equal(partition->high_watermark, 0);
    assert_false(reader.woken);
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 2);
    assert_int_equal(fixture->waits_done[1], 0);
    assert_int_equal(fixture->waits_status[1], STATUS_OK);
    assert_int_equal(partition->high_watermark, 4);
    assert_int_equal(partition_log_durable_end(partition->log), 4);
    assert_true(reader.woken);
    assert_true(slice_size(partition, 0) > 0);
}

static void waits_end_in_the_order_of_their_offsets(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct wait waits[20];

    for (size_t turn = 0; turn < 4; turn++) {
        for (size_t i = 0; i < 5; i++) {
            append(fixture, partition, &waits[turn * 5 + i], turn * 5 + i, true, NULL);
        }
        /* Some turns find a sync in flight. */
        world_turn(&fixture->world, 0);
    }
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 20);
    for (size_t i = 0; i < 20; i++) {
        assert_int_equal(fixture->waits_done[i], i);
        assert_int_equal(fixture->waits_status[i], STATUS_OK);
    }
    assert_int_equal(partition->high_watermark, 40);
}

static void one_sync_serves_all_that_was_written_meanwhile(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct wait waits[30];
    uint64_t syncs;

    world_run(&fixture->world);
    syncs = fixture->disk.syncs;
    fixture->world.hold_jobs = true;
    for (size_t i = 0; i < 30; i++) {
        append(fixture, partition, &waits[i], i, true, NULL);
        world_run(&fixture->world);
    }
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 30);
    assert_true(fixture->disk.syncs - syncs <= 4);
}

static void classes_without_fsync_commit_what_is_written(void **state)
{
    static const enum durability CLASSES[] = {DURABILITY_INTERVAL, DURABILITY_MEMORY};
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);

    fixture->world.hold_jobs = true;
    for (size_t i = 0; i < 2; i++) {
        struct log_config log = fixture->log;
        struct wait wait;

        log.durability = CLASSES[i];
        replica_set_configure(&fixture->set, topic_id(1), 4, &fixture->config, &log);
        append(fixture, partition, &wait, i, true, NULL);
        world_run(&fixture->world);
        assert_int_equal(fixture->wait_count, i + 1);
        assert_int_equal(partition->high_watermark, 2 * (i + 1));
        assert_int_equal(partition_log_durable_end(partition->log), 0);
    }
}

static void a_weaker_class_commits_a_waiting_append_at_once(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    static struct wait wait; /* outlives a failed assertion */

    fixture->world.hold_jobs = true;
    append(fixture, partition, &wait, 0, true, NULL);
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 0);
    fixture->log.durability = DURABILITY_MEMORY;
    replica_set_configure(&fixture->set, topic_id(1), 4, &fixture->config, &fixture->log);
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 1);
    assert_int_equal(partition->high_watermark, 2);
}

static void a_duplicate_waits_for_its_first_copy(void **state)
{
    static const struct batch_recipe IDEMPOTENT = {.records = 3, .producer_id = 77};
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct wait first;
    struct wait again;

    fixture->world.hold_jobs = true;
    append(fixture, partition, &first, 0, true, &IDEMPOTENT);
    world_run(&fixture->world);
    append(fixture, partition, &again, 1, true, &IDEMPOTENT);
    world_run(&fixture->world);
    assert_int_equal(again.result.base_offset, 0);
    assert_int_equal(fixture->wait_count, 0);
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 2);
    assert_int_equal(partition->high_watermark, 3);
    append(fixture, partition, &again, 2, true, &IDEMPOTENT);
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 3);
}

/* Timers come before the turn's end: a partition under load has always something queued then. */
static void a_partition_under_load_is_cared_for(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition;
    struct wait waits[20];

    fixture->log.durability = DURABILITY_INTERVAL;
    fixture->log.flush_ms = 1000;
    partition = open_leader(fixture);
    for (size_t i = 0; i < 20; i++) {
        append(fixture, partition, &waits[i], i, true, NULL);
        fixture->world.now_ns += NS_PER_SECOND;
        world_turn(&fixture->world, 0);
    }
    assert_int_equal(fixture->wait_count, 20);
    assert_int_equal(partition_log_end_offset(partition->log), 40);
    assert_true(partition_log_durable_end(partition->log) > 20);
}

/* OFFSET_NONE if the journal has no entry for the first partition. */
static int64_t journal_offset(struct fixture *fixture)
{
    struct log_journal *journal;
    struct log_journal_entry entry;

    assert_int_equal(log_journal_load(&fixture->disk.disk, "/data", &journal), STATUS_OK);
    const int64_t offset = log_journal_find(journal, topic_id(1), 3, &entry) ? entry.offset : OFFSET_NONE;

    log_journal_destroy(journal);
    return offset;
}

/* The truncation of any log removes the journal of the whole directory. */
static void a_stop_writes_a_removed_journal_anew(void **state)
{
    struct fixture *fixture = *state;
    struct wait wait;

    fixture->log.index_interval_bytes = 1;
    append(fixture, open_leader(fixture), &wait, 0, true, NULL);
    world_sleep(&fixture->world, 5 * NS_PER_SECOND);
    assert_int_equal(journal_offset(fixture), 2);
    assert_int_equal(log_journal_remove(&fixture->disk.disk, "/data"), STATUS_OK);
    append(fixture, partition_of(fixture, 1), &wait, 1, true, NULL);
    world_run(&fixture->world);
    stop_set(fixture);
    assert_int_equal(journal_offset(fixture), 4);
}

/* Old records may be what somebody writes now: he sees them until the set looks at all partitions. */
static void old_records_go_when_all_partitions_are_looked_at(void **state)
{
    const struct batch_recipe old = {.records = 2, .timestamp = 1000};
    struct fixture *fixture = *state;
    struct partition *partition;
    struct wait wait;

    fixture->log.retention_ms = 1000;
    partition = open_leader(fixture);
    append(fixture, partition, &wait, 0, true, &old);
    world_run(&fixture->world);
    world_sleep(&fixture->world, 299 * NS_PER_SECOND);
    assert_int_equal(partition_log_start_offset(partition->log), 0);
    world_sleep(&fixture->world, 2 * NS_PER_SECOND);
    assert_int_equal(partition_log_start_offset(partition->log), 2);
}

/* --- watches --- */

static void a_watch_behind_the_high_watermark_is_woken_at_once(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct watch late;
    struct watch early;
    struct wait wait;

    append(fixture, partition, &wait, 0, true, NULL);
    world_run(&fixture->world);
    watch(fixture, partition, &late, 0);
    watch(fixture, partition, &early, 2);
    assert_false(late.woken);
    world_run(&fixture->world);
    assert_true(late.woken);
    assert_false(early.woken);
    /* Also if the partition is to be written in this turn anyway, and nothing of that is committed yet. */
    fixture->world.hold_jobs = true;
    append(fixture, partition, &wait, 1, true, NULL);
    watch(fixture, partition, &late, 1);
    world_run(&fixture->world);
    assert_true(late.woken);
    assert_false(early.woken);
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_true(early.woken);
}

static void watches_for_more_than_comes_are_not_looked_at_again(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct watch endless;
    struct watch patient;
    struct watch reader;
    struct wait waits[4];

    append(fixture, partition, &waits[0], 0, true, NULL);
    watch_for(fixture, partition, &endless, 0, UINT64_MAX);
    watch_for(fixture, partition, &patient, 0, 4 * partition->bytes_appended);
    append(fixture, partition, &waits[1], 1, true, NULL);
    world_run(&fixture->world);
    endless.watch.bytes = 0; /* whoever looks at it wakes it */
    watch(fixture, partition, &reader, 2);
    append(fixture, partition, &waits[2], 2, true, NULL);
    world_run(&fixture->world);
    assert_true(reader.woken);
    assert_int_equal(fixture->woken, 1);
    append(fixture, partition, &waits[3], 3, true, NULL);
    world_run(&fixture->world);
    assert_true(patient.woken);
    assert_int_equal(fixture->woken, 3);
}

static void changes_of_the_role_wake_watches_and_end_waits(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct watch reader;
    struct wait wait;

    watch(fixture, partition, &reader, 0);
    append(fixture, partition, &wait, 0, true, NULL);
    /* In the same turn: the log has the batch still to write, from memory that the wait gives back. */
    partition_set_role(partition, &(struct partition_role){.leader = false, .leader_epoch = 6});
    assert_int_equal(fixture->wait_count, 1);
    assert_int_equal(fixture->waits_status[0], STATUS_NOT_LEADER);
    assert_true(reader.woken);
    world_run(&fixture->world);
    assert_int_equal(partition_log_written_end(partition->log), 2);
    partition_set_role(partition, &(struct partition_role){.leader = true, .leader_epoch = 7});
    append(fixture, partition, &wait, 1, true, NULL);
    assert_int_equal(wait.result.base_offset, 2);
    world_run(&fixture->world);
    assert_int_equal(fixture->waits_status[1], STATUS_OK);
    assert_int_equal(partition_log_epoch_of(partition->log, 1), 5);
    assert_int_equal(partition_log_epoch_of(partition->log, 2), 7);
}

/* --- failing --- */

static void a_failing_directory_ends_waits_without_borrowing_on(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct watch reader;
    struct wait wait;

    watch(fixture, partition, &reader, 0);
    append(fixture, partition, &wait, 0, true, NULL);
    replica_set_fail_directory(&fixture->set, 0);
    assert_int_equal(fixture->wait_count, 1);
    assert_int_equal(fixture->waits_status[0], STATUS_IO);
    assert_true(reader.woken);
    assert_int_equal(partition->state, PARTITION_OFFLINE);
    world_run(&fixture->world);
    assert_true(replica_set_settled(&fixture->set));
    assert_false(replica_set_left_clean(&fixture->set, 0));
}

static void a_write_error_ends_waits_and_is_told(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct append_result result;
    struct space batch;
    struct wait wait;

    fixture->disk.fail_at = fixture->disk.operations + 1;
    append(fixture, partition, &wait, 0, true, NULL);
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 1);
    assert_int_equal(fixture->waits_status[0], STATUS_IO);
    assert_int_equal(fixture->directory_failures, 1);
    batch = batch_make(&(struct batch_recipe){.records = 1});
    assert_int_equal(partition_append(partition, batch, NULL, &result), APPEND_FAILED);
    memory_free(batch.data);
    replica_set_fail_directory(&fixture->set, 0);
}

static void a_sync_error_ends_waits_and_is_told(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct wait one;
    struct wait all;

    append(fixture, partition, &one, 0, false, NULL);
    append(fixture, partition, &all, 1, true, NULL);
    fixture->world.hold_jobs = true;
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 1);
    assert_int_equal(fixture->waits_status[0], STATUS_OK);
    fixture->disk.fail_at = fixture->disk.operations + 1;
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 2);
    assert_int_equal(fixture->waits_status[1], STATUS_IO);
    assert_int_equal(fixture->directory_failures, 1);
    assert_int_equal(partition->high_watermark, 0);
    replica_set_fail_directory(&fixture->set, 0);
}

static void a_log_that_opens_in_a_failed_directory_stays_offline(void **state)
{
    struct fixture *fixture = *state;

    fixture->world.hold_jobs = true;
    open_partition(fixture, 1, true, 5);
    world_run(&fixture->world);
    replica_set_fail_directory(&fixture->set, 0);
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_int_equal(partition_of(fixture, 1)->state, PARTITION_OFFLINE);
    assert_int_equal(fixture->opened_status, STATUS_IO);
    assert_null(partition_of(fixture, 1)->log);
}

/* --- what a topic may ask of its logs --- */

static void indexes_that_would_harm_the_node_are_not_made(void **state)
{
    struct topic_config topic = {.segment_bytes = 1 << 20, .segment_index_bytes = 4, .index_interval_bytes = INT32_MAX};
    struct log_config log;

    (void)state;
    topic_log_config(&topic, 1000, &log);
    assert_int_equal(log.segment_index_bytes, 4096);
    assert_int_equal(log.index_interval_bytes, 65536);
    topic.segment_index_bytes = 5000;
    topic.index_interval_bytes = 0;
    topic_log_config(&topic, 1000, &log);
    assert_int_equal(log.segment_index_bytes, 5000);
    assert_int_equal(log.index_interval_bytes, 0);
}

static void an_interval_has_an_end(void **state)
{
    struct topic_config topic = {
        .durability = TOPIC_DURABILITY_INTERVAL, .flush_ms = INT64_MAX, .flush_messages = INT64_MAX};
    struct log_config log;

    (void)state;
    topic_log_config(&topic, 1000, &log);
    assert_int_equal(log.flush_ms, 1000);
    topic.flush_ms = 5000;
    topic_log_config(&topic, 1000, &log);
    assert_int_equal(log.flush_ms, 5000);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(a_new_partition_is_online_at_once),
        TEST(a_new_log_that_restarts_waits_for_its_name),
        TEST(a_new_partition_that_nobody_wrote_to_leaves_nothing),
        TEST(a_new_partition_waits_for_its_predecessors_directory),
        TEST(acks_all_waits_for_the_sync_acks_one_for_the_write),
        TEST(waits_end_in_the_order_of_their_offsets),
        TEST(one_sync_serves_all_that_was_written_meanwhile),
        TEST(classes_without_fsync_commit_what_is_written),
        TEST(a_weaker_class_commits_a_waiting_append_at_once),
        TEST(a_duplicate_waits_for_its_first_copy),
        TEST(a_partition_under_load_is_cared_for),
        TEST(a_stop_writes_a_removed_journal_anew),
        TEST(old_records_go_when_all_partitions_are_looked_at),
        TEST(a_watch_behind_the_high_watermark_is_woken_at_once),
        TEST(watches_for_more_than_comes_are_not_looked_at_again),
        TEST(changes_of_the_role_wake_watches_and_end_waits),
        TEST(a_failing_directory_ends_waits_without_borrowing_on),
        TEST(a_write_error_ends_waits_and_is_told),
        TEST(a_sync_error_ends_waits_and_is_told),
        TEST(a_log_that_opens_in_a_failed_directory_stays_offline),
        cmocka_unit_test(indexes_that_would_harm_the_node_are_not_made),
        cmocka_unit_test(an_interval_has_an_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
