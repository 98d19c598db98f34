/* The pure rules of mirroring that tools and nodes share: patterns and the merged status. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/client/mirror_calls.h"
#include "common/mirror/cutover.h"
#include "common/wire/error.h"

#define TOPIC_ID ((struct uuid){{7}})

/* One link with one topic of two partitions. Node i leads partition i, and node 0 is the agent. */
struct scene {
    struct mirror_link link;
    struct mirror_topic topic;
    struct mirror_partition_status partitions[2];
    struct mirror_link_status agent;
    struct mirror_report reports[2];
    struct mirror_node_report nodes[2];
    struct arena arena;
    struct mirror_view view;
};

static void scene_init(struct scene *scene)
{
    *scene = (struct scene){0};
    arena_init(&scene->arena, SIZE_MAX / 2);
    mirror_link_init(&scene->link);
    mirror_topic_init(&scene->topic);
    mirror_link_status_init(&scene->agent);
    scene->link.name = scene->topic.link = scene->agent.name = STRING("old");
    scene->agent.agent = true;
    scene->agent.topics_age_ms = 0;
    scene->topic.id = TOPIC_ID;
    scene->topic.state = MIRROR_COPYING;
    scene->topic.generation = 3;
    scene->topic.partition_count = 2;
    for (int32_t i = 0; i < 2; i++) {
        struct mirror_partition_status *status = &scene->partitions[i];

        mirror_partition_status_init(status);
        status->topic_id = TOPIC_ID;
        status->index = i;
        status->leader_epoch = 1000;
        status->start_offset = status->source_age_ms = status->lag_ms = 0;
        status->end_offset = status->source_end = 100;
        status->records_per_second = 10;
        scene->reports[i] = (struct mirror_report){.partition_status = status, .partition_status_count = 1};
        scene->nodes[i] = (struct mirror_node_report){.node = i, .report = &scene->reports[i]};
    }
    scene->reports[0].link_status = &scene->agent;
    scene->reports[0].link_status_count = 1;
}

static struct mirror_figures link_figures(struct scene *scene)
{
    const struct mirror_report stored = {
        .links = &scene->link, .links_count = 1, .topics = &scene->topic, .topics_count = 1};

    assert_true(mirror_view_build(&stored, scene->nodes, 2, &scene->arena, &scene->view));
    return scene->view.links[0].figures;
}

static void patterns_match_whole_names(void **state)
{
    static const struct {
        const char *pattern;
        const char *name;
        bool matches;
    } cases[] = {{"*", "", true},         {"a*", "a", true},       {"a*", "ba", false},    {"a", "ab", false},
                 {"*ab", "aab", true},    {"a*b*c", "abbcbc", true}, {"a*b", "abc", false}, {"a?c", "abc", true},
                 {"a?", "a", false},      {"a.c", "abc", false},   {"*x", "*yx", true},    {"", "a", false}};
    const struct mirror_pattern patterns[] = {{.text = STRING("*")}, {.text = STRING("ab*")}, {.text = STRING("ab")}};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_int_equal(mirror_pattern_matches(string_of(cases[i].pattern), string_of(cases[i].name)),
                         cases[i].matches);
    }
    assert_ptr_equal(mirror_patterns_find(patterns, 3, STRING("ab")), &patterns[2]);
    assert_ptr_equal(mirror_patterns_find(patterns, 3, STRING("abc")), &patterns[1]);
}

static void lag_gives_progress_and_time_left(void **state)
{
    struct scene scene;
    struct mirror_figures figures;

    (void)state;
    scene_init(&scene);
    assert_int_equal(link_figures(&scene).verdict, MIRROR_VERDICT_CAUGHT_UP);
    scene.partitions[1].source_end = 700;
    scene.partitions[1].lag_ms = 1000;
    figures = link_figures(&scene);
    assert_int_equal(figures.verdict, MIRROR_VERDICT_CATCHING_UP);
    assert_int_equal(figures.lag_records, 600);
    assert_int_equal(figures.lag_ms, 1000);
    assert_int_equal(mirror_progress_percent(&figures), 25);
    assert_int_equal(mirror_seconds_left(&figures), 30);
    scene.partitions[1].waiting = STRING("the source cannot be reached");
    assert_int_equal(link_figures(&scene).verdict, MIRROR_VERDICT_STALLED);
    arena_deinit(&scene.arena);
}

static void what_nobody_has_seen_is_unknown(void **state)
{
    struct scene scene;
    struct mirror_figures figures;

    (void)state;
    scene_init(&scene);
    scene.partitions[1].source_age_ms = MIRROR_SOURCE_FRESH_MS + 1;
    figures = link_figures(&scene);
    assert_int_equal(figures.lag_records, -1);
    assert_int_equal(figures.last_lag_records, 0);
    scene.nodes[1].report = NULL;
    figures = link_figures(&scene);
    assert_int_equal(figures.verdict, MIRROR_VERDICT_UNKNOWN);
    assert_int_equal(figures.unreported, 1);
    assert_int_equal(figures.last_lag_records, -1);
    assert_int_equal(figures.lag_ms, -1);
    assert_int_equal(mirror_progress_percent(&figures), -1);
    assert_int_equal(mirror_seconds_left(&figures), -1);
    assert_int_equal(mirror_change_result_of(&(struct incremental_alter_configs_response){0}, 0).error_code,
                     ERROR_UNSUPPORTED_VERSION);
    arena_deinit(&scene.arena);
}

static void a_mirror_without_contact_has_no_lag_of_zero(void **state UNUSED)
{
    struct scene scene;
    struct mirror_figures figures;

    scene_init(&scene);
    scene.partitions[1].waiting = STRING("connection refused");
    scene.partitions[1].source_age_ms = 4000;
    figures = link_figures(&scene);
    assert_int_equal(figures.lag_records, -1);
    assert_int_equal(figures.lag_ms, 4000);
    assert_int_equal(mirror_progress_percent(&figures), -1);
    assert_int_equal(mirror_seconds_left(&figures), -1);

    /* A source that drops packets causes no error until the fetch times out. */
    scene.partitions[1].waiting = STRING("");
    scene.partitions[1].source_age_ms = 12000;
    figures = link_figures(&scene);
    assert_int_equal(figures.verdict, MIRROR_VERDICT_CATCHING_UP);
    assert_int_equal(figures.lag_records, -1);
    assert_int_equal(figures.lag_ms, 12000);
    scene.partitions[1].throttled = true;
    assert_int_equal(link_figures(&scene).lag_records, 0);
    scene.partitions[1].source_age_ms = 90000;
    figures = link_figures(&scene);
    assert_int_equal(figures.verdict, MIRROR_VERDICT_UNKNOWN);
    assert_int_equal(figures.lag_ms, 90000);
    arena_deinit(&scene.arena);
}

static void a_link_without_a_live_topic_is_not_caught_up(void **state UNUSED)
{
    struct mirror_partition stored[2];
    struct scene scene;

    scene_init(&scene);
    for (int32_t i = 0; i < 2; i++) {
        mirror_partition_init(&stored[i]);
        stored[i].index = i;
        stored[i].stop = MIRROR_STOP_DELETED;
        scene.partitions[i].source_end = 107;
    }
    scene.topic.partitions_count = 1;
    for (int32_t deleted = 0; deleted < 2; deleted++) {
        scene.topic.partitions = &stored[deleted];
        assert_int_equal(link_figures(&scene).lag_records, 7);
    }
    scene.topic.partitions = stored;
    scene.topic.partitions_count = 2;
    assert_int_equal(link_figures(&scene).verdict, MIRROR_VERDICT_DELETED);
    assert_int_equal(link_figures(&scene).lag_records, -1);
    assert_int_equal(scene.view.topics[0].figures.lag_ms, -1);
    scene.topic.link = STRING("other");
    assert_int_equal(link_figures(&scene).lag_records, -1);
    assert_int_equal(link_figures(&scene).verdict, MIRROR_VERDICT_EMPTY);
    arena_deinit(&scene.arena);
}

static void a_promotion_waits_for_the_newest_leaders(void **state)
{
    struct scene scene;

    (void)state;
    scene_init(&scene);
    scene.topic.state = MIRROR_PROMOTING;
    scene.partitions[0].drained_generation = 3;
    scene.partitions[1].drained_generation = 2;
    assert_int_equal(link_figures(&scene).undrained, 1);
    scene.partitions[1].index = 0;
    scene.partitions[1].leader_epoch++;
    assert_int_equal(link_figures(&scene).undrained, 2);
    arena_deinit(&scene.arena);
}

static void a_forgotten_writer_is_reported(void **state)
{
    struct mirror_link_status_watched watched = {.topic_id = TOPIC_ID, .index = 1, .source_end = 100};
    struct mirror_partition stored;
    struct scene scene;

    (void)state;
    scene_init(&scene);
    scene.link.sealed = true;
    scene.topic.state = MIRROR_PROMOTED;
    scene.partitions[1].own_offset = 100;
    scene.agent.watched = &watched;
    scene.agent.watched_count = 1;
    assert_int_equal(link_figures(&scene).verdict, MIRROR_VERDICT_PROMOTED);
    watched.source_end = 103;
    assert_int_equal(link_figures(&scene).verdict, MIRROR_VERDICT_STRANDED);
    assert_int_equal(link_figures(&scene).stranded_records, 3);

    /* All copied records are deleted. Later an unclean election brings a log with fewer. */
    mirror_partition_init(&stored);
    stored.index = 1;
    stored.own_offset = 100;
    scene.topic.partitions = &stored;
    scene.topic.partitions_count = 1;
    scene.partitions[1].start_offset = scene.partitions[1].own_offset = 200;
    assert_int_equal(link_figures(&scene).stranded_records, 3);
    scene.partitions[1].start_offset = 0;
    scene.partitions[1].own_offset = 90;
    assert_int_equal(link_figures(&scene).stranded_records, 13);
    arena_deinit(&scene.arena);
}

static void accept_all(struct scene *scene)
{
    const struct mirror_differences *list = &scene->view.links[0].differences;
    const struct mirror_change change = mirror_accept_change(scene->link.name, list->items, list->count, &scene->arena);

    scene->link.accepted = change.accepted;
    scene->link.accepted_count = change.accepted_count;
}

static void an_acceptance_covers_no_larger_or_other_loss(void **state)
{
    const struct mirror_finding loss = {
        .name = STRING("kind"), .error = true, .subject = STRING("a"), .topic = STRING("a"), .loss = 5, .identity = 1};
    struct mirror_finding findings[] = {loss, loss};
    struct scene scene;

    (void)state;
    scene_init(&scene);
    scene.agent.findings = findings;
    scene.agent.findings_count = 2;
    assert_int_equal(link_figures(&scene).verdict, MIRROR_VERDICT_DIFFERS);
    assert_int_equal(scene.view.links[0].differences.count, 1);
    accept_all(&scene);
    findings[1].loss = 4;
    assert_int_equal(link_figures(&scene).verdict, MIRROR_VERDICT_CAUGHT_UP);
    assert_true(scene.view.links[0].differences.items[0].accepted);
    findings[1].identity = 2;
    assert_int_equal(link_figures(&scene).verdict, MIRROR_VERDICT_DIFFERS);
    findings[1] = loss;
    findings[1].loss = 6;
    assert_int_equal(link_figures(&scene).verdict, MIRROR_VERDICT_DIFFERS);
    assert_false(mirror_differences_pass(&scene.view.links[0].differences));
    mirror_differences_narrow(&scene.view.links[0].differences, &(struct mirror_pattern){.text = STRING("b*")}, 1);
    assert_true(mirror_differences_pass(&scene.view.links[0].differences));
    arena_deinit(&scene.arena);
}

static void stranded_records_outlast_the_agent_and_the_source(void **state)
{
    struct mirror_link_status_watched end = {.topic_id = TOPIC_ID, .source_end = 104};
    const struct mirror_task_result check = {
        .watched = &end, .watched_count = 1, .compared = MIRROR_COMPARISON_CURRENT};
    struct mirror_partition stored = {.own_offset = 100, .stranded_end = 103};
    struct scene scene;

    (void)state;
    scene_init(&scene);
    scene.link.sealed = true;
    scene.topic.state = MIRROR_PROMOTED;
    scene.topic.partitions = &stored;
    scene.topic.partitions_count = 1;
    scene.nodes[0].report = NULL;
    assert_int_equal(link_figures(&scene).verdict, MIRROR_VERDICT_STRANDED);
    accept_all(&scene);
    assert_int_equal(link_figures(&scene).verdict, MIRROR_VERDICT_PROMOTED);
    assert_int_equal(link_figures(&scene).stranded_records, 3);
    assert_int_equal(mirror_differences_of(&scene.view, scene.view.links, &check, &scene.arena).unaccepted, 1);
    scene.topic.own_epoch = 300000;
    assert_int_equal(link_figures(&scene).verdict, MIRROR_VERDICT_STRANDED);
    arena_deinit(&scene.arena);
}

static void a_list_says_how_far_it_can_be_trusted(void **state)
{
    struct scene scene;

    (void)state;
    scene_init(&scene);
    (void)link_figures(&scene);
    assert_null(mirror_differences_doubt(&scene.view.links[0].differences));
    scene.agent.stale = true;
    (void)link_figures(&scene);
    assert_non_null(mirror_differences_doubt(&scene.view.links[0].differences));
    assert_false(mirror_differences_pass(&scene.view.links[0].differences));
    scene.agent.topics_age_ms = -1;
    assert_int_equal(link_figures(&scene).verdict, MIRROR_VERDICT_UNKNOWN);
    arena_deinit(&scene.arena);
}

static void a_check_that_skipped_a_new_mirror_is_stale(void **state)
{
    struct mirror_finding loss = {.name = STRING(MIRROR_TOPIC_LEFT_BEHIND), .topic = STRING("orders"), .loss = 1};
    struct mirror_task_result_topics row = {.name = STRING("orders")};
    struct mirror_task_result check = {
        .findings = &loss, .findings_count = 1, .topics = &row, .compared = MIRROR_COMPARISON_CURRENT};
    struct mirror_differences list;
    struct scene scene;

    (void)state;
    scene_init(&scene);
    scene.topic.name = row.name;
    (void)link_figures(&scene);
    list = mirror_differences_of(&scene.view, scene.view.links, &check, &scene.arena);
    assert_int_equal(list.count, 0);
    assert_false(mirror_differences_pass(&list));
    check.topics_count = 1;
    list = mirror_differences_of(&scene.view, scene.view.links, &check, &scene.arena);
    assert_true(mirror_differences_pass(&list));
    row.refusal = STRING("its name exists here");
    list = mirror_differences_of(&scene.view, scene.view.links, &check, &scene.arena);
    assert_false(mirror_differences_pass(&list));
    arena_deinit(&scene.arena);
}

static void a_cutover_covers_the_whole_link(void **state)
{
    struct mirror_pattern pattern = {.text = STRING("order*")};
    struct scene scene;

    (void)state;
    scene_init(&scene);
    scene.topic.name = STRING("orders");
    scene.link.topics = &pattern;
    scene.link.topics_count = 1;
    (void)link_figures(&scene);
    assert_true(mirror_needs_seal(&scene.view, true));
    assert_false(mirror_needs_seal(&scene.view, false));
    assert_int_equal(mirror_state_changes(&scene.view, MIRROR_PROMOTE, &scene.arena).count, 1);
    assert_int_equal(mirror_promotion_of(&scene.view), MIRROR_PROMOTION_FAILED);
    scene.topic.state = MIRROR_PROMOTING;
    assert_int_equal(mirror_promotion_of(&scene.view), MIRROR_PROMOTION_RUNNING);
    scene.topic.state = MIRROR_PROMOTED;
    assert_int_equal(mirror_promotion_of(&scene.view), MIRROR_PROMOTION_DONE);
    assert_int_equal(mirror_state_changes(&scene.view, MIRROR_PROMOTE, &scene.arena).count, 0);
    arena_deinit(&scene.arena);
}

static void a_failover_counts_what_it_cannot_know(void **state)
{
    struct scene scene;

    (void)state;
    scene_init(&scene);
    scene.partitions[0].source_end = 107;
    scene.partitions[0].source_age_ms = MIRROR_SOURCE_FRESH_MS + 1;
    scene.nodes[1].report = NULL;
    (void)link_figures(&scene);
    const struct mirror_risks risks = mirror_failover_risks(&scene.view);

    assert_int_equal(risks.missing_records, 7);
    assert_int_equal(risks.unknown_partitions, 1);
    assert_false(risks.source_alive);
    arena_deinit(&scene.arena);
}

static void a_reversed_link_selects_what_the_forward_link_has(void **state UNUSED)
{
    struct mirror_pattern patterns[] = {{STRING("orders-*"), 5}, {STRING("*"), -1}};
    struct mirror_pattern excluded[] = {{STRING("orders-old"), MIRROR_PATTERN_DELETED}, {STRING("orders-tmp"), -1}};
    struct mirror_link forward = {
        .topics = patterns, .topics_count = 1, .excluded_topics = excluded, .excluded_topics_count = 2, .acls = true};
    const struct mirror_link own = {.topics = &patterns[1], .topics_count = 1};
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    struct mirror_change add = mirror_way_back_change(STRING("back"), NULL, &forward, &arena);

    assert_true(add.topics_count == 1 && string_is(add.topics->text, "orders-*") && add.topics->from_ms == -1);
    assert_true(add.excluded_topics_count == 1 && string_is(add.excluded_topics->text, "orders-tmp"));
    assert_int_equal(add.acls, 1);
    add = mirror_way_back_change(STRING("back"), &own, &forward, &arena);
    assert_true(string_is(add.topics->text, "orders-*") && add.excluded_topics_count == 0 && add.acls == -1);
    add = mirror_way_back_change(STRING("back"), &own, NULL, &arena);
    assert_true(add.topics_count == 1 && string_is(add.topics->text, "*"));
    assert_int_equal(mirror_way_back_change(STRING("back"), NULL, NULL, &arena).topics_count, 0);
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(patterns_match_whole_names),
        cmocka_unit_test(lag_gives_progress_and_time_left),
        cmocka_unit_test(what_nobody_has_seen_is_unknown),
        cmocka_unit_test(a_mirror_without_contact_has_no_lag_of_zero),
        cmocka_unit_test(a_link_without_a_live_topic_is_not_caught_up),
        cmocka_unit_test(a_promotion_waits_for_the_newest_leaders),
        cmocka_unit_test(a_forgotten_writer_is_reported),
        cmocka_unit_test(an_acceptance_covers_no_larger_or_other_loss),
        cmocka_unit_test(stranded_records_outlast_the_agent_and_the_source),
        cmocka_unit_test(a_list_says_how_far_it_can_be_trusted),
        cmocka_unit_test(a_check_that_skipped_a_new_mirror_is_stale),
        cmocka_unit_test(a_cutover_covers_the_whole_link),
        cmocka_unit_test(a_failover_counts_what_it_cannot_know),
        cmocka_unit_test(a_reversed_link_selects_what_the_forward_link_has),
    };

    return cmocka_run_group_tests_name("mirror_rules", tests, NULL, NULL);
}
