/* Elections after a restore of the metadata. tests/sim/parts/part_restore.c restores whole clusters. */
#include "tests/unit/state/fixture.h"

#include "common/metadata/restore.h"
#include "controller/state/partitions/log_ends.h"
#include "controller/state/partitions/partition_table.h"
#include "controller/state/partitions/partition_walk.h"
#include "controller/state/restore.h"
#include "wire/assign_replicas_to_dirs.h"
#include "wire/broker_heartbeat.h"
#include "wire/elect_leaders.h"

#define NEW_DISK uuid_of(201)

static struct uuid topic_id(const struct fixture *fixture)
{
    return topic_image_id(image_topic_by_name(fixture->image, STRING("a")));
}

/* The nodes are back after a restore; node 1 may have a new disk. */
static void restore_nodes(struct fixture *fixture, int32_t nodes, bool new_disk)
{
    assert_int_equal(restore_begin(&fixture->image, 1000, 1000, fixture->seed), STATUS_OK);
    fixture->now_ns += 2 * SESSION_NS;
    for (int32_t id = 1; id <= nodes; id++) {
        const struct decision *decision = decide(fixture);
        const struct broker_registration_request request = registration_of(fixture, id, (uint8_t)(10 + id));
        struct broker_registration_response response;

        request.log_dirs[0] = id == 1 && new_disk ? NEW_DISK : request.log_dirs[0];
        broker_table_register(decision, CLUSTER, &fixture->heartbeats, fixture->now_ns, &request, &response);
        assert_int_equal(response.error_code, ERROR_NONE);
        commit(fixture);
        assert_false(heartbeat(fixture, id, false, false).is_fenced);
    }
    assert_int_equal(partition_of(fixture, "a", 0).leader, -1);
}

/* "a" is on all nodes. */
static void restore(struct fixture *fixture, int32_t nodes, bool new_disk)
{
    start_nodes(fixture, nodes);
    must_create_replicated(fixture, "a", 1, (int16_t)nodes);
    restore_nodes(fixture, nodes, new_disk);
}

static struct partition_image elect(struct fixture *fixture, const struct log_end *reports, size_t count)
{
    struct log_ends ends;

    log_ends_init(&ends);
    for (size_t i = 0; i < count; i++) {
        log_ends_note(&ends, topic_id(fixture), 0, partition_of(fixture, "a", 0).leader_epoch, &reports[i]);
    }
    decide(fixture);
    fixture->decision.log_ends = &ends;
    restore_elect(&fixture->decision, &(struct partition_walk){.index = 0});
    commit(fixture);
    log_ends_deinit(&ends);
    return partition_of(fixture, "a", 0);
}

static int16_t assign_new_disk(struct fixture *fixture)
{
    struct assign_replicas_to_dirs_request_directories_topics_partitions partition = {.leader_epoch = -1};
    struct assign_replicas_to_dirs_request_directories_topics topic = {
        .topic_id = topic_id(fixture), .partitions = &partition, .partitions_count = 1};
    struct assign_replicas_to_dirs_request_directories disk = {.id = NEW_DISK, .topics = &topic, .topics_count = 1};
    const struct assign_replicas_to_dirs_request request = {.broker_id = 1,
                                                            .broker_epoch = image_broker(fixture->image, 1)->epoch,
                                                            .directories = &disk,
                                                            .directories_count = 1};
    struct assign_replicas_to_dirs_response response;

    partition_table_assign_dirs(decide(fixture), &request, &response);
    commit(fixture);
    return response.directories[0].topics[0].partitions[0].error_code;
}

static void a_replica_on_a_new_disk_takes_part_in_the_election(void **state)
{
    static const struct log_end reports[] = {{1, -1, 0, -1}, {2, 0, 5, 0}, {3, 0, 9, 0}};
    struct fixture *fixture = *state;

    restore(fixture, 3, true);
    assert_int_equal(assign_new_disk(fixture), ERROR_NONE);
    assert_int_equal(partition_of(fixture, "a", 0).leader, -1);
    assert_int_equal(elect(fixture, reports, ARRAY_COUNT(reports)).leader, 3);
    assert_false(image_restore_is_pending(fixture->image));
}

/* The history that is lost may have had restores of its own, each with a jump of the epochs. */
static void a_sole_replica_leads_in_an_epoch_beyond_its_log(void **state)
{
    struct fixture *fixture = *state;

    restore(fixture, 1, false);
    assert_int_equal(elect(fixture, NULL, 0).leader, -1);
    assert_int_equal(elect(fixture, &(struct log_end){1, 200003, 5, 200003}, 1).leader_epoch, 200004);
}

static void a_restore_keeps_the_reports_of_all_partitions(void **state)
{
    const struct partition_image partition = {.replica_count = 1, .replicas = (const int32_t[]){1}};
    struct log_ends ends;
    struct log_end end = {.broker_id = 1};

    (void)state;
    log_ends_init(&ends);
    ends.more = 1;
    for (int32_t i = 0; i < LOG_ENDS_MAX + 2; i++) {
        log_ends_note(&ends, uuid_of(1), i, 0, &end);
    }
    assert_true(log_ends_take_longest(&ends, uuid_of(1), LOG_ENDS_MAX, &partition, 1, &end));
    assert_false(log_ends_take_longest(&ends, uuid_of(1), LOG_ENDS_MAX + 1, &partition, 1, &end));
    log_ends_deinit(&ends);
}

static void a_requested_election_does_not_end_a_restore(void **state)
{
    struct fixture *fixture = *state;
    const struct elect_leaders_request request = {.election_type = 1, .topic_partitions_count = -1};
    struct elect_leaders_response response;

    restore(fixture, 3, false);
    partition_table_elect(decide(fixture), &request, &response);
    assert_int_equal(fixture->records.count, 0);
    assert_int_equal(response.replica_election_results[0].partition_result[0].error_code,
                     ERROR_ELIGIBLE_LEADERS_NOT_AVAILABLE);
}

/* Repeats the node's report of its copy of a partition of "a" until that is adopted. */
static void report_copy(struct fixture *fixture, int32_t id, int32_t partition)
{
    struct broker_heartbeat_request_strays stray = {.topic_id = topic_id(fixture), .partition = partition};
    const struct broker_heartbeat_request request = {.broker_id = id, .strays = &stray, .strays_count = 1};

    restore_adopt(decide(fixture), &request);
    commit(fixture);
    restore_adopt(decide(fixture), &request);
    assert_int_equal(fixture->records.count, 0);
}

static void an_added_partition_gets_as_many_replicas_as_the_others(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 5);
    must_create_replicated(fixture, "a", 1, 3);
    restore_nodes(fixture, 5, false);
    report_copy(fixture, 4, 1);
    report_copy(fixture, 2, 1);
    report_copy(fixture, 5, 2);
    for (int32_t id = 1; id <= 4; id++) {
        report_copy(fixture, id, 3);
    }
    restore_place(decide(fixture));
    commit(fixture);
    for (int32_t i = 1; i <= 3; i++) {
        const struct partition_image row = partition_of(fixture, "a", i);

        assert_int_equal(row.replica_count, i == 3 ? 4 : 3);
        assert_true(image_partition_awaits_restore(fixture->image, &row));
        for (int16_t j = 0; j < row.replica_count; j++) {
            assert_non_null(image_broker(fixture->image, row.replicas[j]));
        }
    }
    assert_memory_equal(partition_of(fixture, "a", 1).replicas, ((int32_t[]){4, 2}), 2 * sizeof(int32_t));
    assert_int_equal(partition_of(fixture, "a", 2).replicas[0], 5);
    restore_place(decide(fixture));
    assert_int_equal(fixture->records.count, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)

int run_restore_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_replica_on_a_new_disk_takes_part_in_the_election),
        TEST(a_sole_replica_leads_in_an_epoch_beyond_its_log),
        TEST(a_restore_keeps_the_reports_of_all_partitions),
        TEST(a_requested_election_does_not_end_a_restore),
        TEST(an_added_partition_gets_as_many_replicas_as_the_others),
    };

    return cmocka_run_group_tests_name("restore", tests, NULL, NULL);
}
