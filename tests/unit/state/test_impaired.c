/* Which log directories are recorded as impaired, and what becomes of their replicas. */
#include "tests/unit/state/fixture.h"

#include "common/metadata/directory_states.h"
#include "controller/state/nodes/disk_reports.h"
#include "controller/state/partitions/election.h"
#include "controller/state/partitions/partition_table.h"
#include "wire/alter_partition.h"

#define MIB (INT64_C(1) << 20)
#define DISK(...) (&(struct broker_heartbeat_request_disks){__VA_ARGS__})
#define QUICK DISK(.latency_us = 1000)
#define RECOVERING DISK(.state = DIRECTORY_RECOVERING, .latency_us = 1000)
#define SLOW DISK(.state = DIRECTORY_SLOW, .latency_us = 2000000)
#define FULL DISK(.state = DIRECTORY_FULL, .latency_us = 1000)
#define HUNG DISK(.state = DIRECTORY_HUNG, .latency_us = 6000000)

/* Returns the recorded state. `disk` is NULL for a node of an earlier release. */
static enum directory_state send(struct fixture *fixture, int32_t id, struct broker_heartbeat_request_disks *disk,
                                 bool blocked)
{
    struct broker_heartbeat_response response;
    struct broker_heartbeat_request request;

    broker_heartbeat_request_init(&request);
    request.broker_id = id;
    request.broker_epoch = image_broker(fixture->image, id)->epoch;
    request.current_metadata_offset = image_offset(fixture->image);
    request.blocked = blocked;
    if (disk != NULL) {
        disk->id = image_broker(fixture->image, id)->log_dirs[0];
        disk->path = STRING("/my data");
        request.disks = disk;
        request.disks_count = 1;
    }
    broker_table_heartbeat(decide(fixture), &fixture->heartbeats, ++fixture->now_ns, &request, &response);
    fixture->decision.now_ns = fixture->now_ns;
    disk_reports_record(&fixture->decision, &fixture->heartbeats, &request);
    commit(fixture);
    return image_node_state(fixture->image, id);
}

static enum directory_state report(struct fixture *fixture, int32_t id, struct broker_heartbeat_request_disks *disk)
{
    return send(fixture, id, disk, false);
}

static void others_report(struct fixture *fixture, struct broker_heartbeat_request_disks *disk)
{
    (void)report(fixture, 2, disk);
    (void)report(fixture, 3, disk);
}

/* Starts three nodes with quick disks, and creates a partition whose replicas are stored in `ids`. */
static void start(struct fixture *fixture, const char *minimum, int32_t ids[3])
{
    fixture_configure(fixture, minimum, NULL);
    start_nodes(fixture, 3);
    (void)report(fixture, 1, QUICK);
    others_report(fixture, QUICK);
    must_create_replicated(fixture, "a", 1, 3);
    memcpy(ids, partition_of(fixture, "a", 0).replicas, 3 * sizeof(*ids));
}

/* Runs the controller's own elections until nothing changes, and checks the result. */
#define EXPECT_PARTITION(fixture, leader_id, members)                                                                  \
    do {                                                                                                               \
        sweep(fixture);                                                                                                \
        assert_int_equal(partition_of(fixture, "a", 0).leader, leader_id);                                             \
        assert_int_equal(partition_of(fixture, "a", 0).isr_count, members);                                            \
    } while (0)

static void sweep(struct fixture *fixture)
{
    bool changed = true;

    for (int round = 0; changed; round++) {
        assert_true(round < 5);
        election_resign_impaired(decide(fixture), &(struct partition_walk){.index = 0});
        changed = commit(fixture) >= 0;
        partition_table_balance(decide(fixture), &(struct partition_walk){.index = 0});
        changed |= commit(fixture) >= 0;
    }
}

static void all_join(struct fixture *fixture)
{
    const struct partition_image row = partition_of(fixture, "a", 0);
    struct alter_partition_request_topics_partitions partition = {.leader_epoch = row.leader_epoch,
                                                                  .partition_epoch = row.partition_epoch,
                                                                  .new_isr = (int32_t[]){1, 2, 3},
                                                                  .new_isr_count = 3};
    struct alter_partition_request_topics topic = {
        .topic_id = topic_image_id(image_topic_at(fixture->image, 0)), .partitions = &partition, .partitions_count = 1};
    const struct alter_partition_request request = {.broker_id = row.leader,
                                                    .broker_epoch = image_broker(fixture->image, row.leader)->epoch,
                                                    .topics = &topic,
                                                    .topics_count = 1};
    struct alter_partition_response response;

    partition_table_alter(decide(fixture), &request, &response);
    assert_true(commit(fixture) >= 0);
}

static void shared_trouble_is_not_recorded(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 3);
    assert_int_equal(report(fixture, 1, FULL), DIRECTORY_HEALTHY); /* no other node is heard */
    others_report(fixture, DISK(.latency_us = 3000000));
    assert_int_equal(report(fixture, 1, HUNG), DIRECTORY_HEALTHY);
    (void)report(fixture, 2, QUICK);
    assert_int_equal(report(fixture, 1, SLOW), DIRECTORY_HEALTHY);
    others_report(fixture, QUICK);
    fixture->now_ns += SESSION_NS / 2;
    assert_int_equal(report(fixture, 1, SLOW), DIRECTORY_HEALTHY); /* their measurements are old */
    others_report(fixture, QUICK);
    assert_int_equal(report(fixture, 1, RECOVERING), DIRECTORY_HEALTHY);
    assert_int_equal(report(fixture, 1, SLOW), DIRECTORY_SLOW);
    assert_true(string_is(image_impaired_at(fixture->image, 0).path, "/my data"));
    others_report(fixture, SLOW);
    assert_int_equal(report(fixture, 1, SLOW), DIRECTORY_HEALTHY);
}

static void idle_disks_do_not_outvote_the_slow_ones(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 5);
    for (int32_t node = 2; node <= 5; node++) {
        (void)report(fixture, node, node <= 3 ? SLOW : QUICK);
    }
    assert_int_equal(report(fixture, 1, SLOW), DIRECTORY_HEALTHY);
    (void)report(fixture, 3, QUICK);
    assert_int_equal(report(fixture, 1, SLOW), DIRECTORY_SLOW);
}

static void a_busy_disk_is_not_slow(void **state)
{
    struct broker_heartbeat_request_disks *busy =
        DISK(.state = DIRECTORY_SLOW, .latency_us = 1000000, .written_per_second = 60 * MIB);
    struct fixture *fixture = *state;

    start_nodes(fixture, 3);
    others_report(fixture, DISK(.latency_us = 1000, .written_per_second = 10 * MIB));
    assert_int_equal(report(fixture, 1, busy), DIRECTORY_HEALTHY); /* it catches up */
    others_report(fixture, DISK(.latency_us = 30000, .written_per_second = 60 * MIB, .saturated = true));
    assert_int_equal(report(fixture, 1, busy), DIRECTORY_HEALTHY); /* it has the queue of a flood */
    others_report(fixture, DISK(.latency_us = 1000, .written_per_second = 60 * MIB));
    assert_int_equal(report(fixture, 1, busy), DIRECTORY_SLOW);
}

static void states_end_with_an_earlier_release_or_their_node(void **state)
{
    struct unregister_broker_response response;
    struct fixture *fixture = *state;

    start_nodes(fixture, 3);
    others_report(fixture, QUICK);
    assert_int_equal(report(fixture, 1, DISK(.state = 100)), DIRECTORY_HEALTHY);
    assert_int_equal(report(fixture, 1, FULL), DIRECTORY_FULL);
    assert_int_equal(report(fixture, 1, NULL), DIRECTORY_HEALTHY);
    assert_int_equal(report(fixture, 2, FULL), DIRECTORY_HEALTHY);
    assert_int_equal(report(fixture, 1, FULL), DIRECTORY_FULL);
    broker_table_unregister(decide(fixture), &(struct unregister_broker_request){.broker_id = 1}, &response);
    commit(fixture);
    assert_int_equal(image_impaired_count(fixture->image), 0);
}

static void a_leader_returns_only_when_healthy(void **state)
{
    struct fixture *fixture = *state;
    int32_t ids[3];

    start(fixture, "min.insync.replicas=2", ids);
    (void)report(fixture, ids[0], FULL);
    EXPECT_PARTITION(fixture, ids[1], 2);
    (void)report(fixture, ids[0], RECOVERING);
    all_join(fixture);
    EXPECT_PARTITION(fixture, ids[1], 3);
    (void)report(fixture, ids[0], QUICK);
    EXPECT_PARTITION(fixture, ids[0], 3);
}

static void a_slow_replica_stays_unless_two_others_remain(void **state)
{
    struct fixture *fixture = *state;
    int32_t ids[3];

    start(fixture, "min.insync.replicas=1", ids);
    (void)report(fixture, ids[2], SLOW);
    EXPECT_PARTITION(fixture, ids[0], 2);
    all_join(fixture);
    (void)report(fixture, ids[0], HUNG);
    EXPECT_PARTITION(fixture, ids[1], 2);
    (void)report(fixture, ids[1], FULL);
    EXPECT_PARTITION(fixture, ids[2], 1);
}

static void a_follower_stays_for_the_minimum(void **state)
{
    struct fixture *fixture = *state;
    int32_t ids[3];

    start(fixture, "min.insync.replicas=3", ids);
    (void)report(fixture, ids[2], SLOW);
    (void)report(fixture, ids[1], HUNG);
    EXPECT_PARTITION(fixture, ids[0], 3);
}

static void nothing_moves_between_full_disks(void **state)
{
    struct fixture *fixture = *state;
    int32_t ids[3];

    start(fixture, "min.insync.replicas=1", ids);
    (void)report(fixture, 1, FULL);
    others_report(fixture, FULL);
    EXPECT_PARTITION(fixture, ids[0], 3);
    assert_int_equal(report(fixture, ids[1], DISK(.state = DIRECTORY_RECOVERING, .low_on_space = true)),
                     DIRECTORY_FULL);
    EXPECT_PARTITION(fixture, ids[0], 3);
}

static void a_blocked_node_is_fenced_unless_all_disks_hang(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 3);
    others_report(fixture, HUNG);
    for (int i = 0; i < 4; i++) {
        (void)send(fixture, 1, HUNG, true);
        assert_int_equal(image_broker(fixture->image, 1)->fenced, i == 3);
        others_report(fixture, i < 1 ? HUNG : QUICK);
    }
    (void)report(fixture, 1, RECOVERING);
    assert_false(image_broker(fixture->image, 1)->fenced);
}

static void a_blocked_node_keeps_its_unreplicated_partitions(void **state)
{
    struct fixture *fixture = *state;
    int32_t ids[3];

    start(fixture, "min.insync.replicas=2", ids);
    must_create_replicated(fixture, "single", 3, 1);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(send(fixture, ids[0], HUNG, true), DIRECTORY_HUNG);
    }
    EXPECT_PARTITION(fixture, ids[1], 2);
    for (int32_t i = 0; i < 3; i++) {
        assert_int_equal(partition_of(fixture, "single", i).leader_epoch, 0);
    }
}

static void new_partitions_avoid_an_impaired_node(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 3);
    others_report(fixture, QUICK);
    (void)report(fixture, 1, HUNG);
    must_create_replicated(fixture, "two", 6, 2);
    must_create_replicated(fixture, "three", 6, 3);
    assert_int_equal(image_holdings(fixture->image, 1)->replicas, 6);
    assert_int_equal(image_holdings(fixture->image, 1)->leading, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)

int run_impaired_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(shared_trouble_is_not_recorded),
        TEST(idle_disks_do_not_outvote_the_slow_ones),
        TEST(a_busy_disk_is_not_slow),
        TEST(states_end_with_an_earlier_release_or_their_node),
        TEST(a_leader_returns_only_when_healthy),
        TEST(a_slow_replica_stays_unless_two_others_remain),
        TEST(a_follower_stays_for_the_minimum),
        TEST(nothing_moves_between_full_disks),
        TEST(a_blocked_node_is_fenced_unless_all_disks_hang),
        TEST(a_blocked_node_keeps_its_unreplicated_partitions),
        TEST(new_partitions_avoid_an_impaired_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
