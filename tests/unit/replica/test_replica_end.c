/* Partitions of a loop that go: closed, deleted, stopped; and their directories, which others wait for. */
#include "tests/unit/fixtures/replicas.h"

#include "common/base/memory.h"
#include "tests/support/fault_disk.h"

#include <stdio.h>

#define MANY 20

/* --- closing --- */

static bool directory_is_there(struct fixture *fixture)
{
    uint64_t size;

    return disk_file_size(&fixture->disk.disk, "/data/events-3/partition.metadata", &size) == STATUS_OK;
}

static void closing_while_a_sync_is_in_flight_waits_for_it(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct watch reader;
    struct wait wait;

    watch(fixture, partition, &reader, 0);
    append(fixture, partition, &wait, 0, true, NULL);
    fixture->world.hold_jobs = true;
    world_run(&fixture->world);
    replica_set_close(&fixture->set, partition, true);
    assert_int_equal(fixture->wait_count, 1);
    assert_int_equal(fixture->waits_status[0], STATUS_NOT_FOUND);
    assert_true(reader.woken);
    assert_null(partition_of(fixture, 1));
    world_run(&fixture->world);
    assert_false(replica_set_settled(&fixture->set));
    assert_true(directory_is_there(fixture));
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_true(replica_set_settled(&fixture->set));
    assert_false(directory_is_there(fixture));
}

/* The replica lags, is elected uncleanly, and is replaced before any follower has its new records. */
static void a_former_leaders_high_watermark_commits_no_later_record(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    const int32_t ids[] = {partition->host->node_id, 2};
    struct partition_role role = {
        .leader_id = 2, .leader_epoch = 10, .replicas = ids, .replica_count = 2, .isr = ids, .isr_count = 2};
    struct wait wait;

    partition_set_role(partition, &role);
    partition_follow(partition, 9);
    role.leader = true;
    role.leader_epoch++;
    partition_set_role(partition, &role);
    append(fixture, partition, &wait, 0, true, NULL);
    world_run(&fixture->world);
    role.leader = false;
    role.leader_epoch++;
    partition_set_role(partition, &role);
    assert_int_equal(partition_log_written_end(partition->log), 2);
    assert_int_equal(partition->high_watermark, 0);
    replica_set_close(&fixture->set, partition, false);
    assert_int_equal(fixture->wait_count, 1);
    assert_int_not_equal(fixture->waits_status[0], STATUS_OK);
}

/* Stops cleanly, loses the page cache, and opens the partition as the leader of two replicas. */
static struct partition *restart_as_leader(struct fixture *fixture, bool clean)
{
    const int32_t ids[] = {0, 2};
    const struct replica_options options = {
        .topic_id = topic_id(1),
        .topic = STRING("events"),
        .config = &fixture->config,
        .log = &fixture->log,
        .partition = 3,
        .role = {.leader = true, .leader_epoch = 6, .replicas = ids, .replica_count = 2, .isr = ids, .isr_count = 2},
        .path = "/data/events-3",
        .exists = true,
        .clean = clean};

    stop_set(fixture);
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_LOSES);
    start_set(fixture);
    fixture->set.host.replica_lag_ns = 30 * NS_PER_SECOND;
    replica_set_open(&fixture->set, &options);
    world_run(&fixture->world);
    assert_int_equal(partition_log_end_offset(partition_of(fixture, 1)->log), 2);
    return partition_of(fixture, 1);
}

static void a_clean_restart_does_not_end_the_wait_after_a_crash(void **state)
{
    struct fixture *fixture = *state;
    struct wait wait;

    append(fixture, open_leader(fixture), &wait, 0, true, NULL);
    world_run(&fixture->world);
    assert_false(partition_awaits_tail(restart_as_leader(fixture, true)));
    assert_true(partition_awaits_tail(restart_as_leader(fixture, false)));
    assert_true(partition_awaits_tail(restart_as_leader(fixture, true)));
    assert_true(partition_heard(partition_of(fixture, 1), &(struct follower_state){.id = 2, .durable_end = 2}));
    assert_false(partition_awaits_tail(restart_as_leader(fixture, true)));
}

static void closing_in_the_turn_of_an_append_writes_what_was_appended(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct wait wait;

    append(fixture, partition, &wait, 0, true, NULL);
    replica_set_close(&fixture->set, partition, false);
    assert_int_equal(fixture->wait_count, 1);
    world_run(&fixture->world);
    partition = open_leader(fixture);
    assert_int_equal(partition_log_end_offset(partition->log), 2);
    assert_int_equal(partition->high_watermark, 2);
}

static void closing_survives_a_write_error_in_its_turn(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct wait wait;

    append(fixture, partition, &wait, 0, true, NULL);
    fixture->disk.fail_at = fixture->disk.operations + 1;
    replica_set_close(&fixture->set, partition, false);
    world_run(&fixture->world);
    assert_int_equal(fixture->directory_failures, 1);
    assert_int_equal(fixture->wait_count, 1);
    assert_true(replica_set_settled(&fixture->set));
}

static void closing_survives_a_sync_error_in_flight(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct wait wait;

    append(fixture, partition, &wait, 0, true, NULL);
    fixture->world.hold_jobs = true;
    world_run(&fixture->world);
    replica_set_close(&fixture->set, partition, true);
    fixture->disk.fail_at = fixture->disk.operations + 1;
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_true(replica_set_settled(&fixture->set));
    assert_int_equal(fixture->directory_failures, 1);
}

static void a_partition_may_be_closed_while_it_is_loading(void **state)
{
    struct fixture *fixture = *state;

    fixture->world.hold_jobs = true;
    open_partition(fixture, 1, true, 5);
    world_run(&fixture->world);
    replica_set_close(&fixture->set, partition_of(fixture, 1), true);
    assert_null(partition_of(fixture, 1));
    assert_false(replica_set_settled(&fixture->set));
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_true(replica_set_settled(&fixture->set));
    assert_int_equal(fixture->opened, 0);
    assert_false(directory_is_there(fixture));
}

static void a_topic_made_anew_waits_until_the_old_one_has_left_its_directory(void **state)
{
    struct fixture *fixture = *state;
    struct partition *old = open_leader(fixture);
    struct wait wait;

    append(fixture, old, &wait, 0, true, NULL);
    fixture->world.hold_jobs = true;
    world_run(&fixture->world);
    replica_set_close(&fixture->set, old, true);
    open_partition(fixture, 2, true, 0);
    world_run(&fixture->world);
    fixture->world.hold_jobs = false;
    world_sleep(&fixture->world, NS_PER_SECOND);
    assert_non_null(partition_of(fixture, 2));
    assert_int_equal(partition_of(fixture, 2)->state, PARTITION_ONLINE);
    assert_int_equal(partition_of(fixture, 2)->high_watermark, 0);
    assert_int_equal(partition_log_end_offset(partition_of(fixture, 2)->log), 0);
}

static void a_replica_that_is_assigned_again_waits_for_the_removal_of_the_old_one(void **state)
{
    struct fixture *fixture = *state;
    struct partition *old = open_leader(fixture);
    struct wait wait;

    append(fixture, old, &wait, 0, true, NULL);
    fixture->world.hold_jobs = true;
    world_run(&fixture->world);
    replica_set_close(&fixture->set, old, true);
    begin_partition(fixture, 1);
    replica_set_close(&fixture->set, partition_of(fixture, 1), true);
    open_partition(fixture, 1, true, 6);
    world_sleep(&fixture->world, NS_PER_SECOND);
    fixture->world.hold_jobs = false;
    world_sleep(&fixture->world, NS_PER_SECOND);
    assert_int_equal(partition_of(fixture, 1)->state, PARTITION_ONLINE);
    assert_int_equal(partition_log_end_offset(partition_of(fixture, 1)->log), 0);
    append(fixture, partition_of(fixture, 1), &wait, 1, true, NULL);
    world_run(&fixture->world);
    assert_int_equal(fixture->waits_status[1], STATUS_OK);
    assert_true(directory_is_there(fixture));
}

static void a_directory_of_another_topic_is_left_alone(void **state)
{
    struct fixture *fixture = *state;
    struct partition *old = open_leader(fixture);
    struct wait wait;

    append(fixture, old, &wait, 0, true, NULL);
    world_run(&fixture->world);
    replica_set_close(&fixture->set, old, false);
    world_run(&fixture->world);
    /* It cannot be opened, and is deleted while it still tries. */
    open_partition(fixture, 2, true, 0);
    world_run(&fixture->world);
    assert_int_equal(partition_of(fixture, 2)->state, PARTITION_LOADING);
    replica_set_close(&fixture->set, partition_of(fixture, 2), true);
    world_sleep(&fixture->world, 10 * NS_PER_SECOND);
    assert_true(replica_set_settled(&fixture->set));
    old = open_leader(fixture);
    assert_int_equal(partition_log_end_offset(old->log), 2);
}

/* Records of topic 1 lie there. Topic `topic` is opened and deleted at once, and the first call of opening it fails. */
static void delete_while_opening_fails(struct fixture *fixture, uint8_t topic, enum status status)
{
    struct fault_disk faults;
    struct wait wait;

    append(fixture, open_leader(fixture), &wait, 0, true, NULL);
    world_run(&fixture->world);
    replica_set_close(&fixture->set, partition_of(fixture, 1), false);
    world_run(&fixture->world);
    fault_disk_init(&faults, &fixture->disk.disk);
    faults.fail_at = 1;
    faults.fail_with = status;
    world_set_disk(&fixture->world, &faults.disk);
    open_partition(fixture, topic, true, 0);
    replica_set_close(&fixture->set, partition_of(fixture, topic), true);
    world_run(&fixture->world);
    assert_true(faults.failed);
    assert_true(replica_set_settled(&fixture->set));
    world_set_disk(&fixture->world, &fixture->disk.disk);
}

static void an_open_that_failed_early_proves_no_ownership(void **state)
{
    struct fixture *fixture = *state;

    delete_while_opening_fails(fixture, 2, STATUS_NO_DESCRIPTORS);
    assert_true(directory_is_there(fixture));
    assert_int_equal(partition_log_end_offset(open_leader(fixture)->log), 2);
}

static void a_deleted_topic_gives_its_room_back_although_it_could_not_be_opened(void **state)
{
    struct fixture *fixture = *state;

    delete_while_opening_fails(fixture, 1, STATUS_NO_SPACE);
    assert_false(directory_is_there(fixture));
}

static void a_name_that_stays_taken_ends_offline(void **state)
{
    struct fixture *fixture = *state;
    struct wait wait;

    append(fixture, open_leader(fixture), &wait, 0, true, NULL);
    world_run(&fixture->world);
    replica_set_close(&fixture->set, partition_of(fixture, 1), false);
    world_run(&fixture->world);
    open_partition(fixture, 2, true, 0);
    world_sleep(&fixture->world, 700 * NS_PER_SECOND);
    assert_int_equal(fixture->opened_status, STATUS_EXISTS);
    assert_int_equal(partition_of(fixture, 2)->state, PARTITION_OFFLINE);
    assert_false(replica_set_left_clean(&fixture->set, 0));
    replica_set_close(&fixture->set, partition_of(fixture, 2), true);
    world_run(&fixture->world);
    assert_true(directory_is_there(fixture));
}

static void a_name_that_becomes_free_late_is_taken_without_the_old_checkpoints(void **state)
{
    struct fixture *fixture = *state;
    struct partition *old = open_leader(fixture);
    struct wait wait;

    append(fixture, old, &wait, 0, true, NULL);
    world_run(&fixture->world);
    replica_set_close(&fixture->set, old, false);
    world_run(&fixture->world);
    fixture->checkpoint = 2;
    open_partition(fixture, 2, true, 0);
    world_sleep(&fixture->world, 60 * NS_PER_SECOND);
    assert_int_equal(partition_of(fixture, 2)->state, PARTITION_LOADING);
    replica_set_remove_directory(&fixture->set, "/data/events-3");
    world_sleep(&fixture->world, 2 * NS_PER_SECOND);
    assert_int_equal(partition_of(fixture, 2)->state, PARTITION_ONLINE);
    assert_int_equal(partition_log_end_offset(partition_of(fixture, 2)->log), 0);
    assert_int_equal(partition_log_start_offset(partition_of(fixture, 2)->log), 0);
}

static void what_is_left_of_anothers_directory_is_not_taken_over(void **state)
{
    struct fixture *fixture = *state;
    struct partition *old = open_leader(fixture);
    struct wait wait;

    append(fixture, old, &wait, 0, true, NULL);
    world_run(&fixture->world);
    replica_set_close(&fixture->set, old, false);
    world_run(&fixture->world);
    open_partition(fixture, 2, true, 0);
    world_sleep(&fixture->world, NS_PER_SECOND);
    /* Its removal begins with the file that says whose it is, and gets no further. */
    assert_int_equal(disk_remove(&fixture->disk.disk, "/data/events-3/partition.metadata"), STATUS_OK);
    world_sleep(&fixture->world, 3 * NS_PER_SECOND);
    assert_int_equal(partition_of(fixture, 2)->state, PARTITION_LOADING);
    assert_int_equal(fixture->names_taken, 0);
    assert_in_range(fixture->names_taken_early, 2, 10);
    world_sleep(&fixture->world, 5 * NS_PER_SECOND);
    assert_true(fixture->names_taken > 0);
    replica_set_remove_directory(&fixture->set, "/data/events-3");
    world_sleep(&fixture->world, 2 * NS_PER_SECOND);
    assert_int_equal(partition_of(fixture, 2)->state, PARTITION_ONLINE);
    assert_int_equal(partition_log_end_offset(partition_of(fixture, 2)->log), 0);
}

static void name_seen(void *context, const char *name, enum disk_kind kind)
{
    char *seen = context;

    if (kind == DISK_DIRECTORY) {
        snprintf(seen, 256, "%s", name);
    }
}

/* See docs/decisions/0008-directory-ownership.md. */
static void records_that_do_not_say_whose_they_are_are_set_aside_and_kept(void **state)
{
    struct fixture *fixture = *state;
    char seen[256] = "";
    char path[512];
    struct wait wait;

    append(fixture, open_leader(fixture), &wait, 0, true, NULL);
    world_run(&fixture->world);
    replica_set_close(&fixture->set, partition_of(fixture, 1), false);
    world_run(&fixture->world);
    assert_int_equal(disk_remove(&fixture->disk.disk, "/data/events-3/partition.metadata"), STATUS_OK);
    fixture->checkpoint = 2;
    open_partition(fixture, 1, true, 0);
    world_sleep(&fixture->world, 10 * NS_PER_SECOND);
    assert_int_equal(partition_of(fixture, 1)->state, PARTITION_LOADING);
    assert_true(fixture->names_taken > 0);
    replica_set_keep_directory(&fixture->set, "/data/events-3");
    assert_int_equal(disk_list(&fixture->disk.disk, "/data", name_seen, seen), STATUS_OK);
    assert_memory_equal(seen, "events-3.", 9);
    assert_string_equal(seen + strlen(seen) - 6, "-stray");
    world_sleep(&fixture->world, 2 * NS_PER_SECOND);
    assert_int_equal(partition_of(fixture, 1)->state, PARTITION_ONLINE);
    assert_int_equal(partition_log_end_offset(partition_of(fixture, 1)->log), 0);
    assert_int_equal(partition_log_start_offset(partition_of(fixture, 1)->log), 0);
    snprintf(path, sizeof(path), "/data/%s/00000000000000000000.log", seen);
    assert_non_null(memory_disk_contents(&fixture->disk, path));
    assert_true(memory_disk_contents(&fixture->disk, path)->size > 0);
}

static void remove_what_cannot_be_renamed(struct fixture *fixture, enum status why)
{
    struct wait wait;

    append(fixture, open_leader(fixture), &wait, 0, true, NULL);
    world_run(&fixture->world);
    replica_set_close(&fixture->set, partition_of(fixture, 1), false);
    world_run(&fixture->world);
    assert_non_null(memory_disk_contents(&fixture->disk, "/data/events-3/00000000000000000000.log"));
    fixture->disk.fail_at = 1;
    fixture->disk.fail_status = why;
    replica_set_remove_directory(&fixture->set, "/data/events-3");
    fixture->disk.fail_at = 0;
    world_run(&fixture->world);
    assert_null(memory_disk_contents(&fixture->disk, "/data/events-3/00000000000000000000.log"));
    assert_int_equal(disk_make_directory(&fixture->disk.disk, "/data/events-3"), STATUS_OK);
}

static void a_directory_goes_although_a_full_disk_has_no_room_for_its_longer_name(void **state)
{
    remove_what_cannot_be_renamed(*state, STATUS_NO_SPACE);
}

static void a_directory_goes_although_an_overlay_does_not_rename_it(void **state)
{
    remove_what_cannot_be_renamed(*state, STATUS_UNSUPPORTED);
}

/* A second removal by name could run after another topic has taken the name. */
static void a_directory_that_is_being_removed_in_place_is_left_to_that_removal(void **state)
{
    struct fixture *fixture = *state;
    struct wait wait;

    append(fixture, open_leader(fixture), &wait, 0, true, NULL);
    world_run(&fixture->world);
    fixture->world.hold_jobs = true;
    fixture->disk.fail_at = 1;
    fixture->disk.fail_status = STATUS_NO_SPACE;
    replica_set_close(&fixture->set, partition_of(fixture, 1), true);
    fixture->disk.fail_at = 0;
    replica_set_remove_directory(&fixture->set, "/data/events-3");
    begin_partition(fixture, 2);
    /* Its first write would create the directory, if the name were free. */
    assert_int_equal(disk_make_directory(&fixture->disk.disk, "/data/events-3"), STATUS_EXISTS);
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    append(fixture, partition_of(fixture, 2), &wait, 1, true, NULL);
    world_run(&fixture->world);
    assert_int_equal(fixture->waits_status[1], STATUS_OK);
    replica_set_close(&fixture->set, partition_of(fixture, 2), true);
    world_run(&fixture->world);
    assert_false(directory_is_there(fixture));
}

struct news {
    struct partition_wait reader;
    unsigned count;
};

static void news_come(struct partition_wait *reader, enum status status)
{
    (void)status;
    CONTAINER_OF(reader, struct news, reader)->count++;
}

/* A follower may name a partition before its leader has opened it, and does not ask again. */
static void who_reads_is_told_that_the_partition_is_there(void **state)
{
    struct fixture *fixture = *state;
    struct news news = {.reader = {.event = WAIT_CHANGES, .done = news_come}};

    fixture->world.hold_jobs = true;
    open_partition(fixture, 1, true, 0);
    assert_int_equal(partition_of(fixture, 1)->state, PARTITION_LOADING);
    partition_wait(partition_of(fixture, 1), &news.reader);
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_int_equal(partition_of(fixture, 1)->state, PARTITION_ONLINE);
    assert_true(news.count > 0);
    list_remove(&news.reader.link);
}

static void a_full_disk_is_waited_for_at_the_opening(void **state)
{
    struct fixture *fixture = *state;
    struct wait wait;

    append(fixture, open_leader(fixture), &wait, 0, true, NULL);
    world_run(&fixture->world);
    replica_set_close(&fixture->set, partition_of(fixture, 1), false);
    world_run(&fixture->world);
    fixture->disk.fail_at = 1;
    fixture->disk.fail_status = STATUS_NO_SPACE;
    open_partition(fixture, 1, true, 0);
    world_sleep(&fixture->world, 60 * NS_PER_SECOND);
    assert_int_equal(partition_of(fixture, 1)->state, PARTITION_LOADING);
    assert_int_equal(fixture->directory_failures, 0);
    fixture->disk.fail_at = 0;
    world_sleep(&fixture->world, 2 * NS_PER_SECOND);
    assert_int_equal(partition_of(fixture, 1)->state, PARTITION_ONLINE);
}

/* Workers write where a disk makes its writers wait: what they could not write was noted already. */
static void a_log_that_workers_could_not_write_is_opened_anew(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition;
    struct wait waits[3];

    partition = open_leader(fixture);
    fixture->set.paces[0].busy_until_ns = UINT64_MAX;
    append(fixture, partition, &waits[0], 0, true, NULL);
    assert_int_equal(partition_log_written_end(partition->log), 0);
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 1);
    assert_int_equal(fixture->waits_status[0], STATUS_OK);
    assert_int_equal(partition->high_watermark, 2);
    fixture->disk.fail_at = 1;
    fixture->disk.fail_status = STATUS_NO_SPACE;
    append(fixture, partition, &waits[1], 1, true, NULL);
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 2);
    assert_int_equal(fixture->waits_status[1], STATUS_NO_SPACE);
    fixture->disk.fail_at = 0;
    world_sleep(&fixture->world, 3 * NS_PER_SECOND);
    assert_int_equal(partition->state, PARTITION_ONLINE);
    assert_int_equal(partition->high_watermark, 2);
    append(fixture, partition, &waits[2], 2, true, NULL);
    world_run(&fixture->world);
    assert_int_equal(fixture->waits_status[2], STATUS_OK);
    assert_int_equal(waits[2].result.base_offset, 2);
    assert_int_equal(fixture->directory_failures, 0);
}

static void a_name_that_stays_taken_does_not_hold_up_a_stop(void **state)
{
    struct fixture *fixture = *state;

    replica_set_close(&fixture->set, open_leader(fixture), false);
    world_run(&fixture->world);
    open_partition(fixture, 2, true, 0);
    world_sleep(&fixture->world, 60 * NS_PER_SECOND);
    replica_set_stop(&fixture->set);
    world_sleep(&fixture->world, 2 * NS_PER_SECOND);
    assert_true(replica_set_settled(&fixture->set));
}

static void a_stopping_set_refuses_appends(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    const struct space batch = batch_make(&(struct batch_recipe){.records = 2});
    struct partition_wait wait = {.event = WAIT_COMMITTED};
    struct append_result result;

    replica_set_stop(&fixture->set);
    assert_int_equal(partition_append(partition, batch, &wait, &result), APPEND_FAILED);
    assert_true(list_empty(&partition->waits.appends));
    assert_int_equal(partition_log_end_offset(partition->log), 0);
    memory_free(batch.data);
}

/* The disk is full when a sealed segment is to be synced, which begins with the file of epochs. */
static struct partition *hold_up_a_sync(struct fixture *fixture, struct wait waits[2])
{
    struct partition *partition;

    fixture->log.segment_bytes = 1;
    partition = open_leader(fixture);
    append(fixture, partition, &waits[0], 0, true, NULL);
    world_run(&fixture->world);
    fixture->world.hold_jobs = true;
    append(fixture, partition, &waits[1], 1, true, NULL);
    world_run(&fixture->world);
    fixture->disk.fail_at = 1;
    fixture->disk.fail_status = STATUS_NO_SPACE;
    fixture->world.hold_jobs = false;
    return partition;
}

static void a_deletion_does_not_wait_for_a_sync_that_a_full_disk_holds_up(void **state)
{
    struct fixture *fixture = *state;
    struct wait waits[2];
    struct partition *partition = hold_up_a_sync(fixture, waits);

    world_run(&fixture->world);
    assert_int_equal(fixture->directory_failures, 0);
    assert_true(partition->progress.syncing);
    replica_set_close(&fixture->set, partition, true);
    world_run(&fixture->world);
    assert_int_equal(fixture->set.closing.count, 0);
    fixture->disk.fail_at = 0;
    world_run(&fixture->world);
}

/* --- stopping --- */

static void stopping_ends_waits_and_keeps_what_was_written(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct wait waits[3];

    append(fixture, partition, &waits[0], 0, true, NULL);
    world_run(&fixture->world);
    fixture->world.hold_jobs = true;
    append(fixture, partition, &waits[1], 1, true, NULL);
    world_run(&fixture->world);
    append(fixture, partition, &waits[2], 2, true, NULL);
    replica_set_stop(&fixture->set);
    assert_int_equal(fixture->wait_count, 3);
    assert_int_equal(fixture->waits_status[1], STATUS_CLOSED);
    assert_false(replica_set_settled(&fixture->set));
    fixture->world.hold_jobs = false;
    stop_set(fixture);
    assert_true(replica_set_left_clean(&fixture->set, 0));
    /* Power cut: all of it was synced. */
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_LOSES);
    start_set(fixture);
    assert_int_equal(partition_log_end_offset(open_leader(fixture)->log), 6);
}

static void a_stop_does_not_wait_for_a_sync_that_a_full_disk_holds_up(void **state)
{
    struct fixture *fixture = *state;
    struct wait waits[2];

    (void)hold_up_a_sync(fixture, waits);
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 1);
    stop_set(fixture);
    assert_int_equal(fixture->waits_status[1], STATUS_CLOSED);
    assert_false(replica_set_left_clean(&fixture->set, 0));
}

/* The sync is still under way when the stop begins, and more was written since it began. */
static void a_stop_ends_although_its_last_syncs_find_no_room(void **state)
{
    struct fixture *fixture = *state;
    struct wait waits[2];

    (void)hold_up_a_sync(fixture, waits);
    replica_set_stop(&fixture->set);
    world_run(&fixture->world);
    assert_false(replica_set_settled(&fixture->set));
    world_sleep(&fixture->world, NS_PER_SECOND);
    stop_set(fixture);
    assert_false(replica_set_left_clean(&fixture->set, 0));
}

static void a_stop_does_not_wait_for_partitions_that_are_still_to_be_recovered(void **state)
{
    struct fixture *fixture = *state;
    struct wait wait;

    append(fixture, open_leader(fixture), &wait, 0, true, NULL);
    world_run(&fixture->world);
    stop_set(fixture);
    start_set(fixture);
    fixture->world.hold_jobs = true;
    open_partition(fixture, 1, true, 5);
    world_run(&fixture->world);
    replica_set_stop(&fixture->set);
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_int_equal(fixture->opened_status, STATUS_CLOSED);
    stop_set(fixture);
    assert_false(replica_set_left_clean(&fixture->set, 0));
    start_set(fixture);
    assert_int_equal(partition_log_end_offset(open_leader(fixture)->log), 2);
}

/* Partition `index` of topic 9, online. */
static struct partition *open_one_of_many(struct fixture *fixture, int32_t index)
{
    char path[64];
    const struct replica_options options = {.topic_id = topic_id(9),
                                            .topic = STRING("many"),
                                            .config = &fixture->config,
                                            .log = &fixture->log,
                                            .partition = index,
                                            .role = {.leader = true, .leader_epoch = 1},
                                            .path = path};

    snprintf(path, sizeof(path), "/data/many-%d", index);
    replica_set_open(&fixture->set, &options);
    world_run(&fixture->world);
    assert_int_equal(replica_set_find(&fixture->set, topic_id(9), index)->state, PARTITION_ONLINE);
    return replica_set_find(&fixture->set, topic_id(9), index);
}

/* So many stop together that one call makes all of them durable. */
static void a_stop_syncs_what_lies_beside_a_partition_that_could_not_be_opened(void **state)
{
    struct fixture *fixture = *state;
    struct wait waits[MANY + 1];

    append(fixture, open_leader(fixture), &waits[MANY], MANY, true, NULL);
    world_run(&fixture->world);
    replica_set_close(&fixture->set, partition_of(fixture, 1), false);
    world_run(&fixture->world);
    open_partition(fixture, 2, true, 0);
    world_sleep(&fixture->world, 700 * NS_PER_SECOND);
    assert_int_equal(partition_of(fixture, 2)->state, PARTITION_OFFLINE);
    fixture->log.durability = DURABILITY_MEMORY;
    for (int32_t i = 0; i < MANY; i++) {
        append(fixture, open_one_of_many(fixture, i), &waits[i], (size_t)i, true, NULL);
    }
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, MANY + 1);
    stop_set(fixture);
    assert_false(replica_set_left_clean(&fixture->set, 0));
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_LOSES);
    start_set(fixture);
    for (int32_t i = 0; i < MANY; i++) {
        assert_int_equal(partition_log_end_offset(open_one_of_many(fixture, i)->log), 2);
    }
}

/* Two more records to each of many, a stop in which call `fail_at` of the disk finds no room (0: none does), then the
 * power goes. Returns how many calls the stop made. */
static uint64_t stop_many_on_a_full_disk(struct fixture *fixture, uint64_t fail_at)
{
    struct wait waits[MANY];
    struct fault_disk faults;
    uint64_t before;

    fault_disk_init(&faults, &fixture->disk.disk);
    world_set_disk(&fixture->world, &faults.disk);
    start_set(fixture);
    fixture->wait_count = 0;
    for (int32_t i = 0; i < MANY; i++) {
        append(fixture, open_one_of_many(fixture, i), &waits[i], (size_t)i, true, NULL);
    }
    world_run(&fixture->world);
    before = faults.calls;
    faults.fail_at = fail_at > 0 ? before + fail_at : 0;
    faults.fail_with = STATUS_NO_SPACE;
    stop_set(fixture);
    world_set_disk(&fixture->world, &fixture->disk.disk);
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_LOSES);
    return faults.calls - before;
}

static void a_stop_on_a_full_disk_syncs_what_is_written(void **state)
{
    struct fixture *fixture = *state;
    uint64_t calls;

    stop_set(fixture);
    fixture->log.durability = DURABILITY_MEMORY;
    fixture->log.index_interval_bytes = 1; /* entries of the indexes wait to be written */
    (void)stop_many_on_a_full_disk(fixture, 0);
    calls = stop_many_on_a_full_disk(fixture, 0);
    assert_true(calls > MANY);
    /* The last call is the one that syncs them all. */
    for (uint64_t fail_at = 1; fail_at < calls; fail_at++) {
        (void)stop_many_on_a_full_disk(fixture, fail_at);
        start_set(fixture);
        for (int32_t i = 0; i < MANY; i++) {
            assert_int_equal(partition_log_end_offset(open_one_of_many(fixture, i)->log), 2 * (fail_at + 2));
        }
        stop_set(fixture);
    }
}

/* The system could not write something back and told another program, whose sync came first. */
static void a_stop_hears_of_what_was_lost_before_it(void **state)
{
    struct fixture *fixture = *state;
    struct wait waits[MANY];

    fixture->log.durability = DURABILITY_MEMORY;
    for (int32_t i = 0; i < MANY; i++) {
        append(fixture, open_one_of_many(fixture, i), &waits[i], (size_t)i, true, NULL);
    }
    world_run(&fixture->world);
    fixture->disk.losses++;
    stop_set(fixture);
    assert_false(replica_set_left_clean(&fixture->set, 0));
}

/* Writes to many partitions, stops after `losses` errors of other files, and cuts the power. */
static void expect_clean_stop_of_many(struct fixture *fixture, uint64_t losses)
{
    struct wait waits[MANY];

    for (int32_t i = 0; i < MANY; i++) {
        append(fixture, open_one_of_many(fixture, i), &waits[i], (size_t)i, true, NULL);
    }
    world_run(&fixture->world);
    fixture->disk.losses += losses;
    stop_set(fixture);
    assert_true(replica_set_left_clean(&fixture->set, 0));
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_LOSES);
    start_set(fixture);
    for (int32_t i = 0; i < MANY; i++) {
        assert_int_equal(partition_log_end_offset(open_one_of_many(fixture, i)->log), 2);
    }
}

static void a_stop_syncs_each_log_where_the_file_system_cannot_be_synced(void **state)
{
    struct fixture *fixture = *state;

    fixture->disk.ignores_sync_below = true;
    fixture->log.durability = DURABILITY_MEMORY;
    expect_clean_stop_of_many(fixture, 0);
}

static void a_stop_of_class_fsync_is_clean_after_the_error_of_another_file(void **state)
{
    struct fixture *fixture = *state;

    fixture->log.durability = DURABILITY_FSYNC;
    expect_clean_stop_of_many(fixture, 1);
}

static enum append_verdict append_as(struct partition *partition, int64_t producer_id)
{
    struct space batch = batch_make(&(struct batch_recipe){.records = 1, .producer_id = producer_id});
    struct append_result result;
    const enum append_verdict verdict = partition_append(partition, batch, NULL, &result);

    partition_flush(partition);
    memory_free(batch.data);
    return verdict;
}

static void idle_producers_make_room_for_new_ones(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);

    fixture->set.producers.max = 2;
    for (int64_t id = 1; id <= 3; id++) {
        assert_int_equal(append_as(partition, id), id <= 2 ? APPEND_OK : APPEND_FAILED);
    }
    world_sleep(&fixture->world, 300 * NS_PER_SECOND);
    assert_int_equal(append_as(partition, 3), APPEND_FAILED); /* nobody else writes here: asking is enough */
    world_sleep(&fixture->world, 2 * NS_PER_SECOND);
    assert_int_equal(append_as(partition, 3), APPEND_OK);
}

static void a_machine_with_memory_remembers_more_producers(void **state)
{
    (void)state;
    assert_int_equal(replica_producers_max(0, 2), REPLICA_PRODUCERS_MAX);
    assert_int_equal(64 * replica_producers_max(0, 64), 2 * REPLICA_PRODUCERS_MAX);
    /* A thousand that write to 600 partitions each. */
    assert_true(2 * replica_producers_max(UINT64_C(1) << 30, 2) > 1000 * 600);
    /* At 256 bytes each, a small container keeps four fifths of its memory for other uses. */
    assert_true(2 * replica_producers_max(UINT64_C(256) << 20, 2) * 256 <= (UINT64_C(256) << 20) / 5);
}

static void a_full_disk_that_refuses_records_is_noticed(void **state)
{
    struct fixture *fixture = *state;
    const struct refused_writes *refusals = &fixture->set.host.refusals;
    static struct fault_disk faults; /* the teardown of a failed test uses it too */
    struct wait waits[2];

    stop_set(fixture);
    fault_disk_init(&faults, &fixture->disk.disk);
    world_set_disk(&fixture->world, &faults.disk);
    start_set(fixture);
    struct partition *partition = open_leader(fixture);

    append(fixture, partition, &waits[0], 0, false, NULL);
    world_run(&fixture->world);
    assert_int_equal(refusals->logged_ns, 0);
    faults.fail_at = faults.calls + 1;
    faults.fail_with = STATUS_NO_SPACE;
    append(fixture, partition, &waits[1], 1, false, NULL);
    world_run(&fixture->world);
    assert_int_equal(fixture->waits_status[1], STATUS_NO_SPACE);
    assert_int_not_equal(refusals->logged_ns, 0);
    stop_set(fixture);
    world_set_disk(&fixture->world, &fixture->disk.disk);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(closing_while_a_sync_is_in_flight_waits_for_it),
        TEST(a_former_leaders_high_watermark_commits_no_later_record),
        TEST(a_clean_restart_does_not_end_the_wait_after_a_crash),
        TEST(closing_in_the_turn_of_an_append_writes_what_was_appended),
        TEST(closing_survives_a_write_error_in_its_turn),
        TEST(closing_survives_a_sync_error_in_flight),
        TEST(a_partition_may_be_closed_while_it_is_loading),
        TEST(a_topic_made_anew_waits_until_the_old_one_has_left_its_directory),
        TEST(a_replica_that_is_assigned_again_waits_for_the_removal_of_the_old_one),
        TEST(a_directory_of_another_topic_is_left_alone),
        TEST(an_open_that_failed_early_proves_no_ownership),
        TEST(a_deleted_topic_gives_its_room_back_although_it_could_not_be_opened),
        TEST(a_name_that_stays_taken_ends_offline),
        TEST(a_name_that_becomes_free_late_is_taken_without_the_old_checkpoints),
        TEST(what_is_left_of_anothers_directory_is_not_taken_over),
        TEST(records_that_do_not_say_whose_they_are_are_set_aside_and_kept),
        TEST(a_directory_goes_although_a_full_disk_has_no_room_for_its_longer_name),
        TEST(a_directory_goes_although_an_overlay_does_not_rename_it),
        TEST(a_directory_that_is_being_removed_in_place_is_left_to_that_removal),
        TEST(who_reads_is_told_that_the_partition_is_there),
        TEST(a_full_disk_is_waited_for_at_the_opening),
        TEST(a_log_that_workers_could_not_write_is_opened_anew),
        TEST(a_name_that_stays_taken_does_not_hold_up_a_stop),
        TEST(a_stopping_set_refuses_appends),
        TEST(a_deletion_does_not_wait_for_a_sync_that_a_full_disk_holds_up),
        TEST(idle_producers_make_room_for_new_ones),
        TEST(a_machine_with_memory_remembers_more_producers),
        TEST(a_full_disk_that_refuses_records_is_noticed),
        TEST(stopping_ends_waits_and_keeps_what_was_written),
        TEST(a_stop_does_not_wait_for_a_sync_that_a_full_disk_holds_up),
        TEST(a_stop_does_not_wait_for_partitions_that_are_still_to_be_recovered),
        TEST(a_stop_syncs_what_lies_beside_a_partition_that_could_not_be_opened),
        TEST(a_stop_on_a_full_disk_syncs_what_is_written),
        TEST(a_stop_hears_of_what_was_lost_before_it),
        TEST(a_stop_syncs_each_log_where_the_file_system_cannot_be_synced),
        TEST(a_stop_of_class_fsync_is_clean_after_the_error_of_another_file),
        TEST(a_stop_ends_although_its_last_syncs_find_no_room),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
