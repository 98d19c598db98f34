/* Logs that lack what they had: the controllers know before anybody reads there. */
#include "storage-node/log/segment/segment_name.h"
#include "tests/unit/fixtures/replicas.h"

static const int32_t NODES[] = {0, 1, 2};

static struct partition_role role_of(bool leader, int32_t epoch, bool lost)
{
    return (struct partition_role){.leader = leader,
                                   .lost = lost,
                                   .leader_id = leader ? 0 : 1,
                                   .leader_epoch = epoch,
                                   .partition_epoch = epoch,
                                   .replica_count = 3,
                                   .isr_count = 1,
                                   .replicas = NODES,
                                   .isr = leader ? NODES : NODES + 1};
}

static struct replica_options options_of(struct fixture *fixture, int64_t known_end)
{
    return (struct replica_options){
        .topic_id = topic_id(1),
        .topic = STRING("events"),
        .config = &fixture->config,
        .log = &fixture->log,
        .partition = 3,
        .role = role_of(true, 1, false),
        .path = "/data/events-3",
        .known_end = known_end,
        .kept = true,
    };
}

static struct partition *open_as(struct fixture *fixture, const struct replica_options *options)
{
    replica_set_open(&fixture->set, options);
    world_run(&fixture->world);
    return partition_of(fixture, 1);
}

/* The log had records up to `known_end`; `replicas`: of the partition. */
static struct partition *open_known(struct fixture *fixture, int64_t known_end, int16_t replicas)
{
    struct replica_options options = options_of(fixture, known_end);

    options.role.replica_count = replicas;
    return open_as(fixture, &options);
}

/* Leaves a log of two records. */
static void write_log(struct fixture *fixture)
{
    struct wait wait;

    append(fixture, open_leader(fixture), &wait, 0, true, NULL);
    world_run(&fixture->world);
    stop_set(fixture);
    start_set(fixture);
    fixture->opened = 0;
}

static void a_log_that_has_all_is_online_at_once(void **state)
{
    struct fixture *fixture = *state;

    write_log(fixture);
    assert_int_equal(open_known(fixture, 2, 3)->state, PARTITION_ONLINE);
    assert_int_equal(fixture->records_lost, 0);
}

static void who_has_lost_records_waits_until_others_lead(void **state)
{
    struct fixture *fixture = *state;
    struct partition_role role = role_of(true, 2, false);
    struct partition *partition;

    write_log(fixture);
    partition = open_known(fixture, 3, 3);
    assert_int_equal(fixture->records_lost, 1);
    assert_int_equal(partition->state, PARTITION_LOADING);
    assert_int_equal(fixture->opened, 0);
    /* Elected by somebody who does not know yet. */
    partition_set_role(partition, &role);
    assert_int_equal(partition->state, PARTITION_LOADING);
    replica_set_loss_told(&fixture->set, partition, true);
    assert_int_equal(partition->state, PARTITION_LOADING);
    role = role_of(false, 3, true);
    partition_set_role(partition, &role);
    assert_int_equal(partition->state, PARTITION_ONLINE);
    assert_int_equal(fixture->opened, 1);
    assert_int_equal(partition_log_end_offset(partition->log), 2);
}

/* A coordinator learns by its watch that it has to leave. Otherwise it serves stale state when the node leads again. */
static void a_watch_is_woken_when_a_loss_ends_the_leadership(void **state)
{
    struct fixture *fixture = *state;
    const struct partition_role role = role_of(false, 9, true);
    static struct watch waiting; /* outlives a failed assertion */

    write_log(fixture);
    struct partition *partition = open_known(fixture, 2, 3);

    watch(fixture, partition, &waiting, INT64_MAX);
    memory_disk_contents(&fixture->disk, "/data/events-3/00000000000000000000.log")->size = 0;
    assert_true(replica_set_cut(&fixture->set, partition, &(struct replica_cut){.reason = DISCARD_NOTHING}));
    world_run(&fixture->world);
    assert_non_null(partition->opening.gap);
    assert_false(waiting.woken);
    partition_set_role(partition, &role);
    const bool woken = waiting.woken;

    replica_set_loss_told(&fixture->set, partition, true);
    world_run(&fixture->world);
    assert_true(woken);
}

/* What the metadata told of an earlier loss is no answer to this one. */
static void a_role_alone_is_no_answer(void **state)
{
    struct fixture *fixture = *state;
    const struct partition_role role = role_of(false, 2, true);
    struct partition *partition = open_known(fixture, 1, 3);

    partition_set_role(partition, &role);
    assert_int_equal(partition->state, PARTITION_LOADING);
    replica_set_loss_told(&fixture->set, partition, true);
    assert_int_equal(partition->state, PARTITION_ONLINE);
}

static void who_is_the_last_one_goes_on(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_known(fixture, 1, 3);

    replica_set_loss_told(&fixture->set, partition, false);
    assert_int_equal(partition->state, PARTITION_ONLINE);
    assert_true(partition->role.leader);
    assert_false(partition->lacks);
}

static void an_only_replica_asks_nobody(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(open_known(fixture, 1, 1)->state, PARTITION_ONLINE);
    assert_int_equal(fixture->records_lost, 0);
}

static void an_only_copy_does_not_assign_its_lost_offsets_again(void **state)
{
    struct fixture *fixture = *state;
    struct log_damage damage;

    write_log(fixture);
    /* First the end of the segment is gone, then the whole file. */
    for (int64_t from = 2; from >= 0; from -= 2) {
        const struct partition *partition = open_known(fixture, 5, 1);

        assert_int_equal(partition_log_end_offset(partition->log), from);
        assert_false(partition_end_is_known(partition));
        world_sleep(&fixture->world, 2 * NS_PER_SECOND);
        assert_true(partition_end_is_known(partition));
        assert_int_equal(partition->high_watermark, 5);
        assert_false(partition_log_damage(partition->log, &damage));
        stop_set(fixture);
        start_set(fixture);
        assert_int_equal(disk_remove(&fixture->disk.disk, "/data/events-3/00000000000000000000.log"), STATUS_OK);
    }
}

/* A directory with records that does not say whose it is was set aside: it may have been ours. */
static void who_begins_beside_a_directory_of_nobody_has_lost_records(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition;

    write_log(fixture);
    assert_int_equal(disk_remove(&fixture->disk.disk, "/data/events-3/partition.metadata"), STATUS_OK);
    partition = open_known(fixture, 0, 3);
    assert_int_equal(fixture->records_lost, 0);
    replica_set_keep_directory(&fixture->set, "/data/events-3");
    world_sleep(&fixture->world, 100 * NS_PER_MS);
    world_run(&fixture->world);
    assert_int_equal(fixture->records_lost, 1);
    assert_int_equal(partition->state, PARTITION_LOADING);
}

/* Of a directory that never said whose it is nothing was synced. */
static void what_a_power_cut_has_left_of_nobody_is_no_loss(void **state)
{
    struct fixture *fixture = *state;
    struct replica_options options = options_of(fixture, 0);
    struct partition *partition;

    write_log(fixture);
    assert_int_equal(disk_remove(&fixture->disk.disk, "/data/events-3/partition.metadata"), STATUS_OK);
    options.kept = false;
    partition = open_as(fixture, &options);
    replica_set_keep_directory(&fixture->set, "/data/events-3");
    world_sleep(&fixture->world, 100 * NS_PER_MS);
    world_run(&fixture->world);
    assert_int_equal(fixture->records_lost, 0);
    assert_int_equal(partition->state, PARTITION_ONLINE);
}

/* The controllers are told, so that a longer log is elected. */
static void a_loss_that_the_durability_class_allows_is_no_damage(void **state)
{
    struct fixture *fixture = *state;
    struct replica_options options = options_of(fixture, 0);

    write_log(fixture);
    assert_int_equal(disk_remove(&fixture->disk.disk, "/data/events-3/partition.metadata"), STATUS_OK);
    fixture->log.durability = DURABILITY_MEMORY;
    options.kept = false;
    (void)open_as(fixture, &options);
    replica_set_keep_directory(&fixture->set, "/data/events-3");
    world_sleep(&fixture->world, 100 * NS_PER_MS);
    world_run(&fixture->world);
    assert_int_equal(fixture->records_lost, 1);
    assert_int_equal(replica_set_repair_counts(&fixture->set).found, 0);
}

/* It was kept, and cut because another leader had something else there: checkpoints may be older than that. */
static void what_was_not_committed_is_no_loss(void **state)
{
    struct fixture *fixture = *state;
    struct replica_options options = options_of(fixture, 9);

    write_log(fixture);
    options.recovery_point = 9;
    options.uncommitted = true;
    assert_int_equal(open_as(fixture, &options)->state, PARTITION_ONLINE);
    assert_int_equal(fixture->records_lost, 0);
}

static void what_was_committed_is_a_loss(void **state)
{
    struct fixture *fixture = *state;
    struct replica_options options = options_of(fixture, 9);

    write_log(fixture);
    options.recovery_point = 9;
    options.high_watermark = 9;
    assert_int_equal(open_as(fixture, &options)->state, PARTITION_LOADING);
    assert_int_equal(fixture->records_lost, 1);
}

/* A stop does not wait for the controllers, and the next start has to find out again. */
static void a_stop_does_not_forget_a_loss(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition;

    write_log(fixture);
    partition = open_known(fixture, 9, 3);
    replica_set_stop(&fixture->set);
    assert_int_equal(partition->state, PARTITION_OFFLINE);
    assert_int_equal(partition->high_watermark, 9);
    assert_true(partition->lacks);
    world_run(&fixture->world);
    assert_true(replica_set_settled(&fixture->set));
    assert_false(replica_set_left_clean(&fixture->set, 0));
    replica_set_detach(&fixture->set);
    replica_set_shutdown(&fixture->set);
    replica_set_deinit(&fixture->set);
    fixture->set_gone = true;
}

static void a_deleted_partition_takes_its_loss_along(void **state)
{
    struct fixture *fixture = *state;

    write_log(fixture);
    replica_set_close(&fixture->set, open_known(fixture, 9, 3), true);
    world_run(&fixture->world);
    assert_null(partition_of(fixture, 1));
    assert_int_equal(disk_make_directory(&fixture->disk.disk, "/data/events-3"), STATUS_OK);
}

/* The log had the class memory and lost the name of its second segment, after the first was deleted. */
static void a_head_is_doubted_if_the_class_was_raised_before_the_power_cut(void **state)
{
    struct fixture *fixture = *state;
    struct replica_options options = options_of(fixture, 0);
    struct disk *disk = &fixture->disk.disk;
    struct partition *partition;
    struct wait wait;

    fixture->log.segment_bytes = 100;
    partition = open_leader(fixture);
    for (size_t i = 0; i < 3; i++) {
        append(fixture, partition, &wait, i, true, NULL);
        world_run(&fixture->world);
    }
    stop_set(fixture);
    assert_int_equal(disk_rename(disk, "/data/events-3/00000000000000000000.log",
                                 "/data/events-3/00000000000000000000.log.deleted"),
                     STATUS_OK);
    assert_int_equal(disk_remove(disk, "/data/events-3/00000000000000000002.log"), STATUS_OK);
    assert_int_equal(path_probe(disk, "/data/events-3/" TRIMMED_FILE_NAME, FILE_WRITE | FILE_CREATE), STATUS_OK);
    options.role = role_of(false, 2, false);
    options.kept = false;
    /* By the second start the node has confirmed its mark, but has not heard from the leader. */
    for (int start = 0; start < 2; start++) {
        start_set(fixture);
        options.unsynced = start == 0;
        partition = open_as(fixture, &options);
        assert_int_equal(partition_log_start_offset(partition->log), 4);
        assert_true(partition_log_head_is_doubtful(partition->log));
        stop_set(fixture);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(a_log_that_has_all_is_online_at_once),
        TEST(who_has_lost_records_waits_until_others_lead),
        TEST(a_role_alone_is_no_answer),
        TEST(who_is_the_last_one_goes_on),
        TEST(an_only_copy_does_not_assign_its_lost_offsets_again),
        TEST(a_watch_is_woken_when_a_loss_ends_the_leadership),
        TEST(an_only_replica_asks_nobody),
        TEST(who_begins_beside_a_directory_of_nobody_has_lost_records),
        TEST(what_a_power_cut_has_left_of_nobody_is_no_loss),
        TEST(a_loss_that_the_durability_class_allows_is_no_damage),
        TEST(what_was_not_committed_is_no_loss),
        TEST(what_was_committed_is_a_loss),
        TEST(a_stop_does_not_forget_a_loss),
        TEST(a_deleted_partition_takes_its_loss_along),
        TEST(a_head_is_doubted_if_the_class_was_raised_before_the_power_cut),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
