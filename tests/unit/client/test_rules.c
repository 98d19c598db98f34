/* The rules for consumer lag and for offset resets. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/client/reset.h"
#include "common/client/subscriptions.h"
#include "wire/api_keys.h"
#include "wire/streams_group_describe.h"

#define NOW_MS 1000

static void lag_follows_from_the_facts(void **state)
{
    static const struct {
        struct lag_facts facts;
        struct lag lag;
    } cases[] = {
        {{15, 10, 20, 400, false, false, 0}, {LAG_COMMITTED, 5, 600}},
        {{15, 10, 20, 2000, false, false, 0}, {LAG_COMMITTED, 5, 0}},
        {{15, 10, 20, KAFKA_UNKNOWN, false, false, 0}, {LAG_COMMITTED, 5, -1}},
        {{19, 10, 20, KAFKA_NO_RECORD, false, false, 0}, {LAG_COMMITTED, 1, 0}},
        {{20, 10, 20, KAFKA_UNKNOWN, false, false, 0}, {LAG_COMMITTED, 0, 0}},
        {{3, 10, 20, 400, false, false, 0}, {LAG_BELOW_START, 10, 600}},
        {{21, 10, 20, 400, false, false, 0}, {LAG_ABOVE_END, -1, -1}},
        {{-1, 10, 20, 400, true, false, 0}, {LAG_UNCOMMITTED, 10, 600}},
        {{-1, 10, 20, 400, false, false, 0}, {LAG_NO_POSITION, -1, -1}},
        {{15, -1, -1, 400, true, false, 0}, {LAG_UNMEASURED, -1, -1}},
        {{15, 10, 20, 400, false, true, 2}, {LAG_COMMITTED, 2, 600}},
        {{15, 10, 20, 400, false, true, -1}, {LAG_UNMEASURED, -1, -1}},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const struct lag lag = lag_of(&cases[i].facts, NOW_MS);

        assert_int_equal(lag.basis, cases[i].lag.basis);
        assert_int_equal(lag.records, cases[i].lag.records);
        assert_int_equal(lag.ms, cases[i].lag.ms);
    }
}

static void a_total_with_an_unknown_part_is_unknown(void **state)
{
    struct lag_total total = {0};

    (void)state;
    lag_total_add(&total, (struct lag){LAG_COMMITTED, 5, 30});
    lag_total_add(&total, (struct lag){LAG_UNCOMMITTED, 7, 20});
    lag_total_add(&total, (struct lag){LAG_NO_POSITION, -1, -1});
    assert_int_equal(total.records, 12);
    assert_int_equal(total.records_max, 7);
    assert_int_equal(total.ms_max, 30);
    assert_int_equal(total.uncommitted, 1);
    lag_total_add(&total, (struct lag){LAG_UNMEASURED, -1, -1});
    lag_total_add(&total, (struct lag){LAG_COMMITTED, 1, 1});
    assert_int_equal(total.records, KAFKA_UNKNOWN);
    assert_int_equal(total.ms_max, KAFKA_UNKNOWN);
    assert_int_equal(total.records_known, 13);
}

static void a_reset_says_what_it_clamps_skips_and_repeats(void **state)
{
    static const struct {
        struct reset_target target;
        int64_t committed;
        int64_t at_time;
        struct reset_plan plan;
    } cases[] = {
        {{RESET_TO_EARLIEST, 0}, 15, -1, {10, 10, RESET_EXACT, 0, 5, 10}},
        {{RESET_TO_LATEST, 0}, 3, -1, {20, 20, RESET_EXACT, 10, 0, 0}},
        {{RESET_TO_LATEST, 0}, -1, -1, {20, 20, RESET_EXACT, -1, 0, 0}},
        {{RESET_TO_EARLIEST, 0}, -1, -1, {10, 10, RESET_EXACT, 0, 0, 10}},
        {{RESET_TO_LATEST, 0}, 25, -1, {20, 20, RESET_EXACT, -1, -1, 0}},
        {{RESET_TO_OFFSET, 99}, 15, -1, {20, 99, RESET_ABOVE_END, 5, 0, 0}},
        {{RESET_BEFORE_END, 30}, 15, -1, {10, -10, RESET_BELOW_START, 0, 5, 10}},
        {{RESET_BY_SHIFT, 2}, 3, -1, {12, 12, RESET_EXACT, 2, 0, 8}},
        {{RESET_BY_SHIFT, INT64_MAX}, 15, -1, {20, INT64_MAX, RESET_ABOVE_END, 5, 0, 0}},
        {{RESET_TO_TIME, 5}, 15, 12, {12, 12, RESET_EXACT, 0, 3, 8}},
        {{RESET_TO_TIME, 5}, 15, KAFKA_NO_RECORD, {20, 20, RESET_AFTER_LAST_TIME, 5, 0, 0}},
        {{RESET_TO_TIME, 5}, 15, KAFKA_UNKNOWN, {-1, -1, RESET_EXACT, -1, -1, -1}},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const struct lag_position position = {.facts = {.committed = cases[i].committed, .start = 10, .end = 20},
                                              .at_time = cases[i].at_time};
        const struct reset_plan plan = reset_plan_of(cases[i].target, &position);

        assert_int_equal(plan.offset, cases[i].plan.offset);
        assert_int_equal(plan.wanted, cases[i].plan.wanted);
        assert_int_equal(plan.clamp, cases[i].plan.clamp);
        assert_int_equal(plan.skipped, cases[i].plan.skipped);
        assert_int_equal(plan.repeated, cases[i].plan.repeated);
        assert_int_equal(plan.new_lag, cases[i].plan.new_lag);
    }
}

static void a_streams_group_also_reads_its_repartition_topics(void **state)
{
    struct string source = STRING("lines");
    struct streams_group_describe_response_groups_topology_subtopologies_state_changelog_topics repartition = {
        .name = STRING("words")};
    struct streams_group_describe_response_groups_topology_subtopologies parts[] = {
        {.source_topics = &source, .source_topics_count = 1},
        {.repartition_source_topics = &repartition, .repartition_source_topics_count = 1}};
    struct streams_group_describe_response_groups_topology topology = {.subtopologies = parts,
                                                                       .subtopologies_count = 2};
    struct streams_group_describe_response_groups group = {
        .group_id = STRING("counter"), .topology = &topology, .members_count = 1};
    const struct streams_group_describe_response response = {.groups = &group, .groups_count = 1};
    struct buffer topics;

    (void)state;
    buffer_init(&topics);
    assert_int_equal(subscriptions_list(API_STREAMS_GROUP_DESCRIBE, &response, group.group_id, 0, NULL, 0, &topics), 0);
    assert_int_equal(topics.size, 2 * sizeof(struct string));
    assert_true(string_is(((const struct string *)(const void *)topics.data)[1], "words"));
    buffer_deinit(&topics);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lag_follows_from_the_facts),
        cmocka_unit_test(a_total_with_an_unknown_part_is_unknown),
        cmocka_unit_test(a_reset_says_what_it_clamps_skips_and_repeats),
        cmocka_unit_test(a_streams_group_also_reads_its_repartition_topics),
    };

    return cmocka_run_group_tests_name("client rules", tests, NULL, NULL);
}
