/* A group skips no records of added partitions, and keeps its offsets as long as their topic keeps records. */
#include "tests/unit/server/group/offsets_fixture.h"

#include "common/config/node_config.h"
#include "common/metadata/features.h"

static void raise_defaults_level(struct fixture *fixture)
{
    struct feature_level_record *level = record_list_add(&fixture->box.maker.records, METADATA_FEATURE_LEVEL_RECORD);

    level->name = STRING(FEATURE_DEFAULTS);
    level->feature_level = 1;
    box_tell(&fixture->box);
    group_service_on_image(service(fixture));
    world_sleep(&fixture->box.world, NS_PER_SECOND);
}

static void add_partition(struct fixture *fixture, int32_t partition)
{
    maker_add_partition(&fixture->box.maker, fixture->topic, partition, 7);
    box_tell(&fixture->box);
}

/* The partitions' leader never answers, so the response for an implied offset comes after a timeout. */
static void assert_position(struct fixture *fixture, int32_t partition, int64_t offset)
{
    for (int i = 0; i < 2; i++) {
        send_fetch(fixture, partition);
        world_sleep(&fixture->box.world, 2 * NS_PER_SECOND);
        assert_int_equal(take_fetch(fixture), offset);
        change_coordinator(fixture);
    }
}

static void delete_offset(struct fixture *fixture, int32_t partition)
{
    struct offset_delete_request_topics_partitions row = {.partition_index = partition};
    struct offset_delete_request_topics topic = {.name = STRING("events"), .partitions = &row, .partitions_count = 1};
    const struct offset_delete_request request = {.group_id = STRING("g"), .topics = &topic, .topics_count = 1};
    struct offset_delete_response response;

    box_ask(&fixture->box, fixture->stream, API_OFFSET_DELETE, 0, &request, &fixture->arena, &response);
    assert_int_equal(response.error_code, ERROR_NONE);
    assert_int_equal(response.topics[0].partitions[0].error_code, ERROR_NONE);
}

static void only_partitions_added_after_the_first_commit_start_at_the_beginning(void **state)
{
    struct fixture *fixture = *state;

    raise_defaults_level(fixture);
    add_partition(fixture, PARTITIONS);
    commit(fixture, 0, 5);
    add_partition(fixture, PARTITIONS + 1);
    commit(fixture, 0, 6);
    assert_position(fixture, 1, -1);
    assert_position(fixture, PARTITIONS, -1);
    assert_position(fixture, PARTITIONS + 1, 0);
    commit(fixture, PARTITIONS + 1, 9);
    assert_position(fixture, PARTITIONS + 1, 9);
}

static void a_group_without_commits_starts_at_the_beginning_of_added_partitions(void **state)
{
    struct fixture *fixture = *state;
    struct join_group_response joined;

    raise_defaults_level(fixture);
    consumer_heartbeat(fixture, MEMBER_EPOCH_JOIN);
    add_partition(fixture, PARTITIONS);
    change_coordinator(fixture);
    consumer_heartbeat(fixture, -1);
    world_sleep(&fixture->box.world, DAY_NS);
    classic_join(fixture, 4, &joined); /* converts the group, which writes a tombstone for its record */
    assert_position(fixture, PARTITIONS, 0);
    assert_position(fixture, 0, -1);
    world_sleep(&fixture->box.world, LONG_NS);
    assert_position(fixture, PARTITIONS, -1);
    assert_int_equal(delete_group(fixture), ERROR_GROUP_ID_NOT_FOUND);
}

static void a_deleted_or_expired_offset_of_an_added_partition_stays_deleted(void **state)
{
    struct fixture *fixture = *state;

    raise_defaults_level(fixture);
    commit(fixture, 0, 5);
    for (int32_t i = 0; i < 4; i++) {
        add_partition(fixture, PARTITIONS + i);
    }
    commit(fixture, PARTITIONS, 7);
    commit(fixture, PARTITIONS + 3, 7);
    delete_offset(fixture, PARTITIONS);
    delete_offset(fixture, PARTITIONS + 2);
    assert_position(fixture, PARTITIONS, -1);
    assert_position(fixture, PARTITIONS + 2, -1);
    world_sleep(&fixture->box.world, 4 * DAY_NS);
    commit(fixture, 0, 6);
    world_sleep(&fixture->box.world, 4 * DAY_NS);
    assert_position(fixture, PARTITIONS + 3, -1);
    assert_position(fixture, PARTITIONS + 1, 0);
}

static void a_group_that_has_stopped_reading_gets_no_added_partitions(void **state)
{
    struct fixture *fixture = *state;

    raise_defaults_level(fixture);
    commit(fixture, 0, 5);
    delete_offset(fixture, 0);
    add_partition(fixture, PARTITIONS);
    assert_position(fixture, PARTITIONS, -1);
    commit(fixture, 0, 5);
    add_partition(fixture, PARTITIONS + 1);
    assert_int_equal(delete_group(fixture), ERROR_NONE);
    assert_position(fixture, PARTITIONS + 1, -1);
    assert_int_equal(delete_group(fixture), ERROR_GROUP_ID_NOT_FOUND);
}

static void a_topic_that_is_created_again_has_no_added_partitions(void **state)
{
    struct fixture *fixture = *state;

    raise_defaults_level(fixture);
    commit(fixture, 0, 5);
    recreate_topic(fixture);
    add_partition(fixture, 2);
    assert_position(fixture, PARTITIONS, -1);
    commit(fixture, 0, 1);
    add_partition(fixture, 3);
    assert_position(fixture, 2, -1);
    assert_position(fixture, 3, 0);
}

static void note_added_offset(void *context, struct string group UNUSED, const struct committed_topic *topic UNUSED,
                              const struct committed_offset *offset)
{
    *(int *)context += offset->partition >= PARTITIONS && offset->offset == 0 ? 1 : 0;
}

static int added_partitions_with_lag(struct fixture *fixture)
{
    int added = 0;

    group_service_begin_scan(service(fixture));
    assert_false(group_service_scan_offsets(
        service(fixture), &(struct offset_scan){.offset = note_added_offset, .context = &added}, 4 * PARTITIONS));
    return added;
}

static void a_stopped_group_gets_its_baseline_with_the_upgrade_and_has_lag(void **state)
{
    struct fixture *fixture = *state;

    commit(fixture, 0, 5);
    add_partition(fixture, PARTITIONS);
    assert_position(fixture, PARTITIONS, -1);
    raise_defaults_level(fixture);
    add_partition(fixture, PARTITIONS + 1);
    assert_position(fixture, PARTITIONS, -1);
    assert_position(fixture, PARTITIONS + 1, 0);
    assert_int_equal(added_partitions_with_lag(fixture), 0); /* the group may read only partitions that it chooses */
    for (int32_t i = 1; i <= PARTITIONS; i++) {
        commit(fixture, i, 5);
    }
    assert_int_equal(added_partitions_with_lag(fixture), 1);
}

static void assert_offset_lasts(struct fixture *fixture, const char *key, const char *value, uint64_t days)
{
    maker_add_config(&fixture->box.maker, CONFIG_TOPIC, "events", key, value);
    box_tell(&fixture->box);
    commit(fixture, 0, 5);
    /* The jump saves running the node's periodic timers for up to a year. */
    fixture->box.world.now_ns += (days * DAY_NS) - (2 * HOUR_NS);
    world_sleep(&fixture->box.world, HOUR_NS);
    assert_int_equal(committed(fixture, 0), 5);
    world_sleep(&fixture->box.world, 2 * HOUR_NS);
    assert_int_equal(committed(fixture, 0), -1);
}

static void an_offset_lasts_as_long_as_the_records_of_its_topic(void **state)
{
    struct fixture *fixture = *state;

    assert_offset_lasts(fixture, "retention.ms", "864000000", 7);
    raise_defaults_level(fixture);
    assert_offset_lasts(fixture, "retention.ms", "864000000", 10);
    assert_offset_lasts(fixture, "retention.ms", "-1", 365);
    assert_offset_lasts(fixture, "retention.ms", "1000", 7);
    assert_offset_lasts(fixture, "cleanup.policy", "compact", 365);
}

static void a_given_retention_of_offsets_applies_to_every_topic(void **state)
{
    static const char *const settings[] = {"node.id=1", "controller.quorum.voters=1@localhost:9093", "log.dirs=/a",
                                           "offsets.retention.minutes=10080"};
    const struct config_inputs inputs = {.settings = settings, .setting_count = ARRAY_COUNT(settings)};
    struct fixture *fixture = *state;
    struct config_problem problem;
    struct config *config;

    assert_int_equal(config_read(node_config_schema(), &inputs, &config, &problem), STATUS_OK);
    service(fixture)->config = config;
    raise_defaults_level(fixture);
    assert_offset_lasts(fixture, "retention.ms", "-1", 7);
    service(fixture)->config = fixture->box.config;
    config_destroy(config);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_partitions_added_after_the_first_commit_start_at_the_beginning),
        TEST(a_group_without_commits_starts_at_the_beginning_of_added_partitions),
        TEST(a_deleted_or_expired_offset_of_an_added_partition_stays_deleted),
        TEST(a_group_that_has_stopped_reading_gets_no_added_partitions),
        TEST(a_topic_that_is_created_again_has_no_added_partitions),
        TEST(a_stopped_group_gets_its_baseline_with_the_upgrade_and_has_lag),
        TEST(an_offset_lasts_as_long_as_the_records_of_its_topic),
        TEST(a_given_retention_of_offsets_applies_to_every_topic),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
