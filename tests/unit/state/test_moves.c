/* AlterPartitionReassignments: a partition gets other replicas, and ends with all of them in sync. */
#include "tests/unit/state/fixture.h"

#include "common/base/ids.h"
#include "controller/state/partitions/partition_table.h"

#include "wire/alter_partition.h"
#include "wire/alter_partition_reassignments.h"
#include "wire/assign_replicas_to_dirs.h"

/* Asks for partition 0 of "a" to have these replicas; count -1: to go back. Commits; the row's error. */
static int16_t move(struct fixture *fixture, int32_t *replicas, int32_t count, bool any_count)
{
    struct alter_partition_reassignments_request_topics_partitions partition = {.replicas_count = count,
                                                                                .replicas = replicas};
    struct alter_partition_reassignments_request_topics topic = {
        .name = STRING("a"), .partitions_count = 1, .partitions = &partition};
    const struct alter_partition_reassignments_request request = {
        .topics_count = 1, .topics = &topic, .allow_replication_factor_change = any_count};
    struct alter_partition_reassignments_response response;
    int16_t error;

    partition_table_reassign(decide(fixture), &request, &response);
    assert_int_equal(response.error_code, ERROR_NONE);
    assert_int_equal(response.responses_count, 1);
    assert_int_equal(response.responses[0].partitions_count, 1);
    error = response.responses[0].partitions[0].error_code;
    assert_int_equal(error != ERROR_NONE, response.responses[0].partitions[0].error_message.data != NULL);
    commit(fixture);
    return error;
}

/* The leader says that these are in sync. */
static int16_t sync(struct fixture *fixture, int32_t *isr, int32_t count)
{
    const struct partition_image now = partition_of(fixture, "a", 0);
    struct alter_partition_request_topics_partitions partition = {.leader_epoch = now.leader_epoch,
                                                                  .partition_epoch = now.partition_epoch,
                                                                  .new_isr = isr,
                                                                  .new_isr_count = count};
    struct alter_partition_request_topics topic = {
        .topic_id = topic_image_id(image_topic_by_name(fixture->image, STRING("a"))),
        .partitions_count = 1,
        .partitions = &partition};
    const struct alter_partition_request request = {.broker_id = now.leader,
                                                    .broker_epoch = image_broker(fixture->image, now.leader)->epoch,
                                                    .topics_count = 1,
                                                    .topics = &topic};
    struct alter_partition_response response;
    int16_t error;

    partition_table_alter(decide(fixture), &request, &response);
    error = response.topics[0].partitions[0].error_code;
    commit(fixture);
    return error;
}

/* Four nodes, and "a" with its only replica on node 1. */
static void prepare(struct fixture *fixture)
{
    struct create_topics_request request;
    int32_t first = 1;
    struct create_topics_request_topics_assignments assignment = {.broker_ids_count = 1, .broker_ids = &first};

    start_nodes(fixture, 4);
    request = topic_request(fixture, "a", -1);
    request.topics[0].assignments_count = 1;
    request.topics[0].assignments = &assignment;
    assert_int_equal(create_topic(fixture, &request).error_code, ERROR_NONE);
    commit(fixture);
}

static void a_partition_grows_when_its_new_replicas_are_in_sync(void **state)
{
    struct fixture *fixture = *state;
    int32_t replicas[] = {2, 1, 3};
    int32_t isr[] = {1, 2, 3};
    struct partition_image partition;

    prepare(fixture);
    assert_int_equal(move(fixture, replicas, 3, false), ERROR_INVALID_REPLICATION_FACTOR);
    assert_int_equal(move(fixture, replicas, 3, true), ERROR_NONE);
    partition = partition_of(fixture, "a", 0);
    assert_int_equal(partition.replica_count, 3);
    assert_int_equal(partition.adding_count, 2);
    assert_int_equal(partition.leader, 1);
    assert_int_equal(partition.leader_epoch, 0);
    assert_true(uuid_equal(partition.directories[0], uuid_of(102)));
    assert_true(uuid_equal(partition.directories[1], uuid_of(101)));
    assert_int_equal(sync(fixture, isr, 2), ERROR_NONE);
    assert_int_equal(partition_of(fixture, "a", 0).adding_count, 2);
    assert_int_equal(sync(fixture, isr, 3), ERROR_NONE);
    partition = partition_of(fixture, "a", 0);
    assert_int_equal(partition.adding_count, 0);
    assert_int_equal(partition.replica_count, 3);
    assert_int_equal(partition.replicas[0], 2);
    assert_int_equal(partition.leader, 1);
}

/* While it grows its leader commits alone, as before: who leaves the ISR again may lack records at once. */
static void who_leaves_a_growing_partition_is_not_eligible(void **state)
{
    struct fixture *fixture = *state;
    int32_t replicas[] = {1, 2, 3};
    int32_t isr[] = {1, 2};

    fixture_configure(fixture, "min.insync.replicas=2", NULL);
    prepare(fixture);
    assert_int_equal(move(fixture, replicas, 3, true), ERROR_NONE);
    assert_int_equal(sync(fixture, isr, 2), ERROR_NONE);
    heartbeat(fixture, 2, true, false);
    release_eligible(fixture, "a");
    assert_int_equal(partition_of(fixture, "a", 0).isr_count, 1);
    assert_int_equal(partition_of(fixture, "a", 0).elr_count, 0);
    heartbeat(fixture, 2, false, false);
    heartbeat(fixture, 1, true, false);
    assert_int_equal(partition_of(fixture, "a", 0).leader, -1);
    heartbeat(fixture, 1, false, false);
    assert_int_equal(partition_of(fixture, "a", 0).leader, 1);
}

static void a_partition_moves_from_one_node_to_another(void **state)
{
    struct fixture *fixture = *state;
    int32_t replicas[] = {4};
    int32_t isr[] = {1, 4};
    struct partition_image partition;

    prepare(fixture);
    assert_int_equal(move(fixture, replicas, 1, false), ERROR_NONE);
    partition = partition_of(fixture, "a", 0);
    assert_int_equal(partition.replica_count, 2);
    assert_int_equal(partition.removing_count, 1);
    assert_int_equal(partition.leader, 1);
    /* The leader that ends the move is not the leader any more, and told so. */
    assert_int_equal(sync(fixture, isr, 2), ERROR_NEW_LEADER_ELECTED);
    partition = partition_of(fixture, "a", 0);
    assert_int_equal(partition.replica_count, 1);
    assert_int_equal(partition.replicas[0], 4);
    assert_int_equal(partition.leader, 4);
    assert_int_equal(partition.isr_count, 1);
    assert_int_equal(partition.leader_epoch, 1);
    assert_int_equal(partition.removing_count, 0);
    assert_int_equal(image_holdings(fixture->image, 1)->replicas, 0);
    assert_true(uuid_equal(partition.directories[0], uuid_of(104)));
}

/* The list of directories is the same before and after, because none is assigned yet. */
static void replicas_without_directories_can_be_reordered(void **state)
{
    struct fixture *fixture = *state;
    struct uuid unassigned[2] = {UUID_ZERO, UUID_ZERO};
    int32_t before[] = {1, 2};
    int32_t after[] = {2, 1};
    struct partition_change_record *record;

    prepare(fixture);
    record = record_list_add(decide(fixture)->records, METADATA_PARTITION_CHANGE_RECORD);
    record->topic_id = topic_image_id(image_topic_by_name(fixture->image, STRING("a")));
    record->partition_id = 0;
    record->replicas = before;
    record->replicas_count = 2;
    record->directories = unassigned;
    record->directories_count = 2;
    commit(fixture);
    assert_int_equal(move(fixture, after, 2, false), ERROR_NONE);
    assert_int_equal(partition_of(fixture, "a", 0).replicas[0], 2);
}

static void a_move_can_be_taken_back(void **state)
{
    struct fixture *fixture = *state;
    int32_t replicas[] = {2, 3};
    int32_t isr[] = {1, 2};
    struct partition_image partition;

    prepare(fixture);
    assert_int_equal(move(fixture, NULL, -1, true), ERROR_NO_REASSIGNMENT_IN_PROGRESS);
    assert_int_equal(move(fixture, replicas, 2, true), ERROR_NONE);
    assert_int_equal(sync(fixture, isr, 2), ERROR_NONE);
    assert_int_equal(move(fixture, NULL, -1, true), ERROR_NONE);
    partition = partition_of(fixture, "a", 0);
    assert_int_equal(partition.replica_count, 1);
    assert_int_equal(partition.replicas[0], 1);
    assert_int_equal(partition.isr_count, 1);
    assert_int_equal(partition.leader, 1);
    assert_int_equal(partition.adding_count + partition.removing_count, 0);
}

static void going_back_loses_no_records(void **state)
{
    struct fixture *fixture = *state;
    int32_t replicas[] = {2, 3};
    int32_t isr[] = {1, 2};

    prepare(fixture);
    assert_int_equal(move(fixture, replicas, 2, true), ERROR_NONE);
    assert_int_equal(sync(fixture, isr, 2), ERROR_NONE);
    heartbeat(fixture, 1, true, false);
    assert_int_equal(partition_of(fixture, "a", 0).leader, 2);
    assert_int_equal(move(fixture, NULL, -1, true), ERROR_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(partition_of(fixture, "a", 0).leader, 2);
}

static void a_move_may_change_its_aim(void **state)
{
    struct fixture *fixture = *state;
    int32_t replicas[] = {2, 3};
    int32_t isr[] = {1, 3, 4};
    struct partition_image partition;

    prepare(fixture);
    assert_int_equal(move(fixture, replicas, 2, true), ERROR_NONE);
    replicas[0] = 4;
    assert_int_equal(move(fixture, replicas, 2, true), ERROR_NONE);
    partition = partition_of(fixture, "a", 0);
    assert_int_equal(partition.replica_count, 4);
    assert_int_equal(partition.adding_count, 2);
    assert_int_equal(partition.removing_count, 2);
    assert_int_equal(sync(fixture, isr, 2), ERROR_NONE);
    assert_int_equal(sync(fixture, isr, 3), ERROR_NEW_LEADER_ELECTED);
    partition = partition_of(fixture, "a", 0);
    assert_int_equal(partition.replica_count, 2);
    assert_int_equal(partition.isr_count, 2);
    assert_int_equal(partition.leader, 4);
}

static void another_order_is_a_move_that_is_done_at_once(void **state)
{
    struct fixture *fixture = *state;
    struct partition_image partition;
    int32_t replicas[3];

    start_nodes(fixture, 3);
    must_create_replicated(fixture, "a", 1, 3);
    partition = partition_of(fixture, "a", 0);
    for (int i = 0; i < 3; i++) {
        replicas[i] = partition.replicas[2 - i];
    }
    assert_int_equal(move(fixture, replicas, 3, false), ERROR_NONE);
    partition = partition_of(fixture, "a", 0);
    assert_true(ids_equal(partition.replicas, 3, replicas, 3));
    assert_int_equal(partition.adding_count + partition.removing_count, 0);
    /* Fewer of those in sync, too. */
    assert_int_equal(move(fixture, replicas, 2, true), ERROR_NONE);
    assert_int_equal(partition_of(fixture, "a", 0).replica_count, 2);
    assert_int_equal(partition_of(fixture, "a", 0).isr_count, 2);
}

static void impossible_moves_are_refused(void **state)
{
    struct fixture *fixture = *state;
    int32_t twice[] = {2, 2};
    int32_t unknown[] = {9};

    prepare(fixture);
    assert_int_equal(move(fixture, twice, 2, true), ERROR_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(move(fixture, unknown, 1, true), ERROR_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(move(fixture, NULL, 0, true), ERROR_INVALID_REPLICA_ASSIGNMENT);
}

/* Node 2 reports that its replica had lost records in this leader epoch. */
static int16_t report_loss(struct fixture *fixture, int32_t leader_epoch)
{
    struct assign_replicas_to_dirs_request_directories_topics_partitions row = {.leader_epoch = leader_epoch};
    struct assign_replicas_to_dirs_request_directories_topics topic = {
        .topic_id = topic_image_id(image_topic_by_name(fixture->image, STRING("a"))),
        .partitions = &row,
        .partitions_count = 1};
    struct assign_replicas_to_dirs_request_directories lost = {
        .id = DIRECTORY_LOST, .topics = &topic, .topics_count = 1};
    const struct assign_replicas_to_dirs_request request = {.broker_id = 2,
                                                            .broker_epoch = image_broker(fixture->image, 2)->epoch,
                                                            .directories = &lost,
                                                            .directories_count = 1};
    struct assign_replicas_to_dirs_response response;

    partition_table_assign_dirs(decide(fixture), &request, &response);
    commit(fixture);
    return response.directories[0].topics[0].partitions[0].error_code;
}

static void the_loss_of_a_removed_replica_does_not_count_for_its_successor(void **state)
{
    struct fixture *fixture = *state;
    int32_t replicas[] = {1, 2};
    int32_t epoch;

    prepare(fixture);
    assert_int_equal(move(fixture, replicas, 2, true), ERROR_NONE);
    assert_int_equal(sync(fixture, replicas, 2), ERROR_NONE);
    epoch = partition_of(fixture, "a", 0).leader_epoch;
    assert_int_equal(move(fixture, replicas, 1, true), ERROR_NONE);
    assert_int_equal(move(fixture, replicas, 2, true), ERROR_NONE);
    assert_int_equal(sync(fixture, replicas, 2), ERROR_NONE);
    assert_int_equal(report_loss(fixture, epoch), ERROR_FENCED_LEADER_EPOCH);
    assert_int_equal(partition_of(fixture, "a", 0).isr_count, 2);
    assert_int_equal(report_loss(fixture, partition_of(fixture, "a", 0).leader_epoch), ERROR_NONE);
    assert_int_equal(partition_of(fixture, "a", 0).isr_count, 1);
}

/* "a" is on nodes 1 to `count`, and all must be in sync for a write. */
static void prepare_replicated(struct fixture *fixture, int32_t count, bool eligible)
{
    int32_t replicas[] = {1, 2, 3};
    struct feature_level_record *level;

    prepare(fixture);
    level = record_list_add(decide(fixture)->records, METADATA_FEATURE_LEVEL_RECORD);
    level->name = STRING("eligible.leader.replicas.version");
    level->feature_level = eligible ? 1 : 0;
    decision_set_config(&fixture->decision, CONFIG_TOPIC, STRING("a"), STRING("min.insync.replicas"),
                        arena_format(&fixture->arena, "%d", count));
    commit(fixture);
    assert_int_equal(move(fixture, replicas, count, true), ERROR_NONE);
    assert_int_equal(sync(fixture, replicas, count), ERROR_NONE);
}

/* The leader may have lost its page cache without anybody knowing yet. */
static void a_cancellation_keeps_an_eligible_new_replica(void **state)
{
    struct fixture *fixture = *state;

    prepare_replicated(fixture, 2, true);
    assert_int_equal(move(fixture, (int32_t[]){1, 2, 3, 4}, 4, true), ERROR_NONE);
    assert_int_equal(sync(fixture, (int32_t[]){1, 3}, 2), ERROR_NONE);
    assert_int_equal(sync(fixture, (int32_t[]){1}, 1), ERROR_NONE);
    assert_int_equal(partition_of(fixture, "a", 0).elr_count, 1);
    assert_int_equal(move(fixture, NULL, -1, true), ERROR_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(sync(fixture, (int32_t[]){1, 2}, 2), ERROR_NONE);
    assert_int_equal(move(fixture, NULL, -1, true), ERROR_NONE);
}

static void an_old_replica_stays_until_enough_others_have_its_records(void **state)
{
    struct fixture *fixture = *state;

    prepare_replicated(fixture, 3, false);
    assert_int_equal(sync(fixture, (int32_t[]){1, 3}, 2), ERROR_NONE);
    assert_int_equal(move(fixture, (int32_t[]){1, 2, 4}, 3, true), ERROR_NONE);
    assert_int_equal(sync(fixture, (int32_t[]){1, 3, 4}, 3), ERROR_NONE);
    assert_int_equal(partition_of(fixture, "a", 0).removing_count, 1);
    assert_int_equal(sync(fixture, (int32_t[]){1, 3, 4, 2}, 4), ERROR_NONE);
    assert_int_equal(partition_of(fixture, "a", 0).removing_count, 0);
}

int run_move_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_partition_grows_when_its_new_replicas_are_in_sync, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(who_leaves_a_growing_partition_is_not_eligible, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_partition_moves_from_one_node_to_another, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(replicas_without_directories_can_be_reordered, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(a_move_can_be_taken_back, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(going_back_loses_no_records, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(a_move_may_change_its_aim, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(another_order_is_a_move_that_is_done_at_once, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(the_loss_of_a_removed_replica_does_not_count_for_its_successor, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_cancellation_keeps_an_eligible_new_replica, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(an_old_replica_stays_until_enough_others_have_its_records, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(impossible_moves_are_refused, fixture_setup, fixture_teardown),
    };

    return cmocka_run_group_tests_name("moves", tests, NULL, NULL);
}
