/* Problems on their way from a server's checks to the verdict. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/metadata/image.h"
#include "common/rpc/cluster_rules.h"
#include "common/rpc/directory_problems.h"
#include "common/rpc/verdict.h"
#include "common/wire/error.h"
#include "wire/describe_cluster.h"
#include "wire/describe_log_dirs.h"
#include "wire/describe_quorum.h"

static struct arena list_arena;
static struct problem_list list;
static struct problems observed;

static int begin_list(void **state)
{
    (void)state;
    arena_init(&list_arena, SIZE_MAX / 2);
    list = (struct problem_list){.arena = &list_arena};
    observed = problem_list_sink(&list);
    return 0;
}

static int end_list(void **state)
{
    (void)state;
    arena_deinit(&list_arena);
    return 0;
}

static const char *reasons(size_t limit)
{
    const struct cluster_verdict verdict = cluster_verdict_of(&list);

    return cluster_verdict_reasons(&verdict, limit, &list_arena).data;
}

static void equal_problems_are_merged_and_notices_are_no_reasons(void **state)
{
    static const char *const servers[] = {"node 1", "node 2", "node 3", "node 4", "node 4"};
    struct describe_cluster_response response;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(servers); i++) {
        struct arena arena;
        struct problems problems = {.arena = &arena, .response = &response};

        arena_init(&arena, SIZE_MAX / 2);
        describe_cluster_response_init(&response);
        if (i > 0) {
            problems_add(&problems, PROBLEM_LEADER_WAITS, "%d things", 2);
        }
        problems_add(&problems, PROBLEM_RECORDS_LOST, "odd");
        problem_list_add_response(&list, &(struct problem_reporter){.name = string_of(servers[i])}, &response);
        arena_deinit(&arena);
        assert_int_equal(cluster_verdict_of(&list).healthy, i == 0);
    }
    problems_add_fenced_node(&observed, 5);
    assert_string_equal(reasons(SIZE_MAX), "node 5 is fenced; node 2, node 3, node 4: 2 things");
    assert_string_equal(reasons(1), "node 5 is fenced; and 1 more");
    assert_int_equal(cluster_verdict_of(&list).notice_count, 1);
    assert_string_equal(cluster_verdict_of(&list).notices->text.data, "node 1, node 2, node 3 and 1 more: odd");
}

static void a_problem_of_a_later_release_keeps_its_severity(void **state)
{
    struct describe_cluster_response_problems problem = {
        .name = STRING("new"), .severity = PROBLEM_NOTICE, .message = STRING("later"), .server_id = -1};

    (void)state;
    problem_list_add(&list, &(struct problem_reporter){.name = STRING("node 1")}, &problem);
    assert_true(cluster_verdict_of(&list).healthy);
    problem.severity = 7;
    problem_list_add(&list, &(struct problem_reporter){.name = STRING("node 1")}, &problem);
    assert_string_equal(reasons(SIZE_MAX), "node 1: later");
}

static void a_full_disk_is_one_problem_whoever_finds_it(void **state)
{
    const struct describe_log_dirs_response_results described = {.log_dir = STRING("/a"), .usable_bytes = 0};
    struct describe_cluster_response response;

    (void)state;
    describe_cluster_response_init(&response);
    problems_add_directory(&(struct problems){.arena = &list_arena, .response = &response},
                           (struct problem_subject){.server_id = 2, .path = STRING("/a")}, DIRECTORY_FULL);
    response.problems->server_id = -1; /* as from release 0.6.0 */
    problem_list_add_response(&list, &(struct problem_reporter){.name = STRING("node 1")}, &response);
    problems_add_described_directory(&observed, 2, &described);
    assert_string_equal(reasons(SIZE_MAX),
                        "the disk of /a on node 2 is full: free 128 MiB or 2 % of it, or grow the disk");
    assert_int_equal(problem_list_directory_state(&list, 2, STRING("/a")), DIRECTORY_FULL);
    assert_int_equal(problem_list_directory_state(&list, 2, STRING_NULL), DIRECTORY_FULL);
    assert_int_equal(problem_list_directory_state(&list, 2, STRING("/b")), DIRECTORY_HEALTHY);
    assert_int_equal(problem_list_directory_state(&list, 1, STRING_NULL), DIRECTORY_HEALTHY);
}

static void replicas_that_are_being_added_need_not_be_in_sync(void **state)
{
    static const struct {
        struct partition_image partition;
        enum partition_health health;
    } cases[] = {
        {{.replica_count = 3, .isr_count = 3}, PARTITION_HEALTH_GOOD},
        {{.replica_count = 4, .adding_count = 1, .isr_count = 3}, PARTITION_HEALTH_GOOD},
        {{.replica_count = 3, .adding_count = 2, .isr_count = 1}, PARTITION_HEALTH_GOOD},
        {{.replica_count = 4, .adding_count = 1, .isr_count = 2}, PARTITION_HEALTH_UNDER_REPLICATED},
        {{.replica_count = 3, .isr_count = 1}, PARTITION_HEALTH_UNDER_MIN_ISR},
        {{.replica_count = 3, .leader = -1}, PARTITION_HEALTH_OFFLINE},
    };
    struct partition_counts counts = {0};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_int_equal(partition_health_of(&cases[i].partition, 2), cases[i].health);
        partition_counts_add(&counts, cases[i].health);
    }
    problems_add_partitions(&observed, &counts);
    assert_string_equal(reasons(SIZE_MAX), "1 partition is offline; 2 partitions are under-replicated; "
                                           "1 partition has too few in-sync replicas to accept writes");
}

static void a_list_full_of_notices_still_takes_an_unhealthy_problem(void **state)
{
    struct describe_cluster_response response;
    struct arena arena;
    struct problems problems = {.arena = &arena, .response = &response};

    (void)state;
    arena_init(&arena, SIZE_MAX / 2);
    describe_cluster_response_init(&response);
    for (int i = 0; i <= PROBLEMS_MAX; i++) {
        problems_add(&problems, PROBLEM_RECORDS_LOST, "%d", i);
    }
    problems_add(&problems, PROBLEM_LEADER_WAITS, "%*s\xc3\xa9 last", PROBLEM_MESSAGE_MAX - 4, "");
    assert_int_equal(response.problems_count, PROBLEMS_MAX);
    assert_true(string_equal(response.problems[0].name, STRING("leader_waits")));
    assert_string_equal(response.problems[0].message.data + PROBLEM_MESSAGE_MAX - 4, "...");
    assert_true(string_equal(response.problems[PROBLEMS_MAX - 1].name, STRING("problems_omitted")));
    arena_deinit(&arena);
}

static void silent_and_lagging_voters_are_reasons(void **state)
{
    struct describe_quorum_response_topics_partitions_current_voters voters[] = {
        {.replica_id = 1, .log_end_offset = 50, .last_fetch_timestamp = 90000, .last_caught_up_timestamp = 90000},
        {.replica_id = 2, .log_end_offset = 49, .last_fetch_timestamp = 89900, .last_caught_up_timestamp = 89900},
        {.replica_id = 3, .log_end_offset = 50, .last_fetch_timestamp = 80000, .last_caught_up_timestamp = 80000},
        {.replica_id = 4, .log_end_offset = 7, .last_fetch_timestamp = 89900, .last_caught_up_timestamp = -1},
    };
    struct describe_quorum_response_topics_partitions quorum = {
        .leader_id = 1, .high_watermark = 50, .current_voters_count = 4, .current_voters = voters};
    struct describe_quorum_response_topics topic = {.partitions_count = 1, .partitions = &quorum};
    struct describe_quorum_response response = {.topics_count = 1, .topics = &topic};

    (void)state;
    problems_add_quorum(&observed, &response);
    assert_string_equal(reasons(SIZE_MAX), "controller 3 does not respond to the active one; "
                                           "controller 4 has not caught up with the active one");
    list.first = NULL;
    response.error_code = ERROR_NOT_CONTROLLER;
    problems_add_quorum(&observed, &response);
    assert_string_equal(reasons(SIZE_MAX), "no active controller responds (NOT_CONTROLLER)");
}

/* Voter 1 leads at time 10000. The others, from id 2 on, were last heard and in sync so many milliseconds ago. */
static enum voter_restart_verdict restart_verdict(int32_t id, const int64_t *ages_ms, int32_t count, bool lacking)
{
    struct describe_quorum_response_topics_partitions_current_voters voters[5];
    const struct describe_quorum_response_topics_partitions quorum = {
        .leader_id = 1, .high_watermark = 7, .current_voters = voters, .current_voters_count = count + 1};

    for (int32_t i = 0; i <= count; i++) {
        const int64_t then_ms = 10000 - (i > 0 ? ages_ms[i - 1] : 0);

        voters[i] = (struct describe_quorum_response_topics_partitions_current_voters){
            .replica_id = i + 1,
            .log_end_offset = lacking && i > 0 ? 6 : 7,
            .last_fetch_timestamp = lacking ? 10000 : then_ms,
            .last_caught_up_timestamp = then_ms};
    }
    return voter_restart_of(&quorum, id).verdict;
}

static void a_voter_may_stop_if_a_majority_remains_in_sync(void **state)
{
    (void)state;
    for (int lacking = 0; lacking < 2; lacking++) {
        assert_int_equal(restart_verdict(1, (int64_t[]){50, 50}, 2, lacking), VOTER_RESTART_SAFE);
        assert_int_equal(restart_verdict(2, (int64_t[]){50, 1500}, 2, lacking), VOTER_RESTART_UNSAFE);
        assert_int_equal(restart_verdict(3, (int64_t[]){50, 1500}, 2, lacking), VOTER_RESTART_SAFE);
        assert_int_equal(restart_verdict(2, (int64_t[]){50, 50, 50, 9000}, 4, lacking), VOTER_RESTART_SAFE);
        assert_int_equal(restart_verdict(2, (int64_t[]){50, 50, 9000, 9000}, 4, lacking), VOTER_RESTART_UNSAFE);
    }
    assert_int_equal(restart_verdict(1, NULL, 0, false), VOTER_RESTART_UNAVOIDABLE);
    assert_int_equal(restart_verdict(2, (int64_t[]){50}, 1, false), VOTER_RESTART_UNAVOIDABLE);
    assert_int_equal(restart_verdict(9, (int64_t[]){50, 50}, 2, false), VOTER_RESTART_UNKNOWN_ID);
    assert_int_equal(voter_restart_of(NULL, 1).verdict, VOTER_RESTART_NO_LEADER);
}

static void only_different_releases_are_a_notice(void **state)
{
    struct releases_seen seen = {0};

    (void)state;
    releases_seen_add(&seen, &list_arena, STRING("0.8.0"), STRING("node 1"));
    releases_seen_add(&seen, &list_arena, STRING("0.8.0"), STRING("node 2"));
    problems_add_releases(&observed, &seen);
    assert_null(list.first);
    releases_seen_add(&seen, &list_arena, STRING("0.7.0"), STRING("node 3"));
    problems_add_releases(&observed, &seen);
    assert_true(problem_list_is_healthy(&list));
    assert_true(string_is(list.first->message,
                          "the servers run different releases (0.8.0 on node 1 and 1 more, 0.7.0 on node 3)"));
}

#define LIST_TEST(test) cmocka_unit_test_setup_teardown(test, begin_list, end_list)

int main(void)
{
    const struct CMUnitTest tests[] = {
        LIST_TEST(equal_problems_are_merged_and_notices_are_no_reasons),
        LIST_TEST(a_problem_of_a_later_release_keeps_its_severity),
        LIST_TEST(a_full_disk_is_one_problem_whoever_finds_it),
        LIST_TEST(replicas_that_are_being_added_need_not_be_in_sync),
        cmocka_unit_test(a_list_full_of_notices_still_takes_an_unhealthy_problem),
        LIST_TEST(silent_and_lagging_voters_are_reasons),
        LIST_TEST(only_different_releases_are_a_notice),
        cmocka_unit_test(a_voter_may_stop_if_a_majority_remains_in_sync),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
