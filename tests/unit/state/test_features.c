/* Finalized features, and what eligible leader replicas need of the minimum of in-sync replicas. */
#include "tests/unit/state/fixture.h"

#include "common/metadata/min_isr.h"
#include "common/mirror/mirror.h"
#include "controller/state/migration.h"
#include "controller/state/partitions/eligible_leaders.h"
#include "controller/state/restore.h"

#include "wire/update_features.h"

static int16_t update(struct fixture *fixture, const char *feature, int16_t level, int8_t type)
{
    struct update_features_request_feature_updates row = {
        .feature = string_of(feature), .max_version_level = level, .upgrade_type = type};
    const struct update_features_request request = {.feature_updates_count = 1, .feature_updates = &row};
    struct update_features_response response;

    feature_table_update(decide(fixture), 2, &request, &response);
    assert_int_equal(response.results_count, 0);
    assert_int_equal(response.error_code != ERROR_NONE, response.error_message.data != NULL);
    assert_true(response.error_code == ERROR_NONE || fixture->records.count == 0);
    return response.error_code;
}

static void levels_go_up_when_every_node_can_follow(void **state)
{
    struct fixture *fixture = *state;
    struct broker_registration_request request;
    struct broker_registration_response response;

    start_nodes(fixture, 1);
    assert_int_equal(update(fixture, FEATURE_ELIGIBLE_LEADERS, 0, 1), ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(update(fixture, FEATURE_ELIGIBLE_LEADERS, 0, 2), ERROR_NONE);
    commit(fixture);
    /* A node of the previous release joins, which knows nothing of it. */
    request = registration_of(fixture, 2, 2);
    request.features[1] = request.features[--request.features_count];
    broker_table_register(&fixture->decision, CLUSTER, &fixture->heartbeats, fixture->now_ns, &request, &response);
    assert_int_equal(response.error_code, ERROR_NONE);
    commit(fixture);
    assert_int_equal(update(fixture, FEATURE_ELIGIBLE_LEADERS, 1, 1), ERROR_INVALID_UPDATE_VERSION);
    register_node(fixture, 2, 3);
    assert_int_equal(update(fixture, FEATURE_ELIGIBLE_LEADERS, 1, 1), ERROR_NONE);
    commit(fixture);
    assert_int_equal(image_feature(fixture->image, STRING(FEATURE_ELIGIBLE_LEADERS)), 1);
}

static void unknown_features_and_levels_are_refused(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 1);
    assert_int_equal(update(fixture, "nonsense", 1, 1), ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(update(fixture, FEATURE_ELIGIBLE_LEADERS, 2, 1), ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(update(fixture, FEATURE_ELIGIBLE_LEADERS, -1, 2), ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(update(fixture, FEATURE_ELIGIBLE_LEADERS, 1, 4), ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(update(fixture, FEATURE_METADATA_VERSION, METADATA_VERSION_MAX - 1, 3),
                     ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(update(fixture, FEATURE_REGISTRY, 0, 3), ERROR_INVALID_UPDATE_VERSION);
}

static void eligible_leaders_are_not_forgotten(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 1);
    must_create(fixture, "a", 1);
    heartbeat(fixture, 1, true, false);
    assert_int_equal(update(fixture, FEATURE_ELIGIBLE_LEADERS, 0, 3), ERROR_INVALID_UPDATE_VERSION);
    heartbeat(fixture, 1, false, false);
    assert_int_equal(update(fixture, FEATURE_ELIGIBLE_LEADERS, 0, 3), ERROR_NONE);
}

static void the_minimum_of_the_file_becomes_the_clusters(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 0);
    assert_null(image_config(fixture->image, CONFIG_BROKER, STRING(""), STRING(MIN_INSYNC_REPLICAS)).data);
    assert_int_equal(eligible_leaders_minimum(decide(fixture), NULL), MIN_ISR_UNSET);
    image_unref(fixture->image);
    fixture->image = image_create();
    fixture_configure(fixture, "min.insync.replicas=2", NULL);
    start_nodes(fixture, 0);
    assert_int_equal(eligible_leaders_minimum(decide(fixture), NULL), 2);
}

/* Sets min.insync.replicas of topic "a", or of a broker if `broker` is not null. */
static int16_t set_minimum(struct fixture *fixture, const char *broker, const char *value)
{
    struct incremental_alter_configs_request_resources_configs config = {.name = STRING(MIN_INSYNC_REPLICAS),
                                                                         .value = string_of(value)};
    struct incremental_alter_configs_request_resources row = {
        .resource_type = broker != NULL ? CONFIG_BROKER : CONFIG_TOPIC,
        .resource_name = string_of(broker != NULL ? broker : "a"),
        .configs_count = 1,
        .configs = &config};
    const struct incremental_alter_configs_request request = {.resources_count = 1, .resources = &row};
    struct incremental_alter_configs_response response;

    config_table_alter(decide(fixture), &request, &response);
    commit(fixture);
    return response.responses[0].error_code;
}

static void who_was_eligible_under_a_higher_minimum_ceases_to_be(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 3);
    must_create_replicated(fixture, "a", 1, 3);
    assert_int_equal(set_minimum(fixture, NULL, "3"), ERROR_NONE);
    heartbeat(fixture, 1, true, false);
    assert_int_equal(partition_of(fixture, "a", 0).elr_count, 1);
    assert_int_equal(set_minimum(fixture, "", "2"), ERROR_NONE);
    assert_int_equal(partition_of(fixture, "a", 0).elr_count, 1); /* the topic has its own */
    assert_int_equal(set_minimum(fixture, NULL, "2"), ERROR_NONE);
    assert_int_equal(partition_of(fixture, "a", 0).elr_count, 0);
    assert_int_equal(partition_of(fixture, "a", 0).isr_count, 2);
    assert_int_equal(set_minimum(fixture, "2", "1"), ERROR_INVALID_CONFIG);
}

/* Asserts that the counter of producer ids has jumped from `before`, and returns it. */
static int64_t assert_jumped(const struct image *image, int64_t before)
{
    const int64_t next = image_next_producer_id(image);

    assert_true(next - before >= PRODUCER_ID_JUMP_UNIT);
    assert_true(next - before < INT64_C(1) << 52);
    assert_true(next < INT64_C(1) << 53);
    assert_int_equal(next % PRODUCER_ID_JUMP_UNIT, 0);
    return next;
}

static void each_cluster_has_producer_ids_of_its_own(void **state)
{
    struct fixture *fixture = *state;
    struct image *restored[2];
    int64_t next;

    start_nodes(fixture, 1);
    next = assert_jumped(fixture->image, 0);
    /* Two clusters from one backup, at the same time. */
    for (uint64_t i = 0; i < 2; i++) {
        restored[i] = image_ref(fixture->image);
        assert_int_equal(restore_begin(&restored[i], 1000, 1000, i), STATUS_OK);
    }
    assert_int_not_equal(assert_jumped(restored[0], next), assert_jumped(restored[1], next));
    image_unref(restored[0]);
    image_unref(restored[1]);
}

/* Migrates a cluster that has only this metadata.version, and has issued so many producer ids. */
static void migrate_from(struct fixture *fixture, int16_t metadata_version, int64_t issued)
{
    image_unref(fixture->image);
    fixture->image = image_create();
    assert_false(migration_decide(decide(fixture)));
    assert_int_equal(fixture->records.count, 0); /* the first batch of a new cluster is still to come */
    feature_table_finalize(&fixture->decision, FEATURE_METADATA_VERSION, metadata_version);
    struct producer_ids_record *ids = record_list_add(&fixture->records, METADATA_PRODUCER_IDS_RECORD);

    ids->next_producer_id = issued;
    commit(fixture);
    assert_true(migration_decide(decide(fixture)));
    commit(fixture);
}

static void the_migration_raises_the_formats_once_and_nothing_else(void **state)
{
    struct fixture *fixture = *state;

    for (int16_t version = METADATA_VERSION_MIN; version <= METADATA_VERSION_MAX; version++) {
        const int64_t issued = 5000;

        migrate_from(fixture, version, issued);
        assert_int_equal(image_feature(fixture->image, STRING(FEATURE_METADATA_VERSION)), 36);
        assert_int_equal(image_feature(fixture->image, STRING(FEATURE_INTEGRITY)), 2);
        assert_int_equal(image_feature(fixture->image, STRING(FEATURE_STORE)), 3);
        assert_int_equal(image_feature(fixture->image, STRING(FEATURE_ACCESS)), 1);
        assert_int_equal(image_feature(fixture->image, STRING(FEATURE_REGISTRY)), 1);
        assert_int_equal(image_feature_count(fixture->image), 5);
        assert_int_equal(mirror_low_producer_ids_end(fixture->image), version < 35 ? issued : 0);
        if (version < 34) {
            (void)assert_jumped(fixture->image, 0);
        } else {
            assert_int_equal(image_next_producer_id(fixture->image), issued);
        }
        assert_false(migration_decide(decide(fixture)));
        assert_int_equal(fixture->records.count, 0);
    }
}

int run_feature_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(levels_go_up_when_every_node_can_follow, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(each_cluster_has_producer_ids_of_its_own, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(the_migration_raises_the_formats_once_and_nothing_else, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(unknown_features_and_levels_are_refused, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(eligible_leaders_are_not_forgotten, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(the_minimum_of_the_file_becomes_the_clusters, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(who_was_eligible_under_a_higher_minimum_ceases_to_be, fixture_setup,
                                        fixture_teardown),
    };

    return cmocka_run_group_tests_name("features", tests, NULL, NULL);
}
