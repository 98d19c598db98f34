/* Which configs of a group follow the source, and which become losses. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/client/resolved_letters.h"
#include "common/config/cluster/topic_config.h"
#include "common/config/node_config.h"
#include "common/metadata/features.h"
#include "common/mirror/stored.h"
#include "storage-node/mirror/agent/group_config_plan.h"
#include "tests/unit/fixtures/images.h"

#define ROW struct describe_configs_response_results_configs
#define ATTEMPTS "share.delivery.count.limit"
#define ORDERING "share.ordering"
#define SET(key, text) {.name = STRING(key), .value = STRING(text), .config_source = TOPIC_CONFIG_FROM_GROUP}
#define UNSET(key, text) {.name = STRING(key), .value = STRING(text), .config_source = TOPIC_CONFIG_FROM_DEFAULT}
#define PLAN(fixture, ...)                                                                                             \
    plan_rows(fixture, (ROW[]){__VA_ARGS__}, sizeof((ROW[]){__VA_ARGS__}) / sizeof(ROW))

enum { MIRROR_ID = 1, LOCAL_ID = 2, LATER_ID = 3, SOURCE_ID = 9 };

/* A link with the mirror dlq.jobs, and a topic dlq.local of this cluster's own. */
struct fixture {
    struct image_maker maker;
    struct arena arena;
    struct findings findings;
    struct config *config;
    struct mirror_link link;
};

static void set_feature(struct fixture *fixture, const char *name, int16_t level)
{
    struct feature_level_record *record = record_list_add(&fixture->maker.records, METADATA_FEATURE_LEVEL_RECORD);

    record->name = string_of(name);
    record->feature_level = level;
    maker_apply(&fixture->maker);
}

static int setup(void **state)
{
    static const char *const settings[] = {"node.id=1", "controller.quorum.bootstrap.servers=c:9093", "log.dirs=/a"};
    const struct config_inputs inputs = {.settings = settings, .setting_count = ARRAY_COUNT(settings)};
    struct fixture *fixture = *state = memory_alloc_zero(1, sizeof(*fixture));
    const struct mirror_topic mirror = {.name = STRING("dlq.jobs"),
                                        .link = STRING("old"),
                                        .state = MIRROR_COPYING,
                                        .source_id = maker_topic_id(SOURCE_ID)};
    struct config_problem problem;

    findings_init(&fixture->findings);
    arena_init(&fixture->arena, SIZE_MAX / 2);
    image_maker_init(&fixture->maker);
    maker_add_broker(&fixture->maker, 1, "host", false);
    maker_add_topic(&fixture->maker, "dlq.jobs", MIRROR_ID, 1, 1);
    maker_add_topic(&fixture->maker, "dlq.local", LOCAL_ID, 1, 1);
    mirror_topic_store(&fixture->maker.records, fixture->maker.image, &mirror);
    set_feature(fixture, FEATURE_SHARE_GROUPS, SHARE_VERSION_WITH_DEAD_LETTERS);
    fixture->link.name = mirror.link;
    return config_read(node_config_schema(), &inputs, &fixture->config, &problem) != STATUS_OK;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    image_maker_deinit(&fixture->maker);
    config_destroy(fixture->config);
    arena_deinit(&fixture->arena);
    findings_deinit(&fixture->findings);
    memory_free(fixture);
    return 0;
}

static void set_here(struct fixture *fixture, const char *key, const char *value)
{
    maker_add_config(&fixture->maker, CONFIG_GROUP, "jobs", key, value);
    maker_apply(&fixture->maker);
}

/* The changes as "KEY=VALUE", and then the findings' names, each followed by a blank. */
static const char *plan_rows(struct fixture *fixture, ROW *rows, size_t count)
{
    const struct describe_configs_response_results source = {
        .resource_name = STRING("jobs"), .configs = rows, .configs_count = (int32_t)count};
    const struct group_config_input input = {
        .image = fixture->maker.image, .config = fixture->config, .link = &fixture->link, .source = &source};
    const char *text = "";

    findings_deinit(&fixture->findings);
    const struct copied_settings changes = group_config_plan(&input, &fixture->arena, &fixture->findings);

    for (int32_t i = 0; i < changes.count; i++) {
        text = arena_format(&fixture->arena, "%s%.*s=%.*s ", text, STRING_ARGS(changes.items[i].name),
                            STRING_ARGS(changes.items[i].value)).data;
    }
    for (size_t i = 0; i < fixture->findings.count; i++) {
        text = arena_format(&fixture->arena, "%s%s ", text, fixture->findings.items[i].row.name.data).data;
    }
    return text;
}

static void configs_are_set_and_removed_as_at_the_source(void **state)
{
    struct fixture *fixture = *state;

    set_here(fixture, ATTEMPTS, "3");
    set_here(fixture, ORDERING, "key");
    assert_string_equal(PLAN(fixture, SET(ATTEMPTS, "3"), SET(ORDERING, "key")), "");
    assert_string_equal(PLAN(fixture, SET(ATTEMPTS, "4"), UNSET(ORDERING, "none")), ATTEMPTS "=4 " ORDERING "= ");
}

static void a_config_that_the_source_does_not_know_stays(void **state)
{
    struct fixture *fixture = *state;

    set_here(fixture, ORDERING, "key");
    assert_string_equal(PLAN(fixture, SET(ATTEMPTS, "4"), SET("share.future", "1")), ATTEMPTS "=4 setting_not_copied ");
}

static void a_group_without_configs_removes_none(void **state)
{
    struct fixture *fixture = *state;

    set_here(fixture, DEAD_LETTER_TOPIC_KEY, "dlq.jobs");
    assert_string_equal(PLAN(fixture, UNSET(DEAD_LETTER_TOPIC_KEY, "")), "group_configs_only_here ");
}

static void values_without_their_effect_are_losses(void **state)
{
    struct fixture *fixture = *state;

    assert_string_equal(PLAN(fixture, SET(ORDERING, "strict")), "group_config_lost ");
    assert_string_equal(PLAN(fixture, SET(ATTEMPTS, "25")), ATTEMPTS "=25 group_config_lost ");
    set_feature(fixture, FEATURE_SHARE_GROUPS, SHARE_VERSION_WITH_GROUPS);
    assert_string_equal(PLAN(fixture, SET(DEAD_LETTER_TOPIC_KEY, "dlq.jobs")),
                        DEAD_LETTER_TOPIC_KEY "=dlq.jobs group_config_lost ");
}

static void dead_letters_go_only_to_topics_of_the_link(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_pattern all = {.text = STRING("*")};

    assert_string_equal(PLAN(fixture, SET(DEAD_LETTER_TOPIC_KEY, "dlq.jobs")), DEAD_LETTER_TOPIC_KEY "=dlq.jobs ");
    assert_string_equal(PLAN(fixture, SET(DEAD_LETTER_TOPIC_KEY, "dlq.new")),
                        DEAD_LETTER_TOPIC_KEY "=dlq.new group_config_lost ");
    fixture->link.topics = &all;
    fixture->link.topics_count = 1;
    assert_string_equal(PLAN(fixture, SET(DEAD_LETTER_TOPIC_KEY, "dlq.new")), DEAD_LETTER_TOPIC_KEY "=dlq.new ");
    assert_string_equal(PLAN(fixture, SET(DEAD_LETTER_TOPIC_KEY, "dlq.local")), "group_config_lost ");
}

static void a_copied_name_that_a_local_topic_takes_is_a_new_loss(void **state)
{
    struct fixture *fixture = *state;

    set_here(fixture, DEAD_LETTER_TOPIC_KEY, "dlq.new");
    assert_string_equal(PLAN(fixture, SET(DEAD_LETTER_TOPIC_KEY, "dlq.new")), "group_config_lost ");
    const int64_t missing = fixture->findings.items[0].row.identity;

    maker_add_topic(&fixture->maker, "dlq.new", LATER_ID, 1, 1);
    maker_apply(&fixture->maker);
    assert_string_equal(PLAN(fixture, SET(DEAD_LETTER_TOPIC_KEY, "dlq.new")), "group_config_lost ");
    assert_true(fixture->findings.items[0].row.identity != missing);
}

static void resolved_letters_get_the_id_of_the_mirror(void **state)
{
    struct fixture *fixture = *state;
    char id[UUID_TEXT_SIZE + 1];
    ROW resolved = SET(RESOLVED_LETTERS_KEY, "");

    resolved.value = arena_format(&fixture->arena, "%s:0:7:1000", uuid_format(maker_topic_id(SOURCE_ID), id));
    set_here(fixture, DEAD_LETTER_TOPIC_KEY, "dlq.jobs");
    assert_string_equal(PLAN(fixture, resolved, SET(DEAD_LETTER_TOPIC_KEY, "dlq.jobs")),
                        arena_format(&fixture->arena, RESOLVED_LETTERS_KEY "=%s:0:7:1000 ",
                                     uuid_format(maker_topic_id(MIRROR_ID), id)).data);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(configs_are_set_and_removed_as_at_the_source), TEST(a_config_that_the_source_does_not_know_stays),
        TEST(a_group_without_configs_removes_none),         TEST(values_without_their_effect_are_losses),
        TEST(dead_letters_go_only_to_topics_of_the_link),   TEST(resolved_letters_get_the_id_of_the_mirror),
        TEST(a_copied_name_that_a_local_topic_takes_is_a_new_loss),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
