/* Unclean elections by the longest log: what replicas tell, and who is chosen. */
#include "tests/unit/state/fixture.h"
#include "wire/elect_leaders.h"

#include "controller/state/partitions/election.h"
#include "controller/state/partitions/log_ends.h"
#include "controller/state/partitions/partition_table.h"

static const struct uuid topic = {{7}};
static const int32_t replicas[] = {1, 2, 3};
static const struct partition_image led_by_nobody = {
    .leader = -1, .leader_epoch = 5, .replica_count = ARRAY_COUNT(replicas), .replicas = replicas};

#define NODE(id) (1U << ((id) - 1))

static void tell(struct log_ends *ends, int32_t epoch, int32_t node, int32_t last_epoch, int64_t offset)
{
    log_ends_note(ends, topic, 0, epoch, &(struct log_end){node, last_epoch, offset, last_epoch});
}

static int32_t longest(struct log_ends *ends, uint32_t active, uint64_t now_ns, bool *wait)
{
    return log_ends_longest(ends, topic, 0, &led_by_nobody, active, now_ns, wait);
}

static void the_last_epoch_counts_more_than_the_offset(void **state)
{
    struct log_ends ends;
    bool wait;

    (void)state;
    log_ends_init(&ends);
    tell(&ends, 5, 1, 3, 100);
    tell(&ends, 5, 2, 4, 50);
    tell(&ends, 5, 3, 4, 60);
    assert_int_equal(longest(&ends, NODE(1) | NODE(2) | NODE(3), 1, &wait), 3);
    assert_false(wait);
    assert_int_equal(longest(&ends, NODE(1) | NODE(2), 1, &wait), 2);
    assert_int_equal(longest(&ends, NODE(1), 1, &wait), 1);
    tell(&ends, 5, 2, 4, 60); /* as long: the first of the replicas */
    assert_int_equal(longest(&ends, NODE(2) | NODE(3), 1, &wait), 2);
    log_ends_deinit(&ends);
}

static void an_emptied_log_wins_only_over_records_that_it_has_deleted(void **state)
{
    static const struct {
        int32_t last_epoch;
        int64_t offset;
        int32_t winner;
    } others[] = {{3, 99, 2}, {2, 50, 2}, {3, 100, 1}, {2, 101, 1}, {4, 60, 1}};
    struct log_ends ends;
    bool wait;

    (void)state;
    log_ends_init(&ends);
    log_ends_note(&ends, topic, 0, 5, &(struct log_end){2, -1, 100, 3});
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        tell(&ends, 5, 1, others[i].last_epoch, others[i].offset);
        assert_int_equal(longest(&ends, NODE(1) | NODE(2), 1, &wait), others[i].winner);
    }
    log_ends_deinit(&ends);
}

static void a_forgotten_node_must_report_again(void **state)
{
    struct log_ends ends;
    bool wait;

    (void)state;
    log_ends_init(&ends);
    tell(&ends, 5, 1, 3, 100);
    tell(&ends, 5, 2, 3, 90);
    log_ends_forget_node(&ends, 1);
    assert_int_equal(longest(&ends, NODE(1) | NODE(2), 1, &wait), 2);
    assert_true(wait);
    tell(&ends, 5, 1, 3, 95);
    assert_int_equal(longest(&ends, NODE(1) | NODE(2), 1, &wait), 1);
    assert_false(wait);
    log_ends_deinit(&ends);
}

static void who_has_not_told_is_waited_for_a_second(void **state)
{
    struct log_ends ends;
    bool wait;

    (void)state;
    log_ends_init(&ends);
    assert_int_equal(longest(&ends, NODE(1) | NODE(3), 1000, &wait), -1);
    assert_true(wait);
    tell(&ends, 5, 3, 4, 60);
    assert_int_equal(longest(&ends, NODE(1) | NODE(3), 1000 + LOG_ENDS_WAIT_NS - 1, &wait), 3);
    assert_true(wait);
    assert_int_equal(longest(&ends, NODE(1) | NODE(3), 1000 + LOG_ENDS_WAIT_NS, &wait), 3);
    assert_false(wait);
    ends.wait_ns = 9 * LOG_ENDS_WAIT_NS;
    assert_int_equal(longest(&ends, NODE(1) | NODE(3), 1000 + LOG_ENDS_WAIT_NS, &wait), 3);
    assert_true(wait);
    log_ends_deinit(&ends);
}

static void what_was_told_of_an_earlier_epoch_does_not_count(void **state)
{
    struct log_ends ends;
    bool wait;

    (void)state;
    log_ends_init(&ends);
    tell(&ends, 4, 1, 3, 100);
    assert_int_equal(longest(&ends, NODE(1), 1, &wait), -1);
    assert_true(wait);
    tell(&ends, 4, 1, 3, 100);
    assert_int_equal(longest(&ends, NODE(1), 1, &wait), -1);
    tell(&ends, 5, 1, 3, 90);
    assert_int_equal(longest(&ends, NODE(1), 1, &wait), 1);
    log_ends_deinit(&ends);
}

/* Node 3 led alone and is gone; nodes 1 and 2 are there and lack records. */
static void leave_without_leader(struct fixture *fixture)
{
    fixture_configure(fixture, "unclean.leader.election.enable=true", NULL);
    start_nodes(fixture, 3);
    must_create_replicated(fixture, "a", 1, 3);
    must_set_config(fixture, CONFIG_TOPIC, "a", "min.insync.replicas", "1");
    fixture->unclean_later = true;
    heartbeat(fixture, 1, true, false);
    heartbeat(fixture, 2, true, false);
    assert_int_equal(partition_of(fixture, "a", 0).leader, 3);
    release_eligible(fixture, "a");
    heartbeat(fixture, 3, true, false);
    heartbeat(fixture, 1, false, false);
    heartbeat(fixture, 2, false, false);
    assert_int_equal(partition_of(fixture, "a", 0).leader, -1);
}

static struct uuid image_topic_id(const struct fixture *fixture)
{
    return topic_image_id(image_topic_by_name(fixture->image, STRING("a")));
}

static size_t elect_again(struct fixture *fixture, struct log_ends *ends, uint64_t now_ns)
{
    const struct decision *decision = decide(fixture);
    size_t changed;

    fixture->decision.unclean_later = false;
    fixture->decision.log_ends = ends;
    fixture->decision.now_ns = now_ns;
    election_continue(decision, &(struct partition_walk){.index = 0});
    changed = fixture->records.count;
    if (changed > 0) {
        commit(fixture);
    }
    return changed;
}

static void an_unclean_election_waits_for_the_replicas_and_takes_the_longest(void **state)
{
    struct fixture *fixture = *state;
    struct partition_image partition;
    struct log_ends ends;

    leave_without_leader(fixture);
    partition = partition_of(fixture, "a", 0);
    log_ends_init(&ends);
    assert_int_equal(elect_again(fixture, &ends, 1), 0);
    log_ends_note(&ends, image_topic_id(fixture), 0, partition.leader_epoch, &(struct log_end){1, 0, 10, 0});
    assert_int_equal(elect_again(fixture, &ends, 2), 0);
    log_ends_note(&ends, image_topic_id(fixture), 0, partition.leader_epoch, &(struct log_end){2, 0, 11, 0});
    assert_int_equal(elect_again(fixture, &ends, 3), 2); /* the election, and its unclean epoch */
    partition = partition_of(fixture, "a", 0);
    assert_int_equal(partition.leader, 2);
    assert_int_equal(partition.isr_count, 1);
    log_ends_deinit(&ends);
}

/* Nodes of earlier releases do not tell. */
static void without_an_answer_the_first_replica_leads_after_a_while(void **state)
{
    struct fixture *fixture = *state;
    struct log_ends ends;

    leave_without_leader(fixture);
    log_ends_init(&ends);
    assert_int_equal(elect_again(fixture, &ends, 1), 0);
    assert_int_equal(elect_again(fixture, &ends, 1 + LOG_ENDS_WAIT_NS), 2);
    assert_true(partition_of(fixture, "a", 0).leader >= 0);
    log_ends_deinit(&ends);
}

/* A worker decides with a copy, while nodes go on telling. */
static void elections_on_request_take_the_longest_too(void **state)
{
    struct fixture *fixture = *state;
    struct elect_leaders_request request = {.election_type = 1, .topic_partitions_count = -1};
    struct elect_leaders_response response;
    struct partition_image partition;
    struct log_ends ends;
    struct log_ends copy;

    leave_without_leader(fixture);
    partition = partition_of(fixture, "a", 0);
    log_ends_init(&ends);
    log_ends_note(&ends, image_topic_id(fixture), 0, partition.leader_epoch, &(struct log_end){1, 0, 10, 0});
    log_ends_note(&ends, image_topic_id(fixture), 0, partition.leader_epoch, &(struct log_end){2, 0, 11, 0});
    log_ends_copy(&copy, &ends);
    log_ends_deinit(&ends);
    decide(fixture);
    fixture->decision.log_ends = &copy;
    partition_table_elect(&fixture->decision, &request, &response);
    commit(fixture);
    assert_int_equal(response.replica_election_results_count, 1);
    assert_int_equal(partition_of(fixture, "a", 0).leader, 2);
    log_ends_deinit(&copy);
}

int run_log_end_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_epoch_counts_more_than_the_offset),
        cmocka_unit_test(an_emptied_log_wins_only_over_records_that_it_has_deleted),
        cmocka_unit_test(a_forgotten_node_must_report_again),
        cmocka_unit_test(who_has_not_told_is_waited_for_a_second),
        cmocka_unit_test(what_was_told_of_an_earlier_epoch_does_not_count),
        cmocka_unit_test_setup_teardown(an_unclean_election_waits_for_the_replicas_and_takes_the_longest, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(elections_on_request_take_the_longest_too, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(without_an_answer_the_first_replica_leads_after_a_while, fixture_setup,
                                        fixture_teardown),
    };

    return cmocka_run_group_tests_name("log ends", tests, NULL, NULL);
}
