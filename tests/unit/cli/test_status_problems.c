/* Problems on their way from a server's checks to the output of `millrace status`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/client/voters.h"
#include "cli/cluster/status_problems.h"
#include "common/rpc/problems.h"
#include "common/wire/error.h"

static void assert_text(struct buffer *text, const char *expected)
{
    buffer_append(text, "", 1);
    assert_string_equal((const char *)text->data, expected);
    buffer_clear(text);
}

static void equal_problems_are_merged_and_notices_are_no_reasons(void **state)
{
    static const char *const servers[] = {"node 1", "node 2", "node 3", "node 4"};
    struct describe_cluster_response response;
    struct problem_list list;
    struct json_writer json;
    struct buffer text;

    (void)state;
    problem_list_init(&list);
    buffer_init(&text);
    for (size_t i = 0; i < ARRAY_COUNT(servers); i++) {
        struct arena arena;
        struct problems problems = {.arena = &arena, .response = &response};

        arena_init(&arena, SIZE_MAX / 2);
        describe_cluster_response_init(&response);
        problems_add(&problems, PROBLEM_LEADER_WAITS, "%d things", 2);
        if (i == 1) {
            problems_add(&problems, PROBLEM_RECORDS_LOST, "a\nb");
        }
        problem_list_add(&list, servers[i], &response);
        arena_deinit(&arena);
    }
    buffer_append_format(&text, "earlier");
    problem_list_reasons(&list, &text);
    assert_text(&text, "earlier; node 1, node 2, node 3 and 1 more: 2 things");
    problem_list_notices(&list, &text);
    assert_text(&text, "Notice        node 2: a?b\n");
    json_writer_init(&json, &text);
    json_begin_object(&json);
    problem_list_json(&list, &json);
    json_end_object(&json);
    assert_text(&text, "{\"problems\":[{\"name\":\"leader_waits\",\"severity\":\"unhealthy\",\"message\":\"2 things\","
                       "\"servers\":[\"node 1\",\"node 2\",\"node 3\",\"node 4\"]},"
                       "{\"name\":\"records_lost\",\"severity\":\"notice\","
                       "\"message\":\"a\\nb\",\"servers\":[\"node 2\"]}]}");
    buffer_deinit(&text);
    problem_list_deinit(&list);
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
    struct buffer text;

    (void)state;
    buffer_init(&text);
    quorum_reasons(&response, &text);
    assert_text(&text, "controller 3 does not respond to the active one; "
                       "controller 4 has not caught up with the active one");
    response.error_code = ERROR_NOT_CONTROLLER;
    quorum_reasons(&response, &text);
    assert_text(&text, "no active controller responds (NOT_CONTROLLER)");
    buffer_deinit(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(equal_problems_are_merged_and_notices_are_no_reasons),
        cmocka_unit_test(a_list_full_of_notices_still_takes_an_unhealthy_problem),
        cmocka_unit_test(silent_and_lagging_voters_are_reasons),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
