/* Settings that nodes report: what elections make of them, and the internal topics that follow them. */
#include "tests/unit/state/settings/nodes.h"

#include "common/base/ids.h"
#include "common/config/cluster/internal_topics.h"
#include "common/config/cluster/reported_settings.h"
#include "common/config/cluster/topic_config.h"
#include "controller/state/nodes/node_settings.h"
#include "controller/state/partitions/eligible_leaders.h"

#define OFFSETS "__consumer_offsets"
#define TRANSACTIONS "__transaction_state"

/* The topic "t" on nodes 1 and 2 with a minimum of two, so that a fenced node is eligible. */
static void create_pair(struct fixture *fixture)
{
    must_create_replicated(fixture, "t", 1, 2);
    must_set_config(fixture, CONFIG_TOPIC, "t", MIN_INSYNC_REPLICAS, "2");
}

static bool is_eligible(const struct fixture *fixture, int32_t id)
{
    const struct partition_image partition = partition_of(fixture, "t", 0);

    return ids_have(partition.elr, partition.elr_count, id);
}

static bool eligible_after_power_cut(struct fixture *fixture, int32_t id)
{
    heartbeat(fixture, id, true, false);
    assert_true(is_eligible(fixture, id));
    assert_int_equal(register_with(fixture, id, AFTER_POWER_CUT, NULL, NULL), ERROR_NONE);
    return is_eligible(fixture, id);
}

static void confirm_mark(struct fixture *fixture, int32_t id, int64_t mark)
{
    struct broker_heartbeat_request request;
    struct broker_heartbeat_response response;

    broker_heartbeat_request_init(&request);
    request.broker_id = id;
    request.broker_epoch = image_broker(fixture->image, id)->epoch;
    request.synced_mark = mark;
    broker_table_heartbeat(decide(fixture), &fixture->heartbeats, fixture->now_ns, &request, &response);
    commit(fixture);
}

static enum topic_durability described_class(const struct fixture *fixture, const char *topic)
{
    return topic_config_durability(&(struct topic_config_sources){
        .image = fixture->image, .config = fixture->config, .broker_id = -1, .topic = string_of(topic)});
}

static void the_class_in_the_file_that_a_node_ran_with_decides(void **state)
{
    struct fixture *fixture = *state;

    start_with(fixture, 1, 2, REPORTED_DURABILITY, "memory");
    create_pair(fixture);
    assert_int_equal(described_class(fixture, "t"), TOPIC_DURABILITY_MEMORY);
    assert_false(eligible_after_power_cut(fixture, 1));
}

/* Registers another process of node 1, which had the epoch `previous` and has the metadata up to `offset`. */
static int16_t register_after(struct fixture *fixture, int64_t previous, int64_t offset)
{
    const struct decision *decision = decide(fixture);
    struct broker_registration_request request = registration_of(fixture, 1, (uint8_t)fixture->seed);
    struct broker_registration_response response;

    request.settings_count = 0;
    request.previous_broker_epoch = previous;
    request.metadata_offset = offset;
    heartbeat_table_remove(&fixture->heartbeats, 1);
    broker_table_register(decision, CLUSTER, &fixture->heartbeats, fixture->now_ns, &request, &response);
    commit(fixture);
    return response.error_code;
}

static void a_delayed_registration_is_not_a_power_cut(void **state)
{
    struct fixture *fixture = *state;
    int64_t old_epoch;
    int64_t old_offset;

    start_with(fixture, 1, 2, REPORTED_DURABILITY, "memory");
    create_pair(fixture);
    old_epoch = image_broker(fixture->image, 1)->epoch;
    old_offset = image_offset(fixture->image);
    heartbeat(fixture, 1, true, false);
    assert_int_equal(register_with(fixture, 1, AFTER_KILL, REPORTED_DURABILITY, "memory"), ERROR_NONE);
    assert_int_equal(register_after(fixture, old_epoch, old_offset), ERROR_STALE_BROKER_EPOCH);
    assert_true(is_eligible(fixture, 1));
    /* A live node with that epoch, restored from a backup for example, has indeed lost records. */
    assert_int_equal(register_after(fixture, old_epoch, image_offset(fixture->image)), ERROR_NONE);
    assert_false(is_eligible(fixture, 1));
}

/* The first process after a power cut has neither an epoch nor metadata. Its successors have caught up since. */
static void a_delayed_registration_without_an_epoch_is_not_a_second_power_cut(void **state)
{
    struct fixture *fixture = *state;
    int64_t epoch;

    start_with(fixture, 1, 2, REPORTED_DURABILITY, "memory");
    create_pair(fixture);
    heartbeat(fixture, 1, true, false);
    epoch = image_broker(fixture->image, 1)->epoch;
    assert_int_equal(register_after(fixture, -1, -1), ERROR_STALE_BROKER_EPOCH);
    assert_true(is_eligible(fixture, 1));
    assert_int_equal(register_after(fixture, -1, epoch - 1), ERROR_STALE_BROKER_EPOCH);
    assert_int_equal(image_broker(fixture->image, 1)->epoch, epoch);
    /* A live process fetches the metadata and asks again. */
    assert_int_equal(register_after(fixture, -1, epoch), ERROR_NONE);
    assert_false(is_eligible(fixture, 1));
}

static void the_class_in_the_controllers_file_does_not_decide(void **state)
{
    struct fixture *fixture = *state;

    fixture_configure(fixture, "log.durability=memory", NULL);
    start_with(fixture, 1, 2, NULL, NULL);
    create_pair(fixture);
    assert_int_equal(described_class(fixture, "t"), TOPIC_DURABILITY_FSYNC);
    assert_true(eligible_after_power_cut(fixture, 1));
}

static void a_dynamic_class_counts_for_its_node_only(void **state)
{
    struct fixture *fixture = *state;

    start_with(fixture, 1, 2, NULL, NULL);
    create_pair(fixture);
    must_set_config(fixture, CONFIG_BROKER, "1", REPORTED_DURABILITY, "interval");
    assert_false(eligible_after_power_cut(fixture, 1));
    assert_true(eligible_after_power_cut(fixture, 2));
}

static void a_stronger_class_counts_once_the_node_has_synced(void **state)
{
    struct fixture *fixture = *state;
    int64_t first;

    start_with(fixture, 1, 2, NULL, NULL);
    create_pair(fixture);
    must_set_config(fixture, CONFIG_TOPIC, "t", "durability", "memory");
    must_set_config(fixture, CONFIG_TOPIC, "t", "durability", "fsync");
    first = reported_number(fixture->image, 1, REPORTED_UNSYNCED_MARK);
    must_set_config(fixture, CONFIG_TOPIC, "t", "durability", NULL);
    must_set_config(fixture, CONFIG_BROKER, "", REPORTED_DURABILITY, "memory");
    must_set_config(fixture, CONFIG_BROKER, "", REPORTED_DURABILITY, NULL);
    confirm_mark(fixture, 1, first); /* too old */
    confirm_mark(fixture, 2, reported_number(fixture->image, 2, REPORTED_UNSYNCED_MARK));
    assert_false(eligible_after_power_cut(fixture, 1));
    assert_true(eligible_after_power_cut(fixture, 2));
}

static void a_class_that_changes_while_a_node_is_down_does_not_save_it(void **state)
{
    struct fixture *fixture = *state;

    start_with(fixture, 1, 2, REPORTED_DURABILITY, "memory");
    create_pair(fixture);
    heartbeat(fixture, 1, true, false);
    must_set_config(fixture, CONFIG_TOPIC, "t", "durability", "fsync");
    assert_false(eligible_after_power_cut(fixture, 1));
}

static void a_power_cut_soon_after_a_restart_with_a_stronger_file_is_a_loss(void **state)
{
    struct fixture *fixture = *state;

    start_with(fixture, 1, 2, REPORTED_DURABILITY, "memory");
    create_pair(fixture);
    register_with(fixture, 1, AFTER_KILL, NULL, NULL);
    assert_false(eligible_after_power_cut(fixture, 1));
}

static void a_node_that_reports_for_the_first_time_is_judged_by_its_report(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 2);
    create_pair(fixture);
    heartbeat(fixture, 1, true, false);
    register_with(fixture, 1, AFTER_POWER_CUT, REPORTED_DURABILITY, "memory");
    assert_false(is_eligible(fixture, 1));
}

static void an_unregistered_node_that_returns_may_have_lost_its_cache(void **state)
{
    struct fixture *fixture = *state;
    struct unregister_broker_response response;

    start_with(fixture, 1, 2, REPORTED_DURABILITY, "memory");
    create_pair(fixture);
    broker_table_unregister(decide(fixture), &(struct unregister_broker_request){.broker_id = 1}, &response);
    commit(fixture);
    register_with(fixture, 1, AFTER_POWER_CUT, NULL, NULL);
    assert_false(is_eligible(fixture, 1));
}

static void the_highest_minimum_in_the_files_counts_for_all(void **state)
{
    struct fixture *fixture = *state;

    start_with(fixture, 1, 1, NULL, NULL);
    start_with(fixture, 2, 2, REPORTED_MIN_ISR, "2");
    must_create_replicated(fixture, "t", 1, 2);
    assert_int_equal(topic_config_integer(&(struct topic_config_sources){.image = fixture->image,
                                                                         .config = fixture->config,
                                                                         .broker_id = 1,
                                                                         .topic = STRING("t")},
                                          MIN_INSYNC_REPLICAS),
                     2);
    heartbeat(fixture, 1, true, false);
    assert_true(is_eligible(fixture, 1));
    /* A node of an earlier release would commit by a minimum of its own. */
    register_node(fixture, 3, 0);
    upkeep(fixture);
    assert_int_equal(eligible_leaders_minimum(decide(fixture), NULL), MIN_ISR_UNSET);
    assert_false(is_eligible(fixture, 1));
}

static void a_bad_value_is_refused_and_an_unknown_key_ignored(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(register_with(fixture, 1, AFTER_POWER_CUT, REPORTED_MIN_ISR, "0"), ERROR_INVALID_REGISTRATION);
    assert_int_equal(register_with(fixture, 1, AFTER_POWER_CUT, "of.a.later.release", "x"), ERROR_NONE);
    assert_null(reported_value(fixture->image, 1, "of.a.later.release").data);
}

static void an_internal_topic_grows_as_nodes_join(void **state)
{
    struct fixture *fixture = *state;
    struct internal_strength strength;

    start_with(fixture, 1, 1, NULL, NULL);
    must_create_replicated(fixture, TRANSACTIONS, 1, 1);
    assert_true(internal_topic_strength(fixture->image, 1, &strength));
    assert_int_equal(strength.replicas_wanted, 1);
    register_with(fixture, 2, AFTER_POWER_CUT, NULL, NULL);
    upkeep(fixture);
    assert_int_equal(partition_of(fixture, TRANSACTIONS, 0).replica_count, 1); /* node 2 is fenced */
    start_with(fixture, 2, 4, NULL, NULL);
    assert_int_equal(partition_of(fixture, TRANSACTIONS, 0).adding_count, 2);
    assert_true(internal_topic_strength(fixture->image, 1, &strength));
    assert_int_equal(strength.replicas, 1);
    assert_int_equal(strength.replicas_wanted, 3);
    assert_int_equal(strength.minimum, 1);
    catch_up(fixture, TRANSACTIONS);
    assert_true(internal_topic_strength(fixture->image, 1, &strength));
    assert_int_equal(strength.replicas, 3);
    assert_int_equal(strength.minimum, 2);
    internal_topics_grow(decide(fixture));
    assert_int_equal(fixture->records.count, 0);
}

static void an_internal_topic_keeps_the_factor_and_the_class_that_were_asked_for(void **state)
{
    struct fixture *fixture = *state;

    start_with(fixture, 1, 3, REPORTED_OFFSETS_FACTOR, "1");
    must_create_replicated(fixture, OFFSETS, 1, 1);
    must_set_config(fixture, CONFIG_BROKER, "", REPORTED_DURABILITY, "memory");
    upkeep(fixture);
    assert_int_equal(partition_of(fixture, OFFSETS, 0).replica_count, 1);
    assert_int_equal(described_class(fixture, OFFSETS), TOPIC_DURABILITY_FSYNC);
    must_set_config(fixture, CONFIG_TOPIC, OFFSETS, "durability", "interval");
    upkeep(fixture);
    assert_int_equal(described_class(fixture, OFFSETS), TOPIC_DURABILITY_INTERVAL);
}

static void an_internal_topic_gets_no_more_partitions(void **state)
{
    struct fixture *fixture = *state;
    struct create_partitions_request_topics topic = {.name = STRING(OFFSETS), .count = 3, .assignments_count = -1};
    struct create_partitions_response response;

    start_nodes(fixture, 1);
    must_create(fixture, OFFSETS, 2);
    topic_table_grow(decide(fixture), &(struct create_partitions_request){.topics_count = 1, .topics = &topic},
                     &response);
    assert_int_equal(response.results[0].error_code, ERROR_INVALID_TOPIC_EXCEPTION);
    assert_int_equal(fixture->records.count, 0);
}

/* Whether node 2 stays eligible when one request removes the topic's minimum of 2 and changes the cluster's. */
static bool eligible_after_both(struct fixture *fixture, bool topic_first, const char *before, const char *after)
{
    struct incremental_alter_configs_request_resources_configs configs[] = {
        {.name = STRING(MIN_INSYNC_REPLICAS), .config_operation = 1},
        {.name = STRING(MIN_INSYNC_REPLICAS), .value = string_of(after)}};
    struct incremental_alter_configs_request_resources rows[2];
    struct incremental_alter_configs_response response;

    rows[!topic_first] = (struct incremental_alter_configs_request_resources){
        .resource_type = CONFIG_TOPIC, .resource_name = STRING("t"), .configs_count = 1, .configs = &configs[0]};
    rows[topic_first] = (struct incremental_alter_configs_request_resources){
        .resource_type = CONFIG_BROKER, .resource_name = STRING(""), .configs_count = 1, .configs = &configs[1]};
    must_set_config(fixture, CONFIG_BROKER, "", MIN_INSYNC_REPLICAS, before);
    heartbeat(fixture, 2, true, false);
    assert_true(is_eligible(fixture, 2));
    config_table_alter(decide(fixture),
                       &(struct incremental_alter_configs_request){.resources_count = 2, .resources = rows}, &response);
    commit(fixture);
    return is_eligible(fixture, 2);
}

static void a_topic_that_loses_its_minimum_follows_a_lower_one_of_the_same_request(void **state)
{
    start_with(*state, 1, 2, NULL, NULL);
    create_pair(*state);
    assert_false(eligible_after_both(*state, true, "2", "1"));
}

static void a_topic_that_loses_its_minimum_follows_a_higher_one_of_the_same_request(void **state)
{
    start_with(*state, 1, 2, NULL, NULL);
    create_pair(*state);
    assert_true(eligible_after_both(*state, false, "1", "2"));
}

int run_node_setting_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_class_in_the_file_that_a_node_ran_with_decides, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_delayed_registration_is_not_a_power_cut, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(a_delayed_registration_without_an_epoch_is_not_a_second_power_cut,
                                        fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(the_class_in_the_controllers_file_does_not_decide, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_dynamic_class_counts_for_its_node_only, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(a_stronger_class_counts_once_the_node_has_synced, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_class_that_changes_while_a_node_is_down_does_not_save_it, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_power_cut_soon_after_a_restart_with_a_stronger_file_is_a_loss, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_node_that_reports_for_the_first_time_is_judged_by_its_report, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(an_unregistered_node_that_returns_may_have_lost_its_cache, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(the_highest_minimum_in_the_files_counts_for_all, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_topic_that_loses_its_minimum_follows_a_lower_one_of_the_same_request,
                                        fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(a_topic_that_loses_its_minimum_follows_a_higher_one_of_the_same_request,
                                        fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(a_bad_value_is_refused_and_an_unknown_key_ignored, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(an_internal_topic_grows_as_nodes_join, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(an_internal_topic_keeps_the_factor_and_the_class_that_were_asked_for,
                                        fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(an_internal_topic_gets_no_more_partitions, fixture_setup, fixture_teardown),
    };

    return cmocka_run_group_tests_name("node settings", tests, NULL, NULL);
}
