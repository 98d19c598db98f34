/* Log directories that are older copies, and followers that take over. */
#include "tests/unit/state/fixture.h"

#include "controller/state/partitions/partition_table.h"
#include "wire/assign_replicas_to_dirs.h"

#define FIRST_INCARNATION 10

/* Registers a new process of node 1, whose directory has this epoch. Returns whether that counts as an older copy. */
static bool restart(struct fixture *fixture, int64_t epoch)
{
    const uint8_t incarnation = (uint8_t)(FIRST_INCARNATION + image_offset(fixture->image));
    struct broker_registration_response response;

    fixture->now_ns += 2 * SESSION_NS;
    (void)decide(fixture);
    struct broker_registration_request request = registration_of(fixture, 1, incarnation);

    request.log_dir_epochs = &epoch;
    request.log_dir_epochs_count = 1;
    broker_table_register(&fixture->decision, CLUSTER, &fixture->heartbeats, fixture->now_ns, &request, &response);
    assert_int_equal(response.error_code, ERROR_NONE);
    commit(fixture);
    return response.outdated_log_dirs_count > 0;
}

/* Returns the epoch of node 1. */
static int64_t unfence(struct fixture *fixture, bool epoch_is_durable)
{
    struct uuid directory = image_broker(fixture->image, 1)->log_dirs[0];
    struct broker_heartbeat_response response;
    struct broker_heartbeat_request request;

    broker_heartbeat_request_init(&request);
    request.broker_id = 1;
    request.broker_epoch = image_broker(fixture->image, 1)->epoch;
    request.current_metadata_offset = image_offset(fixture->image);
    request.current_log_dirs = &directory;
    request.current_log_dirs_count = epoch_is_durable;
    broker_table_heartbeat(decide(fixture), &fixture->heartbeats, fixture->now_ns, &request, &response);
    assert_false(response.is_fenced);
    commit(fixture);
    return request.broker_epoch;
}

static void only_an_epoch_below_a_durable_one_is_outdated(void **state)
{
    struct fixture *fixture = *state;

    assert_false(restart(fixture, -1));
    const int64_t first = unfence(fixture, true);

    assert_false(restart(fixture, first)); /* this process dies before it has written its epoch */
    assert_false(restart(fixture, first)); /* and this one while it does */
    assert_false(restart(fixture, -1));
    const int64_t second = unfence(fixture, true);

    assert_true(restart(fixture, first));
    assert_true(restart(fixture, first));
    assert_false(restart(fixture, second + 1)); /* as after a restore of the metadata */
    (void)unfence(fixture, false);              /* a failed write, or an earlier release */
    assert_false(restart(fixture, first));
}

static int16_t report(struct fixture *fixture, struct uuid kind, int32_t node, int32_t leader_epoch)
{
    struct assign_replicas_to_dirs_request_directories_topics_partitions partition = {
        .leader_epoch = leader_epoch, .refusable = uuid_equal(kind, DIRECTORY_LOST)};
    struct assign_replicas_to_dirs_request_directories_topics topic = {
        .topic_id = topic_image_id(image_topic_at(fixture->image, 0)), .partitions = &partition, .partitions_count = 1};
    struct assign_replicas_to_dirs_request_directories directory = {.id = kind, .topics = &topic, .topics_count = 1};
    const struct assign_replicas_to_dirs_request request = {.broker_id = node,
                                                            .broker_epoch = image_broker(fixture->image, node)->epoch,
                                                            .directories = &directory,
                                                            .directories_count = 1};
    struct assign_replicas_to_dirs_response response;

    partition_table_assign_dirs(decide(fixture), &request, &response);
    commit(fixture);
    return response.directories[0].topics[0].partitions[0].error_code;
}

static void a_takeover_is_a_clean_election_in_the_named_epoch(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 3);
    must_create_replicated(fixture, "a", 1, 3);
    const int32_t outsider = partition_of(fixture, "a", 0).replicas[1];
    const int32_t member = partition_of(fixture, "a", 0).replicas[2];

    (void)heartbeat(fixture, outsider, true, false);
    release_eligible(fixture, "a");
    (void)heartbeat(fixture, outsider, false, false);
    assert_int_equal(report(fixture, DIRECTORY_TAKEOVER, outsider, 0), ERROR_ELIGIBLE_LEADERS_NOT_AVAILABLE);
    assert_int_equal(report(fixture, DIRECTORY_TAKEOVER, member, 1), ERROR_FENCED_LEADER_EPOCH);
    assert_int_equal(report(fixture, DIRECTORY_TAKEOVER, member, 0), ERROR_NONE);
    assert_int_equal(partition_of(fixture, "a", 0).leader, member);
    assert_int_equal(partition_of(fixture, "a", 0).isr_count, 1); /* the former leader has to catch up first */
}

static void a_needed_copy_is_not_discarded(void **state)
{
    struct fixture *fixture = *state;

    fixture_configure(fixture, "min.insync.replicas=2", NULL);
    start_nodes(fixture, 3);
    must_create_replicated(fixture, "a", 1, 3);
    const int32_t leader = partition_of(fixture, "a", 0).leader;
    const int32_t first = partition_of(fixture, "a", 0).replicas[1];
    const int32_t second = partition_of(fixture, "a", 0).replicas[2];

    assert_int_equal(report(fixture, DIRECTORY_LOST, leader, 0), ERROR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(report(fixture, DIRECTORY_LOST, first, 0), ERROR_NONE);
    assert_int_equal(report(fixture, DIRECTORY_LOST, first, 0), ERROR_NONE); /* a retry */
    assert_int_equal(report(fixture, DIRECTORY_LOST, second, 0), ERROR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(report(fixture, DIRECTORY_RESIGNED, second, 0), ERROR_NONE);
    assert_int_equal(report(fixture, DIRECTORY_LOST, second, 0), ERROR_NOT_ENOUGH_REPLICAS);
    /* Once the first is down, only the second can bring the ISR back to its minimum. */
    (void)heartbeat(fixture, first, true, false);
    assert_int_equal(report(fixture, DIRECTORY_LOST, second, 0), ERROR_NONE);
}

int run_lost_tail_tests(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_an_epoch_below_a_durable_one_is_outdated, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(a_needed_copy_is_not_discarded, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(a_takeover_is_a_clean_election_in_the_named_epoch, fixture_setup,
                                        fixture_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
