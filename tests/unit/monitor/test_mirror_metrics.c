/* The metrics of mirror links, from the snapshots of a node with two loops. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "storage-node/monitor/mirror_metrics.h"

/* A topic of three partitions. Each loop leads one, which lags by 10 offsets, and another node leads the third. */
struct fixture {
    struct mirror_link links[MIRROR_METRICS_LINKS_MAX + 1];
    struct mirror_topic topic;
    struct mirror_partition stopped;
    struct mirror_report stored;
    struct mirror_partition_status live[2];
    struct mirror_link_status agent;
    int64_t stranded;
    struct arena arena;
    struct exposition page;
};

static int setup(void **state)
{
    static struct fixture fixture;

    fixture = (struct fixture){
        .stored = {.links = fixture.links, .links_count = 1, .topics = &fixture.topic, .topics_count = 1},
        .stranded = -1};
    arena_init(&fixture.arena, SIZE_MAX / 2);
    exposition_init(&fixture.page, false);
    mirror_topic_init(&fixture.topic);
    mirror_partition_init(&fixture.stopped);
    mirror_link_status_init(&fixture.agent);
    fixture.links[0].name = fixture.topic.link = fixture.agent.name = STRING("old");
    fixture.topic.state = MIRROR_COPYING;
    fixture.topic.partition_count = 3;
    fixture.topic.partitions = &fixture.stopped;
    fixture.topic.partitions_count = 1;
    for (int32_t i = 0; i < 2; i++) {
        mirror_partition_status_init(&fixture.live[i]);
        fixture.live[i].index = i;
        fixture.live[i].source_age_ms = 0;
        fixture.live[i].end_offset = 100;
        fixture.live[i].source_end = 110;
        fixture.live[i].lag_ms = 6500 + 1000 * i;
    }
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    exposition_deinit(&fixture->page);
    arena_deinit(&fixture->arena);
    return 0;
}

static bool page_has(struct fixture *fixture, const char *text)
{
    const struct mirror_link_counters counters = {.link = STRING("old"), .counters = {.bytes = 700}};
    struct mirror_snapshot loops[2] = {{.agents = {.link_status = &fixture->agent, .link_status_count = 1},
                                        .stranded_records = &fixture->stranded}};
    const struct mirror_snapshot *const pointers[] = {&loops[0], &loops[1]};

    for (size_t i = 0; i < 2; i++) {
        buffer_append(&loops[i].partitions, &fixture->live[i], sizeof(fixture->live[i]));
        buffer_append(&loops[i].counters, &counters, sizeof(counters));
    }
    buffer_clear(&fixture->page.text);
    mirror_metrics_write(&fixture->stored, pointers, 2, &fixture->arena, &fixture->page);
    buffer_append(&fixture->page.text, "", 1);
    mirror_snapshot_deinit(&loops[0]);
    mirror_snapshot_deinit(&loops[1]);
    return strstr((const char *)fixture->page.text.data, text) != NULL;
}

static void a_node_reports_the_partitions_that_it_leads(void **state)
{
    struct fixture *fixture = *state;

    assert_true(page_has(fixture, "millrace_mirror_bytes_total{link=\"old\"} 1400\n"));
    assert_true(page_has(fixture, "millrace_mirror_lag_records{link=\"old\"} 20\n"));
    assert_true(page_has(fixture, "millrace_mirror_lag_seconds{link=\"old\"} 7.5"));
    assert_true(page_has(fixture, "state=\"catching_up\"} 2\n"));
    assert_true(page_has(fixture, "state=\"unknown\"} 0\n"));
    fixture->stopped.stop = MIRROR_STOP_DELETED;
    assert_true(page_has(fixture, "state=\"deleted\"} 1\n") && page_has(fixture, "state=\"stopped\"} 0\n"));
    fixture->stopped.stop = MIRROR_STOP_DIVERGED;
    fixture->stopped.lost_records = 4;
    fixture->live[1].waiting = STRING("connection refused");
    assert_true(page_has(fixture, "state=\"stopped\"} 1\n"));
    assert_true(page_has(fixture, "state=\"stalled\"} 1\n"));
    assert_true(page_has(fixture, "millrace_mirror_lost_records{link=\"old\"} 4\n"));
}

static void unknown_values_have_no_series(void **state)
{
    struct fixture *fixture = *state;

    fixture->live[1].source_age_ms = MIRROR_SOURCE_FRESH_MS + 1;
    assert_false(page_has(fixture, "millrace_mirror_lag_records{"));
    assert_true(page_has(fixture, "millrace_mirror_lag_seconds{link=\"old\"} 30.001"));
    assert_false(page_has(fixture, "millrace_mirror_stranded_records{"));
    assert_false(page_has(fixture, "millrace_mirror_group_offsets_age_seconds{"));
    assert_true(page_has(fixture, "state=\"unknown\"} 1\n"));
    fixture->live[0].index = fixture->live[1].index = 3; /* the node leads no partition of the link */
    assert_false(page_has(fixture, "millrace_mirror_lag_records{"));
    assert_false(page_has(fixture, "millrace_mirror_lag_seconds{"));
    fixture->stored.links_count = 0;
    assert_false(page_has(fixture, "millrace_mirror"));
}

static void a_finished_link_has_no_errors(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_finding missing = {.name = STRING("link_file"), .error = true};

    fixture->agent.agent = true;
    fixture->agent.groups_age_ms = 3000;
    assert_true(page_has(fixture, "millrace_mirror_group_offsets_age_seconds{link=\"old\"} 3"));
    assert_true(page_has(fixture, "millrace_mirror_link_file_valid{link=\"old\"} 1\n"));
    fixture->agent.findings = &missing;
    fixture->agent.findings_count = 1;
    assert_true(page_has(fixture, "millrace_mirror_link_file_valid{link=\"old\"} 0\n"));
    assert_true(page_has(fixture, "millrace_mirror_link_errors{link=\"old\"} 1\n"));
    fixture->topic.state = MIRROR_PROMOTED;
    fixture->links[0].sealed = true;
    fixture->stranded = 7;
    assert_true(page_has(fixture, "millrace_mirror_link_errors{link=\"old\"} 0\n"));
    assert_true(page_has(fixture, "millrace_mirror_stranded_records{link=\"old\"} 7\n"));
    assert_false(page_has(fixture, "millrace_mirror_group_offsets_age_seconds{"));
}

static void the_number_of_series_is_bounded(void **state)
{
    struct fixture *fixture = *state;

    fixture->stored.links_count = MIRROR_METRICS_LINKS_MAX + 1;
    for (int i = 1; i < MIRROR_METRICS_LINKS_MAX; i++) {
        fixture->links[i].name = arena_format(&fixture->arena, "other-%03d", i);
    }
    fixture->links[MIRROR_METRICS_LINKS_MAX].name = STRING("surplus");
    assert_true(page_has(fixture, "other-001"));
    assert_false(page_has(fixture, "surplus"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_node_reports_the_partitions_that_it_leads, setup, teardown),
        cmocka_unit_test_setup_teardown(unknown_values_have_no_series, setup, teardown),
        cmocka_unit_test_setup_teardown(a_finished_link_has_no_errors, setup, teardown),
        cmocka_unit_test_setup_teardown(the_number_of_series_is_bounded, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
