/* What the command says of mirrors, from the reports of one node. */
#include "cli/text/mirror_text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define PARTITIONS 60

struct fixture {
    struct arena arena;
    struct mirror_link link;
    struct mirror_topic topic;
    struct mirror_partition stored[PARTITIONS];
    struct mirror_link_status agent;
    struct mirror_partition_status live[PARTITIONS];
    struct mirror_report report;
    struct mirror_view view;
    struct mirror_remarks remarks;
    struct buffer summary;
};

/* One link with a topic of five partitions that are caught up at offset 100. */
static int setup(void **state)
{
    static struct fixture fixture;

    fixture = (struct fixture){.report = {.links = &fixture.link,
                                          .links_count = 1,
                                          .topics = &fixture.topic,
                                          .topics_count = 1,
                                          .link_status = &fixture.agent,
                                          .link_status_count = 1,
                                          .partition_status = fixture.live,
                                          .partition_status_count = PARTITIONS}};
    arena_init(&fixture.arena, SIZE_MAX / 2);
    buffer_init(&fixture.summary);
    mirror_link_init(&fixture.link);
    mirror_topic_init(&fixture.topic);
    mirror_link_status_init(&fixture.agent);
    fixture.link.name = fixture.topic.link = fixture.agent.name = STRING("old");
    fixture.agent.agent = true;
    fixture.agent.topics_age_ms = 0;
    fixture.topic.name = STRING("orders");
    fixture.topic.state = MIRROR_COPYING;
    fixture.topic.partition_count = 5;
    fixture.topic.partitions = fixture.stored;
    fixture.topic.partitions_count = PARTITIONS;
    for (int32_t i = 0; i < PARTITIONS; i++) {
        struct mirror_partition_status *live = &fixture.live[i];

        mirror_partition_init(&fixture.stored[i]);
        mirror_partition_status_init(live);
        fixture.stored[i].index = live->index = i;
        live->start_offset = live->source_age_ms = live->lag_ms = live->records_per_second = 0;
        live->end_offset = live->source_end = 100;
    }
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    buffer_deinit(&fixture->summary);
    arena_deinit(&fixture->arena);
    return 0;
}

/* Returns the link's summary. */
static const char *describe(struct fixture *fixture)
{
    const struct mirror_node_report node = {.node = 1, .report = &fixture->report};

    assert_true(mirror_view_build(&fixture->report, &node, 1, &fixture->arena, &fixture->view));
    mirror_remarks_collect(&fixture->view, &fixture->arena, &fixture->remarks);
    assert_int_equal(fixture->remarks.any_problem, mirror_verdict_is_problem(fixture->view.links[0].figures.verdict));
    buffer_clear(&fixture->summary);
    mirror_append_summary(&fixture->summary, &fixture->view.links[0]);
    buffer_append(&fixture->summary, "", 1);
    return (const char *)fixture->summary.data;
}

static void assert_remark(const struct fixture *fixture, const char *message)
{
    assert_int_equal(fixture->remarks.count, 1);
    assert_string_equal(fixture->remarks.items[0].message.data, message);
}

static void a_first_copy_shows_its_progress(void **state)
{
    struct fixture *fixture = *state;

    assert_string_equal(describe(fixture), "old: caught up, 5 partitions, lag 0 records");
    fixture->live[2].source_end = 1600;
    fixture->live[2].lag_ms = 90000;
    fixture->live[2].records_per_second = 10;
    assert_string_equal(describe(fixture),
                        "old: catching up, 5 partitions, lag 1500 records and 90 s, 25% mirrored, about 2 min left");
    assert_int_equal(fixture->remarks.count, 0);
}

static void a_silent_leader_makes_the_lag_unknown(void **state)
{
    struct fixture *fixture = *state;

    fixture->report.partition_status_count = 4;
    assert_string_equal(describe(fixture), "old: unknown, 5 partitions, lag unknown");
    assert_remark(fixture, "orders-4: no leader has reported, so the figures are unknown");
}

static void partitions_with_one_cause_share_a_remark(void **state)
{
    struct fixture *fixture = *state;

    for (int32_t i = 0; i < PARTITIONS; i++) {
        fixture->live[i].waiting = STRING("connection refused");
        fixture->live[i].source_age_ms = 90000;
    }
    assert_string_equal(describe(fixture), "old: stalled, 5 partitions, lag unknown, 90 s behind");
    assert_remark(fixture, "orders-0, orders-1, orders-2 and 2 more: not mirroring: connection refused");
}

static void a_stop_names_its_offset_and_remedy(void **state)
{
    struct fixture *fixture = *state;

    fixture->stored[1].stop = MIRROR_STOP_DELETED;
    fixture->stored[1].stop_offset = 100;
    (void)describe(fixture);
    assert_remark(fixture, "orders-1 at offset 100: stopped, because the source no longer has the partition");
    assert_string_equal(fixture->remarks.items[0].remedy, mirror_stop_remedy(MIRROR_STOP_DELETED));
}

static void a_forgotten_writer_is_a_problem(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_link_status_watched watched = {.index = 3, .source_end = 107};

    fixture->topic.state = MIRROR_PROMOTED;
    fixture->link.sealed = true;
    fixture->live[3].own_offset = 100;
    assert_string_equal(describe(fixture), "old: promoted, 5 partitions");
    fixture->agent.watched = &watched;
    fixture->agent.watched_count = 1;
    (void)describe(fixture);
    assert_remark(fixture, "orders-3 (7 from offset 100): the source has records that the promoted topic lacks");
}

static void remarks_beyond_the_limit_are_counted(void **state)
{
    struct fixture *fixture = *state;

    fixture->topic.partition_count = PARTITIONS;
    for (int32_t i = 0; i < PARTITIONS; i++) {
        fixture->live[i].waiting = arena_format(&fixture->arena, "cause %d", i);
    }
    (void)describe(fixture);
    assert_int_equal(fixture->remarks.count, MIRROR_REMARKS_MAX);
    assert_int_equal(fixture->remarks.omitted, PARTITIONS - MIRROR_REMARKS_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_first_copy_shows_its_progress, setup, teardown),
        cmocka_unit_test_setup_teardown(a_silent_leader_makes_the_lag_unknown, setup, teardown),
        cmocka_unit_test_setup_teardown(partitions_with_one_cause_share_a_remark, setup, teardown),
        cmocka_unit_test_setup_teardown(a_stop_names_its_offset_and_remedy, setup, teardown),
        cmocka_unit_test_setup_teardown(a_forgotten_writer_is_a_problem, setup, teardown),
        cmocka_unit_test_setup_teardown(remarks_beyond_the_limit_are_counted, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
