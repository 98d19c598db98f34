/* Elections for one partition, with several replicas: the rules alone, and as nodes come and go. */
#include "tests/unit/state/fixture.h"

#include "controller/state/partitions/election.h"

static const int32_t replicas[] = {1, 2, 3};

/* Bits of partition_rules.active. */
#define NODE(id) (1U << ((id) - 1))

/* A partition of nodes 1 to 3 whose ISR is to become `wish`. */
static struct partition_next run(struct partition_image partition, struct partition_rules rules, const int32_t *wish,
                                 int16_t count)
{
    struct partition_next next;

    partition.replica_count = ARRAY_COUNT(replicas);
    partition.replicas = replicas;
    partition_next_init(&next, &partition);
    next.isr_count = count;
    if (count > 0) {
        memcpy(next.isr, wish, (size_t)count * sizeof(*wish));
    }
    partition_change(&partition, &rules, &next);
    return next;
}

static void when_the_leader_goes_the_next_replica_in_sync_leads(void **state)
{
    const int32_t isr[] = {1, 3};
    const struct partition_image partition = {.leader = 1, .isr_count = 2, .isr = isr};
    const struct partition_rules rules = {.active = NODE(2) | NODE(3), .lost = -1};
    const struct partition_next next = run(partition, rules, &isr[1], 1);

    (void)state;
    assert_int_equal(next.leader, 3);
    assert_int_equal(next.isr_count, 1);
    assert_int_equal(next.isr[0], 3);
    assert_false(next.unclean);
}

static void a_follower_that_goes_leaves_the_isr_and_nothing_else(void **state)
{
    const int32_t isr[] = {1, 2, 3};
    const int32_t wish[] = {1, 3};
    const struct partition_image partition = {.leader = 1, .isr_count = 3, .isr = isr};
    const struct partition_rules rules = {.active = NODE(1) | NODE(3), .lost = -1};
    const struct partition_next next = run(partition, rules, wish, 2);

    (void)state;
    assert_int_equal(next.leader, 1);
    assert_int_equal(next.isr_count, 2);
    assert_int_equal(next.isr[1], 3);
    assert_int_equal(next.elr_count, 0);
}

static void the_last_member_stays_in_the_isr_without_leading(void **state)
{
    const int32_t isr[] = {2};
    const struct partition_image partition = {.leader = 2, .isr_count = 1, .isr = isr};
    struct partition_rules rules = {.active = NODE(1) | NODE(3), .lost = -1};
    struct partition_next next = run(partition, rules, NULL, 0);

    (void)state;
    assert_int_equal(next.leader, -1);
    assert_int_equal(next.isr_count, 1);
    assert_int_equal(next.isr[0], 2);
    /* Even if it may have lost records: nobody has more. */
    rules.lost = 2;
    next = run(partition, rules, isr, 1);
    assert_int_equal(next.leader, -1);
    assert_int_equal(next.isr_count, 1);
}

static void who_has_lost_records_does_not_lead(void **state)
{
    const int32_t isr[] = {1, 2};
    const struct partition_image partition = {.leader = -1, .isr_count = 2, .isr = isr};
    const struct partition_rules rules = {.active = NODE(1) | NODE(2), .lost = 1};
    const struct partition_next next = run(partition, rules, isr, 2);

    (void)state;
    assert_int_equal(next.leader, 2);
    assert_int_equal(next.isr_count, 1);
    assert_int_equal(next.isr[0], 2);
}

static void the_preferred_leader_leads_if_it_is_in_sync(void **state)
{
    const int32_t isr[] = {1, 2};
    const struct partition_image partition = {.leader = 2, .isr_count = 2, .isr = isr};
    struct partition_rules rules = {.active = NODE(1) | NODE(2) | NODE(3), .lost = -1};

    (void)state;
    assert_int_equal(run(partition, rules, isr, 2).leader, 2);
    rules.election = ELECTION_PREFERRED;
    assert_int_equal(run(partition, rules, isr, 2).leader, 1);
    assert_int_equal(run(partition, rules, &isr[1], 1).leader, 2);
    rules.active = NODE(2) | NODE(3);
    assert_int_equal(run(partition, rules, isr, 2).leader, 2);
}

static void an_unclean_election_takes_any_replica_and_only_if_nobody_in_sync_is_there(void **state)
{
    const int32_t isr[] = {2};
    const struct partition_image partition = {.leader = 2, .isr_count = 1, .isr = isr};
    struct partition_rules rules = {.active = NODE(1) | NODE(2) | NODE(3), .lost = -1, .election = ELECTION_UNCLEAN};
    struct partition_next next = run(partition, rules, isr, 1);

    (void)state;
    assert_int_equal(next.leader, 2);
    assert_false(next.unclean);
    rules.active = NODE(3);
    next = run(partition, rules, NULL, 0);
    assert_int_equal(next.leader, 3);
    assert_true(next.unclean);
    assert_int_equal(next.isr_count, 1);
    assert_int_equal(next.isr[0], 3);
}

static void who_left_below_the_minimum_stays_eligible(void **state)
{
    const int32_t isr[] = {1, 2};
    const int32_t elr[] = {2};
    struct partition_image partition = {.leader = 1, .isr_count = 2, .isr = isr};
    struct partition_rules rules = {.active = NODE(1) | NODE(3), .lost = -1, .eligible = true, .min_isr = 2};
    struct partition_next next = run(partition, rules, isr, 1);

    (void)state;
    assert_int_equal(next.leader, 1);
    assert_int_equal(next.isr_count, 1);
    assert_int_equal(next.elr_count, 1);
    assert_int_equal(next.elr[0], 2);
    /* The leader goes as well: nobody is in sync, both may lead. */
    partition = (struct partition_image){.leader = 1, .isr_count = 1, .isr = isr, .elr_count = 1, .elr = elr};
    rules.active = NODE(3);
    next = run(partition, rules, NULL, 0);
    assert_int_equal(next.leader, -1);
    assert_int_equal(next.isr_count, 0);
    assert_int_equal(next.elr_count, 2);
    assert_int_equal(next.last_known_elr_count, 1);
    assert_int_equal(next.last_known_elr[0], 1);
}

static void an_eligible_replica_leads_when_nobody_is_in_sync(void **state)
{
    const int32_t elr[] = {1, 2};
    const struct partition_image partition = {
        .leader = -1, .elr_count = 2, .elr = elr, .last_known_elr_count = 1, .last_known_elr = elr};
    struct partition_rules rules = {.active = NODE(2) | NODE(3), .lost = -1, .eligible = true, .min_isr = 2};
    struct partition_next next = run(partition, rules, NULL, 0);

    (void)state;
    assert_int_equal(next.leader, 2);
    assert_false(next.unclean);
    assert_int_equal(next.isr_count, 1);
    assert_int_equal(next.isr[0], 2);
    assert_int_equal(next.elr_count, 1);
    assert_int_equal(next.elr[0], 1);
    assert_int_equal(next.last_known_elr_count, 0);
    /* Not if its log may have lost what made it eligible. */
    rules.lost = 2;
    next = run(partition, rules, NULL, 0);
    assert_int_equal(next.leader, -1);
    assert_int_equal(next.elr_count, 1);
    assert_int_equal(next.elr[0], 1);
}

static void a_full_isr_needs_no_eligible_replicas(void **state)
{
    const int32_t isr[] = {1, 3};
    const int32_t elr[] = {2};
    const struct partition_image partition = {.leader = 1, .isr_count = 1, .isr = isr, .elr_count = 1, .elr = elr};
    const struct partition_rules rules = {
        .active = NODE(1) | NODE(2) | NODE(3), .lost = -1, .eligible = true, .min_isr = 2};

    (void)state;
    assert_int_equal(run(partition, rules, isr, 2).elr_count, 0);
}

static void the_last_known_leader_leads_when_nobody_is_eligible(void **state)
{
    const int32_t last[] = {2};
    const struct partition_image partition = {.leader = -1, .last_known_elr_count = 1, .last_known_elr = last};
    struct partition_rules rules = {.active = NODE(1) | NODE(3), .lost = -1, .eligible = true, .min_isr = 2};
    struct partition_next next = run(partition, rules, NULL, 0);

    (void)state;
    assert_int_equal(next.leader, -1);
    assert_int_equal(next.last_known_elr_count, 1);
    rules.active |= NODE(2);
    next = run(partition, rules, NULL, 0);
    assert_int_equal(next.leader, 2);
    assert_true(next.unclean);
    assert_int_equal(next.isr_count, 1);
    assert_int_equal(next.last_known_elr_count, 0);
}

static void a_node_that_is_fenced_hands_its_partitions_over(void **state)
{
    struct fixture *fixture = *state;
    struct partition_image partition;
    int32_t leader;

    start_nodes(fixture, 3);
    must_create_replicated(fixture, "a", 1, 3);
    leader = partition_of(fixture, "a", 0).leader;
    heartbeat(fixture, leader, true, false);
    partition = partition_of(fixture, "a", 0);
    assert_int_equal(partition.isr_count, 2);
    assert_int_not_equal(partition.leader, leader);
    assert_int_equal(partition.leader_epoch, 1);
    /* It comes back, and is not in sync by that. */
    heartbeat(fixture, leader, false, false);
    assert_int_equal(partition_of(fixture, "a", 0).isr_count, 2);
}

static void a_node_without_the_directory_does_not_lead(void **state)
{
    struct fixture *fixture = *state;
    struct partition_image partition;
    struct partition_next next;
    struct uuid other = uuid_of(9);
    struct election_node node = {.id = 2, .active = true, .log_dirs = &other, .log_dir_count = 1};

    start_nodes(fixture, 3);
    must_create_replicated(fixture, "a", 1, 3);
    partition = partition_of(fixture, "a", 0);
    partition_next_init(&next, &partition);
    assert_int_equal(__builtin_popcount(election_active(fixture->image, NULL, &next)), 3);
    assert_int_equal(__builtin_popcount(election_active(fixture->image, &node, &next)), 2);
    other = uuid_of(102);
    assert_int_equal(__builtin_popcount(election_active(fixture->image, &node, &next)), 3);
}

/* Who may lead the partition when node 2 has come back with the directory `found`. */
static int16_t eligible_after_return(struct fixture *fixture, struct uuid found)
{
    const struct election_node node = {.id = 2, .lost = true, .log_dirs = &found, .log_dir_count = 1};
    const struct decision *decision = decide(fixture);

    assert_true(election_for_node(decision, &node));
    assert_int_equal(fixture->records.count, 1);
    assert_true(commit(fixture) >= 0);
    return partition_of(fixture, "a", 0).elr_count;
}

static void who_comes_back_with_another_disk_may_not_lead(void **state)
{
    struct fixture *fixture = *state;
    struct create_topics_request_topics_configs config;
    struct create_topics_request request;
    struct feature_level_record *record;

    start_nodes(fixture, 3);
    decide(fixture);
    record = record_list_add(&fixture->records, METADATA_FEATURE_LEVEL_RECORD);
    record->name = STRING(FEATURE_ELIGIBLE_LEADERS);
    record->feature_level = 1;
    assert_true(commit(fixture) >= 0);
    request = topic_request(fixture, "a", 1);
    create_topics_request_topics_configs_init(&config);
    config.name = STRING("min.insync.replicas");
    config.value = STRING("3");
    request.topics[0].replication_factor = 3;
    request.topics[0].configs = &config;
    request.topics[0].configs_count = 1;
    assert_int_equal(create_topic(fixture, &request).error_code, ERROR_NONE);
    assert_true(commit(fixture) >= 0);
    /* A power cut takes nothing that was synced. */
    assert_int_equal(eligible_after_return(fixture, uuid_of(102)), 1);
    assert_int_equal(eligible_after_return(fixture, uuid_of(9)), 0);
}

static void a_topic_that_allows_it_gets_an_unclean_leader(void **state)
{
    struct fixture *fixture = *state;
    struct partition_image partition;

    fixture_configure(fixture, "unclean.leader.election.enable=true", NULL);
    start_nodes(fixture, 2);
    must_create_replicated(fixture, "a", 1, 2);
    heartbeat(fixture, 1, true, false);
    assert_int_equal(partition_of(fixture, "a", 0).leader, 2);
    heartbeat(fixture, 1, false, false);
    heartbeat(fixture, 2, true, false);
    partition = partition_of(fixture, "a", 0);
    assert_int_equal(partition.leader, 1);
    assert_int_equal(partition.isr_count, 1);
    assert_int_equal(partition.isr[0], 1);
}

int run_election_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(when_the_leader_goes_the_next_replica_in_sync_leads),
        cmocka_unit_test(a_follower_that_goes_leaves_the_isr_and_nothing_else),
        cmocka_unit_test(the_last_member_stays_in_the_isr_without_leading),
        cmocka_unit_test(who_has_lost_records_does_not_lead),
        cmocka_unit_test(the_preferred_leader_leads_if_it_is_in_sync),
        cmocka_unit_test(an_unclean_election_takes_any_replica_and_only_if_nobody_in_sync_is_there),
        cmocka_unit_test(who_left_below_the_minimum_stays_eligible),
        cmocka_unit_test(an_eligible_replica_leads_when_nobody_is_in_sync),
        cmocka_unit_test(a_full_isr_needs_no_eligible_replicas),
        cmocka_unit_test(the_last_known_leader_leads_when_nobody_is_eligible),
        cmocka_unit_test_setup_teardown(a_node_that_is_fenced_hands_its_partitions_over, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_node_without_the_directory_does_not_lead, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(who_comes_back_with_another_disk_may_not_lead, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_topic_that_allows_it_gets_an_unclean_leader, fixture_setup,
                                        fixture_teardown),
    };

    return cmocka_run_group_tests_name("election", tests, NULL, NULL);
}
