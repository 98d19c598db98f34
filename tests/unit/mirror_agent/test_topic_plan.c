/* The replicas and settings of mirrors, and the differences that remain. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/config/node_config.h"
#include "common/metadata/features.h"
#include "common/mirror/stored.h"
#include "common/tier/stored.h"
#include "common/wire/error.h"
#include "storage-node/mirror/agent/topic_plan.h"
#include "tests/unit/fixtures/images.h"

#define OWN TOPIC_CONFIG_FROM_TOPIC
#define INHERITED TOPIC_CONFIG_FROM_FILE
#define ABSENT (-1)

/* Three nodes, of which one is fenced, and a source topic "t". */
struct fixture {
    struct image_maker maker;
    struct arena arena;
    struct findings findings;
    struct config *config;
    struct mirror_link link;
    struct metadata_response_topics_partitions partition;
    int16_t error;
};

static int setup(void **state)
{
    static const char *const settings[] = {"node.id=1", "controller.quorum.bootstrap.servers=c:9093", "log.dirs=/a"};
    const struct config_inputs inputs = {.settings = settings, .setting_count = ARRAY_COUNT(settings)};
    struct fixture *fixture = *state = memory_alloc_zero(1, sizeof(*fixture));
    struct config_problem problem;

    findings_init(&fixture->findings);
    arena_init(&fixture->arena, SIZE_MAX / 2);
    image_maker_init(&fixture->maker);
    for (int32_t id = 1; id <= 3; id++) {
        maker_add_broker(&fixture->maker, id, "host", id == 3);
    }
    maker_apply(&fixture->maker);
    fixture->partition.replica_nodes_count = 3;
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

static struct topic_plan plan_with(struct fixture *fixture, const char *key, const char *value, int8_t source)
{
    struct describe_configs_response_results_configs row = {
        .name = string_of(key), .value = string_of(value), .config_source = source};
    const struct describe_configs_response_results settings = {
        .resource_name = STRING("t"), .error_code = fixture->error, .configs = &row, .configs_count = 1};
    const struct metadata_response_topics topic = {
        .name = STRING("t"), .partitions = &fixture->partition, .partitions_count = 1};
    const struct topic_plan_input input = {.image = fixture->maker.image,
                                           .config = fixture->config,
                                           .link = &fixture->link,
                                           .topic = &topic,
                                           .settings = &settings,
                                           .exists = image_topic_by_name(fixture->maker.image, topic.name) != NULL};

    findings_deinit(&fixture->findings);
    return topic_plan_make(&input, &fixture->arena, &fixture->findings);
}

/* 0: the finding is no loss. */
static int64_t loss_of(const struct fixture *fixture, const char *name)
{
    for (size_t i = 0; i < fixture->findings.count; i++) {
        if (string_is(fixture->findings.items[i].row.name, name)) {
            return fixture->findings.items[i].row.loss;
        }
    }
    return ABSENT;
}

static void configure(struct fixture *fixture, const char *node, const char *key, const char *value)
{
    maker_add_config(&fixture->maker, CONFIG_BROKER, node, key, value);
    maker_apply(&fixture->maker);
}

static void expect_replicas(struct fixture *fixture, int replicas, int min_isr, int64_t loss)
{
    const struct topic_plan plan = plan_with(fixture, "min.insync.replicas", "2", OWN);

    assert_int_equal(plan.replicas, replicas);
    assert_int_equal(plan.min_insync_replicas, min_isr);
    assert_int_equal(loss_of(fixture, "fewer_replicas"), loss);
    assert_int_equal(loss_of(fixture, "setting_not_copied"), ABSENT);
}

static void a_mirror_has_the_replicas_of_its_source_where_nodes_allow(void **state)
{
    struct fixture *fixture = *state;

    expect_replicas(fixture, 3, 2, ABSENT);
    configure(fixture, "2", "cordoned.log.dirs", "*");
    expect_replicas(fixture, 2, 1, 1);
    fixture->link.replicas = 2;
    expect_replicas(fixture, 2, 1, 0);
    assert_int_equal(fixture->findings.failures, 0);
    fixture->link.replicas = 3;
    expect_replicas(fixture, 3, 2, ABSENT);
    assert_int_equal(fixture->findings.failures, 1);
    maker_add_topic(&fixture->maker, "t", 1, 1, 1);
    maker_apply(&fixture->maker);
    expect_replicas(fixture, 1, 1, 2);
}

static void only_a_weaker_setting_is_a_loss(void **state)
{
    static const struct {
        const char *key;
        const char *value;
        int8_t source;
        int default_differs;
        int not_copied;
    } cases[] = {{"retention.ms", "2592000000", INHERITED, 1, ABSENT},
                 {"retention.ms", "-1", INHERITED, 1, ABSENT},
                 {"retention.ms", "1000", INHERITED, 0, ABSENT},
                 {"retention.ms", "604800000", INHERITED, ABSENT, ABSENT},
                 {"retention.ms", "2592000000", OWN, ABSENT, ABSENT},
                 {"retention.bytes", "1000", INHERITED, 0, ABSENT},
                 {"cleanup.policy", "compact", INHERITED, 1, ABSENT},
                 {"cleanup.policy", "compact,delete", INHERITED, 0, ABSENT},
                 {"min.insync.replicas", "2", INHERITED, 1, ABSENT},
                 {"segment.ms", "1000", INHERITED, ABSENT, 0},
                 {"durability", "memory", OWN, ABSENT, 0},
                 {"remote.backup.enable", "true", OWN, ABSENT, 1},
                 {"confluent.value.schema.validation", "true", OWN, ABSENT, 1},
                 {"unclean.leader.election.enable", "false", TOPIC_CONFIG_FROM_DEFAULT, ABSENT, 1},
                 {"no.such.setting", "1", OWN, ABSENT, 0},
                 {"no.such.setting", "1", INHERITED, ABSENT, ABSENT}};

    configure(*state, "", "unclean.leader.election.enable", "true");
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        (void)plan_with(*state, cases[i].key, cases[i].value, cases[i].source);
        assert_int_equal(loss_of(*state, "default_differs"), cases[i].default_differs);
        assert_int_equal(loss_of(*state, "setting_not_copied"), cases[i].not_copied);
    }
    configure(*state, "", "log.retention.ms", "2592000000");
    (void)plan_with(*state, "retention.ms", "2592000000", INHERITED);
    assert_int_equal(loss_of(*state, "default_differs"), ABSENT);
}

static void a_new_mirror_is_tiered_where_there_is_a_store(void **state)
{
    struct fixture *fixture = *state;

    assert_false(plan_with(fixture, "remote.storage.enable", "true", OWN).tiered);
    assert_int_equal(loss_of(fixture, "setting_not_copied"), 0);
    tier_store_id_store(&fixture->maker.records, fixture->maker.image, maker_topic_id(9));
    maker_apply(&fixture->maker);
    assert_true(plan_with(fixture, "remote.storage.enable", "true", OWN).tiered);
    assert_int_equal(fixture->findings.count, 0);
    maker_add_topic(&fixture->maker, "t", 1, 1, 1);
    maker_apply(&fixture->maker);
    assert_int_equal(plan_with(fixture, "remote.storage.enable", "true", OWN).changes.count, 0);
    assert_int_equal(plan_with(fixture, "retention.ms", "5", OWN).changes.count, 1);
    fixture->error = ERROR_TOPIC_AUTHORIZATION_FAILED;
    assert_int_equal(plan_with(fixture, "retention.ms", "5", OWN).changes.count, 0);
}

static void the_size_of_a_tiered_partition_is_estimated_or_unknown(void **state)
{
    (void)state;
    assert_int_equal(topic_plan_tiered_bytes(500, 10, 10, 110, 9999), 500);
    assert_int_equal(topic_plan_tiered_bytes(500, 10, 100, 110, 9999), 5000);
    assert_int_equal(topic_plan_tiered_bytes(500, 0, INT64_MAX - 1, INT64_MAX, 9999), 9999);
    assert_int_equal(topic_plan_tiered_bytes(0, 10, 110, 110, 9999), -1);
    assert_int_equal(topic_plan_tiered_bytes(500, 10, -1, 110, 9999), -1);
}

static void an_override_is_copied_only_where_it_has_a_meaning(void **state)
{
    static const char *const left_out[][2] = {{"leader.replication.throttled.replicas", "0:1"},
                                              {"local.retention.ms", "1000"},
                                              {"remote.backup.enable", "true"},
                                              {"segment.ms", "soon"}};
    struct fixture *fixture = *state;

    assert_int_equal(plan_with(fixture, "segment.ms", "1000", OWN).changes.count, 0); /* a link of release 0.5.0 */
    fixture->link.overrides = true;
    assert_int_equal(plan_with(fixture, "segment.ms", "1000", OWN).changes.count, 1);
    assert_int_equal(loss_of(fixture, "setting_not_copied"), ABSENT);
    assert_int_equal(plan_with(fixture, "segment.ms", "1000", INHERITED).changes.count, 0);
    for (size_t i = 0; i < ARRAY_COUNT(left_out); i++) {
        assert_int_equal(plan_with(fixture, left_out[i][0], left_out[i][1], OWN).changes.count, 0);
        assert_true(loss_of(fixture, "setting_not_copied") != ABSENT);
    }
    configure(fixture, "", "min.insync.replicas", "2");
    assert_int_equal(plan_with(fixture, "min.insync.replicas", "1", OWN).min_insync_replicas, 1);
    assert_int_equal(plan_with(fixture, "min.insync.replicas", "1", INHERITED).min_insync_replicas, 2);
}

static void a_reversed_topic_loses_nothing_by_keeping_its_replicas(void **state)
{
    struct fixture *fixture = *state;
    const struct mirror_topic reversed = {.name = STRING("t"), .state = MIRROR_COPYING, .cut_epoch = 500};

    maker_add_topic(&fixture->maker, "t", 1, 1, 1);
    mirror_topic_store(&fixture->maker.records, fixture->maker.image, &reversed);
    maker_apply(&fixture->maker);
    (void)plan_with(fixture, "min.insync.replicas", "2", OWN);
    assert_int_equal(loss_of(fixture, "fewer_replicas"), 0);
}

static void a_missing_default_for_backups_is_one_loss(void **state)
{
    struct fixture *fixture = *state;

    (void)plan_with(fixture, "remote.backup.enable", "true", TOPIC_CONFIG_FROM_BROKER_DEFAULT);
    assert_int_equal(loss_of(fixture, "default_differs"), 1);
    assert_int_equal(loss_of(fixture, "setting_not_copied"), ABSENT);
    configure(fixture, "reported", "log.remote.backup.enable", "true");
    (void)plan_with(fixture, "remote.backup.enable", "true", TOPIC_CONFIG_FROM_BROKER_DEFAULT);
    assert_int_equal(fixture->findings.count, 0);
}

static void validation_is_copied_only_with_the_schemas_of_the_source(void **state)
{
    struct fixture *fixture = *state;
    const struct mirror_topic schemas = {.name = STRING("_schemas"), .link = STRING("old"), .state = MIRROR_COPYING};

    fixture->link = (struct mirror_link){.name = schemas.link, .overrides = true};
    maker_add_topic(&fixture->maker, "_schemas", 1, 1, 1);
    maker_apply(&fixture->maker);
    assert_int_equal(plan_with(fixture, "confluent.value.schema.validation", "true", OWN).changes.count, 0);
    assert_int_equal(loss_of(fixture, "setting_not_copied"), 1);
    mirror_topic_store(&fixture->maker.records, fixture->maker.image, &schemas);
    maker_apply(&fixture->maker);
    assert_int_equal(plan_with(fixture, "confluent.value.schema.validation", "true", OWN).changes.count, 1);
}

static void a_mirror_keeps_its_backups_when_its_source_becomes_tiered(void **state)
{
    struct fixture *fixture = *state;

    fixture->link.overrides = true;
    maker_add_topic(&fixture->maker, "t", 1, 1, 1);
    maker_add_config(&fixture->maker, CONFIG_TOPIC, "t", "remote.backup.enable", "true");
    mirror_override_store(&fixture->maker.records, fixture->maker.image, STRING("t"), STRING("remote.backup.enable"),
                          STRING("true"));
    maker_apply(&fixture->maker);
    assert_int_equal(plan_with(fixture, "remote.storage.enable", "true", OWN).changes.count, 0);
    assert_int_equal(plan_with(fixture, "remote.storage.enable", "false", OWN).changes.count, 1);
}

/* What the plan does with retention.ms, whose default here is a week. */
static const char *retention_after(struct fixture *fixture, const char *value, int8_t source)
{
    const struct topic_plan plan = plan_with(fixture, "retention.ms", value, source);

    for (int32_t i = 0; i < plan.changes.count; i++) {
        if (string_is(plan.changes.items[i].name, "retention.ms")) {
            return plan.changes.items[i].inherit ? "inherited" : plan.changes.items[i].value.data;
        }
    }
    return "unchanged";
}

static void a_mirror_inherits_what_its_source_inherits(void **state)
{
    struct fixture *fixture = *state;

    assert_string_equal(retention_after(fixture, "604800000", INHERITED), "unchanged");
    assert_string_equal(retention_after(fixture, "604800000", OWN), "604800000");
    assert_string_equal(retention_after(fixture, "1000", INHERITED), "1000");
    maker_add_topic(&fixture->maker, "t", 1, 1, 1);
    maker_add_config(&fixture->maker, CONFIG_TOPIC, "t", "retention.ms", "604800000");
    maker_apply(&fixture->maker);
    assert_string_equal(retention_after(fixture, "604800000", INHERITED), "inherited");
    assert_string_equal(retention_after(fixture, "604800000", OWN), "unchanged");
}

static void a_reversed_topic_gains_no_setting_that_it_does_not_need(void **state)
{
    struct fixture *fixture = *state;
    const struct mirror_topic reversed = {.name = STRING("t"), .state = MIRROR_COPYING, .cut_epoch = 500};

    maker_add_topic(&fixture->maker, "t", 1, 1, 1);
    mirror_topic_store(&fixture->maker.records, fixture->maker.image, &reversed);
    maker_apply(&fixture->maker);
    assert_string_equal(retention_after(fixture, "604800000", OWN), "unchanged");
    assert_string_equal(retention_after(fixture, "1000", OWN), "1000");
    maker_add_config(&fixture->maker, CONFIG_TOPIC, "t", "retention.ms", "604800000");
    maker_apply(&fixture->maker);
    assert_string_equal(retention_after(fixture, "604800000", INHERITED), "unchanged");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_mirror_inherits_what_its_source_inherits, setup, teardown),
        cmocka_unit_test_setup_teardown(a_reversed_topic_gains_no_setting_that_it_does_not_need, setup, teardown),
        cmocka_unit_test_setup_teardown(a_mirror_keeps_its_backups_when_its_source_becomes_tiered, setup, teardown),
        cmocka_unit_test_setup_teardown(a_missing_default_for_backups_is_one_loss, setup, teardown),
        cmocka_unit_test_setup_teardown(validation_is_copied_only_with_the_schemas_of_the_source, setup, teardown),
        cmocka_unit_test_setup_teardown(a_reversed_topic_loses_nothing_by_keeping_its_replicas, setup, teardown),
        cmocka_unit_test_setup_teardown(an_override_is_copied_only_where_it_has_a_meaning, setup, teardown),
        cmocka_unit_test_setup_teardown(a_mirror_has_the_replicas_of_its_source_where_nodes_allow, setup, teardown),
        cmocka_unit_test_setup_teardown(only_a_weaker_setting_is_a_loss, setup, teardown),
        cmocka_unit_test_setup_teardown(a_new_mirror_is_tiered_where_there_is_a_store, setup, teardown),
        cmocka_unit_test(the_size_of_a_tiered_partition_is_estimated_or_unknown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
