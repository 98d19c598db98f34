/* The defaults of a cluster in which nobody has set anything, and what explicit values and an upgrade make of them. */
#include "tests/unit/state/settings/nodes.h"

#include "common/balance/capacity.h"
#include "common/config/cluster/config_describe.h"
#include "common/config/cluster/reported_settings.h"
#include "common/config/cluster/topic_config.h"
#include "common/config/node_config.h"
#include "common/tier/stored.h"
#include "controller/state/partitions/eligible_leaders.h"

#include "wire/alter_partition_reassignments.h"
#include "wire/describe_configs.h"
#include "wire/update_features.h"

#define DAY "86400000"
#define WEEK "604800000"
#define QUARTER "7776000000"

static void start_plain(struct fixture *fixture, int32_t first, int32_t last)
{
    start_with(fixture, first, last, NULL, NULL);
}

static void create_default(struct fixture *fixture, const char *name)
{
    must_create_replicated(fixture, name, 1, -1);
}

static int16_t replicas_of(const struct fixture *fixture, const char *name)
{
    return partition_of(fixture, name, 0).replica_count;
}

/* The value of a topic's config on the controller, or on node `id` if that has the setting `own` in its file. */
static void expect_on(struct fixture *fixture, int32_t id, const char *own, const char *key, const char *expected)
{
    const char *settings[] = {"node.id=1", "controller.quorum.bootstrap.servers=c:9093", "log.dirs=/a", own};
    const struct config_inputs inputs = {.settings = settings, .setting_count = own != NULL ? 4 : 3};
    struct topic_config_value values[TOPIC_CONFIG_VALUES_MAX];
    struct config_problem problem;
    struct config *config;

    assert_int_equal(config_read(node_config_schema(), &inputs, &config, &problem), STATUS_OK);
    const struct topic_config_sources sources = {
        .image = fixture->image, .config = id >= 0 ? config : fixture->config, .broker_id = id, .topic = STRING("t")};

    topic_config_values(&sources, topic_config_find(string_of(key)), &fixture->arena, values);
    assert_string_equal(arena_copy_string(&fixture->arena, values[0].text).data, expected);
    config_destroy(config);
}

static void expect_config(struct fixture *fixture, const char *key, const char *expected)
{
    expect_on(fixture, -1, NULL, key, expected);
    expect_on(fixture, 1, NULL, key, expected);
}

static struct update_features_response set_level(struct fixture *fixture, int16_t level, bool dry_run)
{
    struct update_features_request_feature_updates row = {
        .feature = STRING(FEATURE_DEFAULTS), .max_version_level = level, .upgrade_type = level > 0 ? 1 : 2};
    const struct update_features_request request = {
        .feature_updates_count = 1, .feature_updates = &row, .validate_only = dry_run};
    struct update_features_response response;

    feature_table_update(decide(fixture), 2, &request, &response);
    assert_int_equal(response.error_code, ERROR_NONE);
    commit(fixture);
    return response;
}

static void add_store(struct fixture *fixture)
{
    tier_store_id_store(decide(fixture)->records, fixture->image, uuid_of(9));
    commit(fixture);
    upkeep(fixture);
}

static void three_nodes_give_three_replicas_of_which_two_must_be_in_sync(void **state)
{
    struct fixture *fixture = *state;

    start_plain(fixture, 1, 4);
    heartbeat(fixture, 3, true, false);
    heartbeat(fixture, 4, true, false);
    create_default(fixture, "t");
    assert_int_equal(replicas_of(fixture, "t"), 3);
    expect_config(fixture, MIN_INSYNC_REPLICAS, "2");
    heartbeat(fixture, 2, true, false);
    release_eligible(fixture, "t");
    assert_int_equal(partition_of(fixture, "t", 0).elr_count, 1);
    set_level(fixture, 0, false);
    assert_int_equal(partition_of(fixture, "t", 0).elr_count, 0);
}

static void topics_of_one_request_are_described_by_their_own_replicas(void **state)
{
    static const char *const names[] = {"a", "b", "c", "d"};
    struct fixture *fixture = *state;
    struct describe_configs_request_resources resources[ARRAY_COUNT(names)];
    struct describe_configs_response response;

    start_plain(fixture, 1, 4);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        must_create_replicated(fixture, names[i], 1, (int16_t)(i + 1));
        resources[i] = (struct describe_configs_request_resources){.resource_type = CONFIG_TOPIC,
                                                                   .resource_name = string_of(names[i])};
    }
    config_describe(&(struct config_describe_options){.image = fixture->image, .config = fixture->config, .own_id = -1},
                    &(struct describe_configs_request){.resources = resources, .resources_count = ARRAY_COUNT(names)},
                    &fixture->arena, &response);
    const size_t row = (size_t)(topic_config_find(STRING(MIN_INSYNC_REPLICAS)) - topic_config_at(0));

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        assert_true(string_is(response.results[i].configs[row].value, i < 2 ? "1" : "2"));
        assert_int_equal(response.results[i].configs[row].config_source, TOPIC_CONFIG_FROM_DEFAULT);
    }
}

static void a_topic_grows_as_nodes_start_one_after_the_other(void **state)
{
    struct fixture *fixture = *state;

    start_plain(fixture, 1, 1);
    create_default(fixture, "t");
    must_create_replicated(fixture, "single", 1, 1);
    expect_config(fixture, MIN_INSYNC_REPLICAS, "1");
    start_plain(fixture, 2, 2);
    start_plain(fixture, 3, 4);
    assert_int_equal(replicas_of(fixture, "t"), 3); /* although the second has not caught up */
    expect_config(fixture, MIN_INSYNC_REPLICAS, "1");
    const size_t with_mark = image_config_resource_count(fixture->image, CONFIG_BROKER);

    catch_up(fixture, "t");
    expect_config(fixture, MIN_INSYNC_REPLICAS, "2");
    assert_int_equal(replicas_of(fixture, "t"), 3);
    assert_int_equal(replicas_of(fixture, "single"), 1);
    assert_int_equal(image_config_resource_count(fixture->image, CONFIG_BROKER), with_mark - 1);
}

/* Node 2 may be filled with 800 bytes. */
static struct capacity *small_second_node(void *context UNUSED, struct arena *arena)
{
    struct capacity *capacity = capacity_create(arena, CAPACITY_PERCENT_DEFAULT, CAPACITY_MANUAL);

    (void)capacity_add_node(capacity, 2, &(struct capacity_report){.id = uuid_of(2), .total = 1000}, 1);
    return capacity;
}

static int64_t large_partition(void *context UNUSED, struct uuid topic_id UNUSED, int32_t index UNUSED)
{
    return 500;
}

static void growth_fills_no_disk(void **state)
{
    struct fixture *fixture = *state;
    const struct growth_space space = {.capacity = small_second_node, .partition_bytes = large_partition};

    start_plain(fixture, 1, 1);
    must_create_replicated(fixture, "t", 2, -1);
    assert_int_equal(register_with(fixture, 2, AFTER_POWER_CUT, NULL, NULL), ERROR_NONE);
    heartbeat(fixture, 2, false, false);
    assert_true(replica_growth_continue(decide(fixture), &space));
    commit(fixture);
    assert_int_equal(partition_of(fixture, "t", 0).replica_count, 2);
    assert_int_equal(partition_of(fixture, "t", 1).replica_count, 1);
}

static void a_cancelled_growth_stays_cancelled(void **state)
{
    struct fixture *fixture = *state;
    struct alter_partition_reassignments_request_topics_partitions partition = {.replicas_count = -1};
    struct alter_partition_reassignments_request_topics topic = {
        .name = STRING("t"), .partitions = &partition, .partitions_count = 1};
    const struct alter_partition_reassignments_request request = {.topics = &topic, .topics_count = 1};
    struct alter_partition_reassignments_response response;

    start_plain(fixture, 1, 1);
    create_default(fixture, "t");
    start_plain(fixture, 2, 2);
    partition_table_reassign(decide(fixture), &request, &response);
    commit(fixture);
    start_plain(fixture, 3, 3);
    assert_int_equal(replicas_of(fixture, "t"), 1);
}

static void a_deleted_topic_leaves_no_mark(void **state)
{
    struct fixture *fixture = *state;
    struct delete_topics_request_topics topic = {.name = STRING("t")};
    struct delete_topics_response response;

    start_plain(fixture, 1, 1);
    const size_t before = image_config_resource_count(fixture->image, CONFIG_BROKER);

    create_default(fixture, "t");
    topic_table_delete(decide(fixture), 6, &(struct delete_topics_request){.topics_count = 1, .topics = &topic},
                       &response);
    commit(fixture);
    assert_int_equal(image_config_resource_count(fixture->image, CONFIG_BROKER), before);
}

static void a_lower_factor_counts_if_no_node_is_left_with_the_default(void **state)
{
    struct fixture *fixture = *state;

    start_with(fixture, 1, 2, REPORTED_FACTOR, "1");
    create_default(fixture, "explicit");
    start_plain(fixture, 3, 3);
    create_default(fixture, "mixed");
    fixture_configure(fixture, "default.replication.factor=2", NULL);
    create_default(fixture, "controller");
    assert_int_equal(replicas_of(fixture, "explicit"), 1);
    assert_int_equal(replicas_of(fixture, "mixed"), 3);
    assert_int_equal(replicas_of(fixture, "controller"), 2);
}

static void a_lower_minimum_counts_if_no_node_is_left_with_the_default(void **state)
{
    struct fixture *fixture = *state;

    start_with(fixture, 1, 3, REPORTED_MIN_ISR, "1");
    create_default(fixture, "t");
    expect_config(fixture, MIN_INSYNC_REPLICAS, "1");
    start_plain(fixture, 4, 4);
    expect_on(fixture, 1, "min.insync.replicas=1", MIN_INSYNC_REPLICAS, "2");
    fixture_configure(fixture, "min.insync.replicas=1", NULL);
    upkeep(fixture);
    expect_config(fixture, MIN_INSYNC_REPLICAS, "1");
}

static void a_store_backs_up_every_topic_for_a_day(void **state)
{
    struct fixture *fixture = *state;

    start_plain(fixture, 1, 1);
    create_default(fixture, "t");
    expect_config(fixture, "remote.backup.enable", "false");
    add_store(fixture);
    expect_config(fixture, "remote.backup.enable", "true");
    expect_config(fixture, REPORTED_BACKUP_RETENTION, DAY);
    start_with(fixture, 2, 2, REPORTED_BACKUP, "false");
    expect_config(fixture, "remote.backup.enable", "true");
    start_with(fixture, 1, 1, REPORTED_BACKUP, "false");
    expect_config(fixture, "remote.backup.enable", "false");
}

static void the_file_that_keeps_the_most_decides_the_retention(void **state)
{
    static const struct {
        const char *config, *setting, *first, *second, *expected;
    } rows[] = {{"retention.ms", "log.retention.ms", QUARTER, NULL, QUARTER},
                {"retention.ms", "log.retention.ms", NULL, "1", WEEK},
                {"retention.ms", "log.retention.ms", "-1", QUARTER, "-1"},
                {"retention.ms", "log.retention.ms", "9", "10", "10"},
                {"retention.bytes", "log.retention.bytes", NULL, "1", "-1"},
                {"cleanup.policy", "log.cleanup.policy", "compact", NULL, ""},
                {"cleanup.policy", "log.cleanup.policy", "compact", "compact,delete", "compact"},
                {"cleanup.policy", "log.cleanup.policy", NULL, "compact,delete", "delete"},
                {"cleanup.policy", "log.cleanup.policy", "", NULL, ""},
                {"delete.retention.ms", "log.cleaner.delete.retention.ms", NULL, "0", DAY},
                {"min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", DAY, NULL, DAY},
                {REPORTED_BACKUP_RETENTION, REPORTED_BACKUP_RETENTION, NULL, "0", DAY}};
    struct fixture *fixture = *state;

    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        start_with(fixture, 1, 1, rows[i].first != NULL ? rows[i].setting : NULL, rows[i].first);
        start_with(fixture, 2, 2, rows[i].second != NULL ? rows[i].setting : NULL, rows[i].second);
        const char *own = rows[i].second != NULL
                              ? arena_format(&fixture->arena, "%s=%s", rows[i].setting, rows[i].second).data
                              : NULL;

        expect_on(fixture, 2, own, rows[i].config, rows[i].expected);
        expect_on(fixture, -1, NULL, rows[i].config, rows[i].expected);
    }
}

static void a_file_that_is_not_recorded_yet_can_only_keep_more(void **state)
{
    struct fixture *fixture = *state;

    start_plain(fixture, 1, 1);
    expect_on(fixture, 2, "log.retention.hours=1", "retention.ms", WEEK);
    expect_on(fixture, 2, "log.retention.hours=2160", "retention.ms", QUARTER);
}

static void a_node_of_the_previous_release_does_not_count_as_the_default(void **state)
{
    struct fixture *fixture = *state;
    struct broker_registration_response response;

    start_with(fixture, 1, 1, "log.retention.ms", DAY);
    set_level(fixture, 0, false);
    const struct decision *decision = decide(fixture);
    struct broker_registration_request request = registration_of(fixture, 2, 2);

    assert_true(string_is(request.features[--request.features_count].name, FEATURE_DEFAULTS));
    request.settings_count = 0;
    broker_table_register(decision, CLUSTER, &fixture->heartbeats, fixture->now_ns, &request, &response);
    assert_int_equal(response.error_code, ERROR_NONE);
    commit(fixture);
    upkeep(fixture);
    expect_config(fixture, "retention.ms", DAY);
}

/* The change's topics, separated by spaces; "-" if it is not listed. */
static const char *topics_of_change(struct fixture *fixture, const struct update_features_response *response,
                                    const char *name)
{
    const char *text = "-";

    for (int32_t i = 0; i < response->defaults_count; i++) {
        const struct update_features_response_defaults *change = &response->defaults[i];

        text = string_is(change->name, name) ? "" : text;
        for (int32_t j = 0; string_is(change->name, name) && j < change->topics_count; j++) {
            text = arena_format(&fixture->arena, "%s%s%.*s", text, j > 0 ? " " : "", STRING_ARGS(change->topics[j]))
                       .data;
        }
    }
    return text;
}

static void an_existing_cluster_changes_as_its_dry_run_says(void **state)
{
    struct fixture *fixture = *state;

    start_plain(fixture, 1, 3);
    set_level(fixture, 0, false);
    add_store(fixture);
    create_default(fixture, "old");
    must_create_replicated(fixture, "t", 1, 3);
    must_create_replicated(fixture, "own", 1, 3);
    must_set_config(fixture, CONFIG_TOPIC, "own", MIN_INSYNC_REPLICAS, "1");
    must_set_config(fixture, CONFIG_TOPIC, "own", "remote.backup.enable", "true");
    const struct update_features_response dry_run = set_level(fixture, 1, true);

    assert_string_equal(topics_of_change(fixture, &dry_run, REPORTED_FACTOR), "");
    assert_string_equal(topics_of_change(fixture, &dry_run, "replication.factor"), "old");
    assert_string_equal(topics_of_change(fixture, &dry_run, MIN_INSYNC_REPLICAS), "t");
    assert_string_equal(topics_of_change(fixture, &dry_run, "remote.backup.enable"), "old t");
    assert_string_equal(topics_of_change(fixture, &dry_run, REPORTED_BACKUP_RETENTION), "own");
    upkeep(fixture);
    expect_config(fixture, MIN_INSYNC_REPLICAS, "1");
    expect_config(fixture, "remote.backup.enable", "false");
    expect_config(fixture, REPORTED_BACKUP_RETENTION, "0");
    set_level(fixture, 1, false);
    upkeep(fixture);
    expect_config(fixture, MIN_INSYNC_REPLICAS, "2");
    expect_config(fixture, "remote.backup.enable", "true");
    expect_config(fixture, REPORTED_BACKUP_RETENTION, DAY);
    create_default(fixture, "new");
    assert_int_equal(replicas_of(fixture, "old"), 1);
    assert_int_equal(replicas_of(fixture, "new"), 3);
}

static void a_chart_that_drops_its_settings_keeps_three_replicas_before_the_upgrade(void **state)
{
    struct fixture *fixture = *state;

    fixture_configure(fixture, "default.replication.factor=3", "min.insync.replicas=2");
    start_plain(fixture, 1, 3);
    set_level(fixture, 0, false);
    fixture_configure(fixture, NULL, NULL);
    upkeep(fixture);
    create_default(fixture, "t");
    assert_int_equal(replicas_of(fixture, "t"), 3);
    expect_config(fixture, MIN_INSYNC_REPLICAS, "2");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)

int run_safe_default_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(three_nodes_give_three_replicas_of_which_two_must_be_in_sync),
        TEST(topics_of_one_request_are_described_by_their_own_replicas),
        TEST(a_topic_grows_as_nodes_start_one_after_the_other),
        TEST(growth_fills_no_disk),
        TEST(a_cancelled_growth_stays_cancelled),
        TEST(a_deleted_topic_leaves_no_mark),
        TEST(a_lower_factor_counts_if_no_node_is_left_with_the_default),
        TEST(a_lower_minimum_counts_if_no_node_is_left_with_the_default),
        TEST(a_store_backs_up_every_topic_for_a_day),
        TEST(the_file_that_keeps_the_most_decides_the_retention),
        TEST(a_file_that_is_not_recorded_yet_can_only_keep_more),
        TEST(a_node_of_the_previous_release_does_not_count_as_the_default),
        TEST(an_existing_cluster_changes_as_its_dry_run_says),
        TEST(a_chart_that_drops_its_settings_keeps_three_replicas_before_the_upgrade),
    };

    return cmocka_run_group_tests_name("safe defaults", tests, NULL, NULL);
}
