/* The steps of a repair, and the conditions under which a damaged replica keeps its records. */
#include "tests/unit/fixtures/replicas.h"

#include "common/base/memory.h"
#include "storage-node/log/log_state.h"
#include "storage-node/replica/partition_read.h"
#include "storage-node/replica/remote_log.h"

static const int32_t NODES[] = {0, 1, 2};
static int resignations;

static void on_resign(void *context, struct partition *partition)
{
    (void)context;
    (void)partition;
    resignations++;
}

/* This node is 0. The ISR has `isr_count` nodes from the leader on. */
static void set_role(struct partition *partition, int32_t leader, int16_t isr_count, bool lost)
{
    const struct partition_role role = {.leader = leader == 0,
                                        .lost = lost,
                                        .leader_id = leader,
                                        .leader_epoch = partition->role.leader_epoch +
                                                        (leader != partition->role.leader_id ? 1 : 0),
                                        .partition_epoch = partition->role.partition_epoch + 1,
                                        .replica_count = 3,
                                        .isr_count = isr_count,
                                        .replicas = NODES,
                                        .isr = leader >= 0 ? NODES + leader : NODES};

    partition_set_role(partition, &role);
}

/* Has two records, and leads as the only member of the ISR. */
static struct partition *lone_leader(struct fixture *fixture)
{
    struct partition *partition = open_leader(fixture);
    struct wait wait;

    resignations = 0;
    fixture->set.options.resign = on_resign;
    append(fixture, partition, &wait, 0, true, NULL);
    world_run(&fixture->world);
    set_role(partition, 0, 1, false);
    return partition;
}

static void flip_a_record(struct fixture *fixture)
{
    memory_disk_contents(&fixture->disk, "/data/events-3/00000000000000000000.log")->data[65] ^= 1;
}

static struct partition *damaged_leader(struct fixture *fixture)
{
    struct partition *partition = lone_leader(fixture);

    flip_a_record(fixture);
    partition_log_suspect(partition->log, 0);
    world_run(&fixture->world);
    return partition;
}

static void take_state(void *context, const struct partition *partition, const struct repair_report *report)
{
    (void)partition;
    *(int *)context = (int)report->state;
}

/* -1: nothing is reported. */
static int state_of(struct fixture *fixture)
{
    int state = -1;

    world_sleep(&fixture->world, 2 * NS_PER_SECOND);
    replica_set_each_repair(&fixture->set, take_state, &state);
    return state;
}

static struct partition *report_loss(struct fixture *fixture)
{
    struct partition *partition = damaged_leader(fixture);

    set_role(partition, 1, 2, false);
    assert_false(replica_repair_may_discard(partition, SOURCE_DAMAGED));
    assert_int_equal(state_of(fixture), REPAIR_NO_SOURCE);
    assert_false(replica_repair_may_discard(partition, SOURCE_NOT_YET));
    assert_true(replica_repair_may_discard(partition, SOURCE_INTACT));
    assert_true(replica_set_cut(&fixture->set, partition, &(struct replica_cut){.reason = DISCARD_DAMAGED}));
    assert_int_equal(fixture->records_lost, 1);
    replica_set_loss_told(&fixture->set, partition, true);
    assert_int_equal(state_of(fixture), REPAIR_WAITING);
    assert_int_equal(partition->state, PARTITION_LOADING);
    return partition;
}

static void a_damaged_leader_resigns_only_to_another_replica(void **state)
{
    struct partition *partition = damaged_leader(*state);

    assert_int_equal(state_of(*state), REPAIR_NO_SOURCE);
    assert_int_equal(resignations, 0);
    set_role(partition, 0, 2, false);
    assert_int_equal(state_of(*state), REPAIR_WAITING);
    assert_true(resignations > 0);
}

/* The leader would refuse the fetches of a follower whose log ends there, so that one could never join the ISR. */
static void a_leader_that_guesses_an_epoch_at_its_end_resigns_to_an_eligible_replica(void **state)
{
    struct partition *partition = damaged_leader(*state);

    partition->high_watermark = partition_log_end_offset(partition->log);
    partition->role.has_eligible = true;
    assert_int_equal(state_of(*state), REPAIR_NO_SOURCE);
    assert_int_equal(resignations, 0);
    partition->log->integrity.guessed_epoch = true;
    assert_int_equal(state_of(*state), REPAIR_NO_SOURCE);
    assert_true(resignations > 0);
}

/* Follows node 1. The ISR has the nodes from `first` to `last`. Returns whether the repair is due. */
static bool is_due_with_isr(struct fixture *fixture, int first, int last)
{
    struct partition *partition = partition_of(fixture, 1);
    struct partition_role role = partition->role;

    role.isr = NODES + first;
    role.isr_count = (int16_t)(last - first + 1);
    partition_set_role(partition, &role);
    resignations = 0;
    world_sleep(&fixture->world, 5 * NS_PER_SECOND);
    return replica_repair_is_due(partition);
}

static void a_damaged_follower_keeps_following_while_the_isr_needs_it(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = damaged_leader(fixture);
    struct wait wait;

    append(fixture, partition, &wait, 1, false, NULL);
    world_run(&fixture->world);
    partition->topic->config.min_insync_replicas = 2;
    set_role(partition, 1, 1, false);
    assert_false(is_due_with_isr(fixture, 0, 1));
    assert_int_equal(resignations, 0);
    assert_true(is_due_with_isr(fixture, 0, 2));
    assert_true(resignations > 0);
    /* From outside the ISR, it joins only a leader that is not damaged too. */
    assert_true(is_due_with_isr(fixture, 1, 1));
    assert_false(replica_repair_may_discard(partition, SOURCE_DAMAGED));
    assert_true(is_due_with_isr(fixture, 1, 1));
    assert_false(replica_repair_may_discard(partition, SOURCE_INTACT));
    assert_false(is_due_with_isr(fixture, 1, 1));
    /* It can truncate a later segment, but not up to the damage. */
    assert_false(partition_log_truncation_meets_damage(partition->log, 4));
    assert_true(partition_log_truncation_meets_damage(partition->log, 2));
    replica_repair_demand(partition);
    assert_true(replica_repair_may_discard(partition, SOURCE_INTACT));
}

static void records_are_discarded_once_the_metadata_shows_the_loss(void **state)
{
    struct partition *partition = report_loss(*state);

    set_role(partition, 1, 2, true);
    assert_int_equal(state_of(*state), REPAIR_COPYING);
    assert_int_equal(partition_log_end_offset(partition->log), 0);
    set_role(partition, 0, 3, false);
    assert_int_equal(state_of(*state), -1);
    assert_int_equal(replica_set_repair_counts(partition->set).found, 1);
    assert_int_equal(replica_set_repair_counts(partition->set).repaired, 1);
}

static void records_stay_if_the_verified_leader_is_replaced_meanwhile(void **state)
{
    struct partition *partition = report_loss(*state);

    set_role(partition, 2, 1, true);
    assert_int_equal(state_of(*state), REPAIR_WAITING);
    assert_int_equal(partition_log_end_offset(partition->log), 2);
}

static void only_committed_records_count_as_lost_after_an_election(void **state)
{
    struct partition *partition = lone_leader(*state);

    for (int64_t committed = 2; committed <= 3; committed++) {
        replica_repair_note_loss(partition, 5, committed);
        set_role(partition, -1, 0, true);
        assert_true(replica_repair_review(partition));
        set_role(partition, 0, 3, false);
        (void)replica_repair_review(partition);
        assert_int_equal(state_of(*state), committed > 2 ? REPAIR_LOST : -1);
    }
}

static void a_damaged_leader_leaves_searches_by_time_to_another_replica(void **state)
{
    const struct partition_read read = {.kind = READ_BY_TIME, .end = 4, .timestamp_ms = INT64_MAX};
    struct fixture *fixture = *state;
    struct partition *partition = damaged_leader(fixture);
    struct log_slice slice;
    struct wait wait;

    append(fixture, partition, &wait, 1, false, NULL);
    world_run(&fixture->world);
    assert_int_equal(partition_read(partition, &read, &(struct cold_reads){0}, &slice), STATUS_CORRUPT);
}

static void a_stop_does_not_wait_for_the_controllers(void **state)
{
    struct fixture *fixture = *state;
    const struct replica_options options = {.topic_id = topic_id(1),
                                            .topic = STRING("events"),
                                            .config = &fixture->config,
                                            .log = &fixture->log,
                                            .partition = 3,
                                            .path = "/data/events-3",
                                            .recovery_point = 2,
                                            .clean = true};

    (void)report_loss(fixture);
    stop_set(fixture);
    start_set(fixture);
    struct partition *partition = replica_set_open(&fixture->set, &options);

    world_run(&fixture->world);
    assert_true(partition_log_damage(partition->log, NULL));
    /* Without the damaged batch it cannot check sequence numbers, so idempotent writes wait for another replica. */
    const struct space batch = batch_make(&(struct batch_recipe){.records = 1, .producer_id = 7});
    struct wait wait;

    for (int16_t isr_count = 2; isr_count > 0; isr_count--) {
        set_role(partition, 0, isr_count, false);
        assert_int_equal(partition_append(partition, batch, NULL, &(struct append_result){0}), APPEND_FAILED);
    }
    memory_free(batch.data);
    append(fixture, partition, &wait, 1, false, NULL);
    world_run(&fixture->world);
}

static enum source_verdict ask(struct fixture *fixture, struct partition *partition, int32_t follower)
{
    assert_true(partition_heard(partition, &(struct follower_state){.id = follower, .source = fixture}));
    assert_int_equal(replica_repair_ask_leader(partition, follower, 0), SOURCE_NOT_YET);
    world_run(&fixture->world);
    return replica_repair_ask_leader(partition, follower, 0);
}

static void a_leader_verifies_its_copy_for_one_follower_at_a_time(void **state)
{
    struct partition *partition = lone_leader(*state);

    assert_int_equal(ask(*state, partition, 1), SOURCE_INTACT);
    assert_int_equal(ask(*state, partition, 2), SOURCE_NOT_YET);
    set_role(partition, 0, 2, false);
    flip_a_record(*state);
    assert_int_equal(ask(*state, partition, 2), SOURCE_DAMAGED);
}

static void a_refused_follower_does_not_hold_up_the_repair_of_another(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = damaged_leader(fixture);
    struct wait wait;

    append(fixture, partition, &wait, 1, false, NULL);
    world_run(&fixture->world);
    assert_int_equal(replica_repair_ask_leader(partition, 1, 2), SOURCE_NOT_YET);
    assert_int_equal(replica_repair_ask_leader(partition, 2, 0), SOURCE_DAMAGED);
    world_run(&fixture->world);
    assert_int_equal(replica_repair_ask_leader(partition, 1, 2), SOURCE_INTACT);
}

static void a_follower_that_returns_much_later_gets_a_new_verification(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = lone_leader(fixture);

    assert_int_equal(replica_repair_ask_leader(partition, 1, 0), SOURCE_NOT_YET);
    world_run(&fixture->world);
    flip_a_record(fixture);
    world_sleep(&fixture->world, 3600 * NS_PER_SECOND);
    assert_int_equal(ask(fixture, partition, 1), SOURCE_DAMAGED);
}

static void deleted_segments_are_reported_unless_they_were_uploaded(void **state)
{
    static const char *const PATHS[] = {"/data/events-3/00000000000000000000.log",
                                        "/data/events-3/00000000000000000002.log"};
    const struct remote_log remote = {
        .enabled = true, .manifest = {"manifest"}, .pointer = {.end_offset = 2, .last_epoch = -1}};
    struct fixture *fixture = *state;
    struct wait wait;

    fixture->log.segment_bytes = 150; /* one batch */
    struct partition *partition = open_leader(fixture);
    struct partition_role role = partition->role;

    for (size_t i = 0; i < 3; i++) {
        append(fixture, partition, &wait, i, true, NULL);
        world_run(&fixture->world);
    }
    role.remote = &remote;
    partition_set_role(partition, &role);
    for (int64_t i = 0; i < 2; i++) {
        assert_int_equal(disk_remove(&fixture->disk.disk, PATHS[i]), STATUS_OK);
        partition_log_suspect(partition->log, 2 * i);
        assert_int_equal(state_of(fixture), i == 0 ? -1 : REPAIR_LOST);
        assert_int_equal(partition_log_start_offset(partition->log), 2 * (i + 1));
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(a_damaged_leader_resigns_only_to_another_replica),
        TEST(a_leader_that_guesses_an_epoch_at_its_end_resigns_to_an_eligible_replica),
        TEST(a_damaged_follower_keeps_following_while_the_isr_needs_it),
        TEST(records_are_discarded_once_the_metadata_shows_the_loss),
        TEST(records_stay_if_the_verified_leader_is_replaced_meanwhile),
        TEST(only_committed_records_count_as_lost_after_an_election),
        TEST(a_damaged_leader_leaves_searches_by_time_to_another_replica),
        TEST(a_stop_does_not_wait_for_the_controllers),
        TEST(a_leader_verifies_its_copy_for_one_follower_at_a_time),
        TEST(a_refused_follower_does_not_hold_up_the_repair_of_another),
        TEST(a_follower_that_returns_much_later_gets_a_new_verification),
        TEST(deleted_segments_are_reported_unless_they_were_uploaded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
