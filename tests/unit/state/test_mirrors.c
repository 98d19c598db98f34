/* Links and mirrors in the controller: states, epochs, stale changes, rights, and the guards of other requests. */
#include "tests/unit/state/fixture.h"

#include "common/metadata/dead_letter_owner.h"
#include "common/base/buffer.h"
#include "common/config/cluster/cluster_acls.h"
#include "common/config/cluster/reported_settings.h"
#include "controller/state/migration.h"
#include "controller/state/mirror/mirror_table.h"
#include "controller/state/restore.h"

#include "wire/update_features.h"

#define LINK STRING("old")
#define SOURCE STRING("source")
#define SOURCE_EPOCH 7

static struct incremental_alter_configs_response decide_changes(struct fixture *fixture, struct mirror_change *changes,
                                                                int32_t count)
{
    const struct incremental_alter_configs_request request = {.mirror_changes = changes, .mirror_changes_count = count};
    struct incremental_alter_configs_response response;

    mirror_table_alter(&fixture->decision, CLUSTER, &request, &response);
    assert_int_equal(response.mirror_results_count, count);
    return response;
}

/* Sends one change as `rights`, and commits. */
static int16_t send_as(struct fixture *fixture, const struct acl_view *rights, struct mirror_change change)
{
    struct mirror_change_result result;

    decide(fixture);
    fixture->decision.rights = rights;
    result = decide_changes(fixture, &change, 1).mirror_results[0];
    assert_int_equal(result.error_code != ERROR_NONE, result.error_message.size > 0);
    assert_true(result.error_code == ERROR_NONE || fixture->records.count == 0);
    commit(fixture);
    return result.error_code;
}

static int16_t send_change(struct fixture *fixture, struct mirror_change change)
{
    return send_as(fixture, NULL, change);
}

static int16_t change_patterns(struct fixture *fixture, enum mirror_operation operation, const char *link,
                               const char *text)
{
    struct mirror_pattern pattern = {.text = string_of(text), .from_ms = -1};
    struct mirror_change change = mirror_link_change(operation, string_of(link));

    change.topics = &pattern;
    change.topics_count = text != NULL;
    return send_change(fixture, change);
}

static struct mirror_change creation(const char *name, int32_t partitions)
{
    struct mirror_change change = mirror_link_change(MIRROR_CREATE, LINK);

    change.topic = string_of(name);
    change.source_cluster_id = SOURCE;
    change.source_id = uuid_of(9);
    change.source_epoch = SOURCE_EPOCH;
    change.partition_count = partitions;
    return change;
}

static struct mirror_topic stored(const struct fixture *fixture, const char *name)
{
    struct mirror_topic topic;

    (void)mirror_topic_find(fixture->image, string_of(name), &topic);
    return topic;
}

/* Built on the present state, and borrowing nothing from the image. */
static struct mirror_change change_of(const struct fixture *fixture, enum mirror_operation operation, const char *name)
{
    const struct mirror_topic topic = stored(fixture, name);
    struct mirror_change change = mirror_topic_change(operation, &topic);

    change.link = LINK;
    change.topic = string_of(name);
    change.timeout_ms = 1000;
    change.leader_epoch = partition_of(fixture, name, 0).leader_epoch;
    return change;
}

static int16_t operate(struct fixture *fixture, enum mirror_operation operation, const char *name)
{
    return send_change(fixture, change_of(fixture, operation, name));
}

static int16_t stop_partition(struct fixture *fixture, enum mirror_stop reason)
{
    struct mirror_change change = change_of(fixture, MIRROR_STOP, "a");

    change.partition.stop = (int8_t)reason;
    change.partition.stop_offset = 42;
    return send_change(fixture, change);
}

static struct mirror_partition stored_partition(const struct fixture *fixture)
{
    struct mirror_partition partition;

    (void)mirror_partition_find(fixture->image, STRING("a"), 0, &partition);
    return partition;
}

static bool is_selected(const struct fixture *fixture, const char *name)
{
    return mirror_link_selecting(fixture->image, string_of(name)).data != NULL;
}

static int16_t set_config(struct fixture *fixture, int8_t type, const char *name, const char *key, const char *value)
{
    struct incremental_alter_configs_request_resources_configs config = {.name = string_of(key),
                                                                         .value = string_of(value)};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = type, .resource_name = string_of(name), .configs_count = 1, .configs = &config};
    const struct incremental_alter_configs_request request = {.resources_count = 1, .resources = &resource};
    struct incremental_alter_configs_response response;

    config_table_alter(decide(fixture), &request, &response);
    commit(fixture);
    return response.responses[0].error_code;
}

static int16_t grow_by_hand(struct fixture *fixture, int32_t count)
{
    struct create_partitions_request_topics topic = {.name = STRING("a"), .count = count, .assignments_count = -1};
    struct create_partitions_response response;

    topic_table_grow(decide(fixture), &(struct create_partitions_request){.topics_count = 1, .topics = &topic},
                     &response);
    commit(fixture);
    return response.results[0].error_code;
}

/* Three nodes, the link "old" for all topics, and its mirror "a" with two partitions. */
static int mirror_setup(void **state)
{
    fixture_setup(state);
    start_nodes(*state, 3);
    fixture_configure(*state, "default.replication.factor=3", NULL);
    assert_int_equal(change_patterns(*state, MIRROR_ADD, "old", "*"), ERROR_NONE);
    assert_int_equal(send_change(*state, creation("a", 2)), ERROR_NONE);
    return 0;
}

static void a_mirror_is_created_with_its_state_and_epochs(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_pattern pattern = {.text = STRING("b*"), .from_ms = 5000};
    struct mirror_change_configs config = {.name = STRING("retention.ms"), .value = STRING("-1")};
    struct mirror_change changes[] = {mirror_link_change(MIRROR_ADD, LINK), creation("b", 1), creation("b", 1)};

    changes[0].topics = &pattern;
    changes[0].topics_count = 1;
    changes[0].existing_topics = &(struct mirror_change_existing_topics){.name = STRING("b"), .partition_count = 1};
    changes[0].existing_topics_count = 1;
    changes[1].configs = &config;
    changes[1].configs_count = 1;
    decide(fixture);
    assert_int_equal(decide_changes(fixture, changes, 3).mirror_results[2].error_code, ERROR_NONE);
    commit(fixture);
    assert_int_equal(stored(fixture, "b").state, MIRROR_COPYING);
    assert_int_equal(stored(fixture, "b").from_ms, 5000);
    assert_int_equal(stored(fixture, "a").from_ms, -1);
    assert_true(uuid_equal(stored(fixture, "b").source_id, uuid_of(9)));
    assert_false(uuid_equal(stored(fixture, "b").id, uuid_of(9)));
    assert_int_equal(partition_of(fixture, "b", 0).leader_epoch, SOURCE_EPOCH + MIRROR_EPOCH_LEAD);
    assert_int_equal(partition_of(fixture, "b", 0).replica_count, 3);
    assert_true(string_is(image_config(fixture->image, CONFIG_TOPIC, STRING("b"), config.name), "-1"));
    assert_int_equal(image_config_count(fixture->image, CONFIG_TOPIC, STRING("b")), 1);
}

static void a_start_time_spares_later_topics_and_partitions(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_pattern pattern = {.text = STRING("b*"), .from_ms = 5000};
    struct mirror_change_existing_topics existing = {.name = STRING("before"), .partition_count = 1};
    struct mirror_change later = creation("b-later", 1);
    struct mirror_change change = mirror_link_change(MIRROR_ADD, LINK);
    struct mirror_partition partition;

    change.topics = &pattern;
    change.topics_count = 1;
    /* A request that does not name the topics that exist. */
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    assert_int_equal(send_change(fixture, creation("b-first", 1)), ERROR_NONE);
    decide(fixture);
    fixture->decision.now_ms += 60000;
    assert_int_equal(decide_changes(fixture, &later, 1).mirror_results[0].error_code, ERROR_NONE);
    commit(fixture);
    assert_int_equal(stored(fixture, "b-first").from_ms, 5000);
    assert_int_equal(stored(fixture, "b-later").from_ms, -1);
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    change.existing_topics = &existing;
    change.existing_topics_count = 1;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    assert_int_equal(send_change(fixture, creation("backfill", 1)), ERROR_NONE);
    assert_int_equal(send_change(fixture, creation("before", 2)), ERROR_NONE);
    assert_int_equal(stored(fixture, "backfill").from_ms, -1);
    assert_int_equal(stored(fixture, "before").from_ms, 5000);
    change = change_of(fixture, MIRROR_GROW, "before");
    change.partition_count = 3;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    change = change_of(fixture, MIRROR_NOTE, "before");
    change.partition.index = 2;
    change.partition.start_offset = 7;
    change.leader_epoch = partition_of(fixture, "before", 2).leader_epoch;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    assert_false(mirror_partition_find(fixture->image, existing.name, 0, &partition));
    for (int32_t i = 1; i < 3; i++) {
        assert_true(mirror_partition_find(fixture->image, existing.name, i, &partition));
        assert_int_equal(partition.start_offset, 0);
    }
}

static void an_accepted_risk_covers_partitions_that_have_not_stopped_yet(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_change change = change_of(fixture, MIRROR_NOTE, "a");
    struct mirror_partition other;

    change.partition.index = 1;
    change.partition.synced_end = 9;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    for (int compacted = 0; compacted <= 1; compacted++) {
        assert_int_equal(stop_partition(fixture, compacted ? MIRROR_STOP_COMPACTED : MIRROR_STOP_DIVERGED), ERROR_NONE);
        change = change_of(fixture, MIRROR_RESUME, "a");
        change.force = true;
        assert_int_equal(send_change(fixture, change), ERROR_NONE);
        assert_true(mirror_partition_find(fixture->image, STRING("a"), 1, &other));
        assert_int_equal(other.synced_end, compacted ? -1 : 9);
    }
}

static void wrong_mirrors_are_not_created(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_change_configs config = {.name = STRING("remote.log.copy.disable"), .value = STRING("false")};
    struct mirror_change change = creation("b", 1);

    must_create(fixture, "local", 1);
    assert_int_equal(send_change(fixture, creation("local", 1)), ERROR_TOPIC_ALREADY_EXISTS);
    assert_int_equal(change_patterns(fixture, MIRROR_ADD, "old", "local"), ERROR_TOPIC_ALREADY_EXISTS);
    assert_int_equal(send_change(fixture, creation("__consumer_offsets", 1)), ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(send_change(fixture, creation("b", MIRROR_PARTITIONS_MAX + 1)), ERROR_INVALID_PARTITIONS);
    assert_int_equal(send_change(fixture, creation("b", -1)), ERROR_INVALID_PARTITIONS);
    change.source_cluster_id = STRING("another");
    assert_int_equal(send_change(fixture, change), ERROR_INCONSISTENT_CLUSTER_ID);
    change.operation = MIRROR_SET;
    assert_int_equal(send_change(fixture, change), ERROR_INCONSISTENT_CLUSTER_ID);
    change = creation("b", 1);
    change.source_epoch = INT32_MAX;
    assert_int_equal(send_change(fixture, change), ERROR_INVALID_REQUEST);
    change = creation("b", 1);
    change.configs = &config;
    change.configs_count = 1;
    assert_int_equal(send_change(fixture, change), ERROR_INVALID_CONFIG);
    /* A second link that matches the same name, and one that leads to this cluster. */
    assert_int_equal(change_patterns(fixture, MIRROR_ADD, "new", "a"), ERROR_TOPIC_ALREADY_EXISTS);
    assert_int_equal(change_patterns(fixture, MIRROR_ADD, "new", "*"), ERROR_NONE);
    change = creation("a", 2);
    change.link = STRING("new");
    assert_int_equal(send_change(fixture, change), ERROR_TOPIC_ALREADY_EXISTS);
    change.topic = STRING("b");
    change.source_cluster_id = CLUSTER;
    assert_int_equal(send_change(fixture, change), ERROR_INVALID_REQUEST);
    assert_int_equal(change_patterns(fixture, MIRROR_ADD, "../x", "*"), ERROR_INVALID_REQUEST);
    assert_int_equal(change_patterns(fixture, MIRROR_ADD, "old", "a|b"), ERROR_INVALID_TOPIC_EXCEPTION);
    assert_int_equal(change_patterns(fixture, MIRROR_ADD, "old", "__*"), ERROR_INVALID_TOPIC_EXCEPTION);
    assert_int_equal(change_patterns(fixture, MIRROR_SET, "none", NULL), ERROR_RESOURCE_NOT_FOUND);
    assert_int_equal(change_patterns(fixture, MIRROR_OPERATION_COUNT, "old", NULL), ERROR_INVALID_REQUEST);
}

static void only_the_current_attempt_promotes(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_change complete;
    struct mirror_change grow;

    assert_int_equal(operate(fixture, MIRROR_COMPLETE, "a"), ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(operate(fixture, MIRROR_PROMOTE, "a"), ERROR_NONE);
    assert_int_equal(stored(fixture, "a").deadline_ms, fixture->decision.now_ms + 1000);
    complete = change_of(fixture, MIRROR_COMPLETE, "a");
    assert_int_equal(operate(fixture, MIRROR_CANCEL, "a"), ERROR_NONE);
    assert_int_equal(stored(fixture, "a").state, MIRROR_COPYING);
    assert_int_equal(operate(fixture, MIRROR_PROMOTE, "a"), ERROR_NONE);
    assert_int_equal(send_change(fixture, complete), ERROR_INVALID_UPDATE_VERSION);
    /* The source gains a partition while the agent's request is on its way. */
    complete = change_of(fixture, MIRROR_COMPLETE, "a");
    grow = change_of(fixture, MIRROR_GROW, "a");
    grow.partition_count = 3;
    grow.source_epoch = 5000;
    decide(fixture);
    fixture->decision.now_ms += 60000; /* a clock that jumps must not change the timeout */
    assert_int_equal(decide_changes(fixture, &grow, 1).mirror_results[0].error_code, ERROR_NONE);
    commit(fixture);
    assert_int_equal(stored(fixture, "a").deadline_ms - stored(fixture, "a").changed_ms, 1000);
    assert_int_equal(send_change(fixture, complete), ERROR_INVALID_UPDATE_VERSION);
    complete = change_of(fixture, MIRROR_COMPLETE, "a");
    assert_int_equal(send_change(fixture, complete), ERROR_NONE);
    assert_int_equal(send_change(fixture, complete), ERROR_NONE);
    assert_int_equal(send_change(fixture, grow), ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(operate(fixture, MIRROR_RESUME, "a"), ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(operate(fixture, MIRROR_PAUSE, "a"), ERROR_INVALID_UPDATE_VERSION);
    assert_true(stored(fixture, "a").planned);
    assert_int_equal(stored(fixture, "a").own_epoch, 5000 + MIRROR_EPOCH_LEAD + MIRROR_PROMOTION_EPOCH_JUMP);
    /* Later partitions begin in an own epoch too. */
    assert_int_equal(grow_by_hand(fixture, 4), ERROR_NONE);
    for (int32_t i = 0; i < 4; i++) {
        assert_int_equal(partition_of(fixture, "a", i).leader_epoch, stored(fixture, "a").own_epoch);
    }
}

static void raises_and_failovers_change_only_the_epochs(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_change raise = change_of(fixture, MIRROR_RAISE, "a");
    const int32_t first = partition_of(fixture, "a", 1).leader_epoch;
    struct partition_image before;

    raise.source_epoch = SOURCE_EPOCH + 1;
    assert_int_equal(send_change(fixture, raise), ERROR_NONE);
    assert_int_equal(partition_of(fixture, "a", 0).leader_epoch, first);
    raise.source_epoch = SOURCE_EPOCH + MIRROR_EPOCH_LEAD / 2;
    assert_int_equal(send_change(fixture, raise), ERROR_NONE);
    assert_int_equal(partition_of(fixture, "a", 0).leader_epoch, raise.source_epoch + MIRROR_EPOCH_LEAD);
    assert_int_equal(partition_of(fixture, "a", 1).leader_epoch, first);
    heartbeat(fixture, partition_of(fixture, "a", 0).leader, true, false);
    before = partition_of(fixture, "a", 0);
    assert_int_equal(before.leader_epoch, raise.source_epoch + MIRROR_EPOCH_LEAD + 1);
    assert_int_equal(operate(fixture, MIRROR_PAUSE, "a"), ERROR_NONE);
    assert_int_equal(operate(fixture, MIRROR_PROMOTE, "a"), ERROR_POLICY_VIOLATION);
    assert_int_equal(operate(fixture, MIRROR_FAILOVER, "a"), ERROR_NONE);
    assert_int_equal(operate(fixture, MIRROR_FAILOVER, "a"), ERROR_NONE);
    assert_false(stored(fixture, "a").planned);
    assert_int_equal(partition_of(fixture, "a", 0).leader, before.leader);
    assert_int_equal(partition_of(fixture, "a", 0).isr_count, 2);
    assert_int_equal(partition_of(fixture, "a", 0).partition_epoch, before.partition_epoch + 1);
    assert_int_equal(partition_of(fixture, "a", 0).leader_epoch, before.leader_epoch + MIRROR_PROMOTION_EPOCH_JUMP);
    assert_int_equal(send_change(fixture, raise), ERROR_INVALID_UPDATE_VERSION);
}

static void a_stop_stays_until_an_operator_resumes(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_change late = change_of(fixture, MIRROR_STOP, "a");
    struct mirror_change change = late;

    late.partition.stop = change.partition.stop = MIRROR_STOP_DELETED;
    change.leader_epoch--;
    assert_int_equal(send_change(fixture, change), ERROR_FENCED_LEADER_EPOCH);
    assert_int_equal(operate(fixture, MIRROR_PROMOTE, "a"), ERROR_NONE);
    assert_int_equal(stop_partition(fixture, MIRROR_STOP_DIVERGED), ERROR_NONE);
    assert_int_equal(stop_partition(fixture, MIRROR_STOP_BAD_BATCH), ERROR_NONE);
    assert_int_equal(stored(fixture, "a").state, MIRROR_COPYING);
    assert_int_equal(stored_partition(fixture).stop, MIRROR_STOP_DIVERGED);
    assert_int_equal(stored_partition(fixture).stop_offset, 42);
    assert_int_equal(operate(fixture, MIRROR_PROMOTE, "a"), ERROR_POLICY_VIOLATION);
    assert_int_equal(operate(fixture, MIRROR_RESUME, "a"), ERROR_NONE);
    assert_int_equal(send_change(fixture, late), ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(stored_partition(fixture).stop, MIRROR_STOP_NONE);
    change = change_of(fixture, MIRROR_NOTE, "a");
    change.partition.synced_ms = 2;
    change.partition.synced_end = 9;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    change.partition.synced_ms = 1;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    assert_int_equal(stored_partition(fixture).synced_ms, 2);
    assert_int_equal(stored_partition(fixture).synced_end, 9);
    assert_int_equal(stop_partition(fixture, MIRROR_STOP_COMPACTED), ERROR_NONE);
    assert_int_equal(operate(fixture, MIRROR_RESUME, "a"), ERROR_POLICY_VIOLATION);
    change = change_of(fixture, MIRROR_RESUME, "a");
    change.force = true;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    assert_int_equal(stored_partition(fixture).stop, MIRROR_STOP_NONE);
    assert_int_equal(stored_partition(fixture).synced_ms, fixture->decision.now_ms);
    assert_int_equal(stored_partition(fixture).synced_end, -1);
}

static void only_a_stop_for_a_deleted_topic_ends_by_itself(void **state)
{
    struct fixture *fixture = *state;
    const struct uuid undeleted = {.data = {9}};
    struct mirror_change change;

    assert_int_equal(stop_partition(fixture, MIRROR_STOP_DELETED), ERROR_NONE);
    change = change_of(fixture, MIRROR_FOLLOW, "a");
    change.source_id = UUID_ZERO;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    assert_int_equal(stored_partition(fixture).stop, MIRROR_STOP_RECREATED);
    change = change_of(fixture, MIRROR_FOLLOW, "a");
    change.source_id = undeleted;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    assert_int_equal(stored_partition(fixture).stop, MIRROR_STOP_NONE);
    assert_true(uuid_equal(stored(fixture, "a").source_id, undeleted));
    assert_int_equal(stop_partition(fixture, MIRROR_STOP_DIVERGED), ERROR_NONE);
    change = change_of(fixture, MIRROR_FOLLOW, "a");
    change.source_id = undeleted;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    assert_int_equal(stored_partition(fixture).stop, MIRROR_STOP_DIVERGED);
}

/* Only the source can show again that its topic is gone. If it is down, the mirror would count as stalled. */
static void a_resume_does_not_forget_a_deleted_topic(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(stop_partition(fixture, MIRROR_STOP_DELETED), ERROR_NONE);
    for (int force = 0; force <= 1; force++) {
        assert_int_equal(operate(fixture, MIRROR_PAUSE, "a"), ERROR_NONE);
        struct mirror_change change = change_of(fixture, MIRROR_RESUME, "a");

        change.force = force;
        assert_int_equal(send_change(fixture, change), ERROR_NONE);
        assert_int_equal(stored(fixture, "a").state, MIRROR_COPYING);
        assert_int_equal(stored_partition(fixture).stop, MIRROR_STOP_DELETED);
    }
    assert_int_equal(operate(fixture, MIRROR_RESUME, "a"), ERROR_NONE);
}

static int16_t identify(struct fixture *fixture, int64_t history_id)
{
    struct mirror_change change = mirror_link_change(MIRROR_IDENTIFY, LINK);

    change.source_history_id = history_id;
    return send_change(fixture, change);
}

static int64_t stored_history_id(const struct fixture *fixture)
{
    struct mirror_link link;

    assert_true(mirror_link_find(fixture->image, LINK, NULL, &link));
    return link.source_history_id;
}

static void the_history_of_the_source_is_replaced_only_without_mirrors(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(identify(fixture, 0), ERROR_INVALID_REQUEST);
    assert_int_equal(identify(fixture, INT64_MIN), ERROR_NONE);
    assert_int_equal(identify(fixture, INT64_MIN), ERROR_NONE);
    assert_int_equal(identify(fixture, 2), ERROR_INCONSISTENT_CLUSTER_ID);
    assert_int_equal(change_patterns(fixture, MIRROR_ADD, "old", "b"), ERROR_NONE);
    assert_int_equal(stored_history_id(fixture), INT64_MIN);
    assert_int_equal(operate(fixture, MIRROR_FAILOVER, "a"), ERROR_NONE);
    assert_int_equal(identify(fixture, 2), ERROR_NONE);
    assert_int_equal(stored_history_id(fixture), 2);
    assert_int_equal(change_patterns(fixture, MIRROR_ADD, "old", "c"), ERROR_NONE);
    assert_int_equal(stored_history_id(fixture), 0);
}

static void other_requests_cannot_change_what_follows_the_source(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_change_configs config = {.name = STRING("retention.ms"), .value = STRING("5")};
    struct mirror_change change = change_of(fixture, MIRROR_CONFIGURE, "a");
    const char *dead_letters = "errors.deadletterqueue.topic.name";

    change.configs = &config;
    change.configs_count = 1;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    assert_int_equal(grow_by_hand(fixture, 3), ERROR_POLICY_VIOLATION);
    assert_int_equal(set_config(fixture, CONFIG_TOPIC, "a", "retention.ms", "6"), ERROR_POLICY_VIOLATION);
    assert_int_equal(set_config(fixture, CONFIG_TOPIC, "a", "retention.ms", "5"), ERROR_NONE);
    assert_int_equal(set_config(fixture, CONFIG_TOPIC, "a", "min.insync.replicas", "2"), ERROR_NONE);
    assert_int_equal(set_config(fixture, CONFIG_GROUP, "g", dead_letters, "a"), ERROR_POLICY_VIOLATION);
    assert_int_equal(set_config(fixture, CONFIG_MIRROR_TOPIC, "a", "state", "4"), ERROR_INVALID_REQUEST);
    assert_int_equal(operate(fixture, MIRROR_FAILOVER, "a"), ERROR_NONE);
    assert_int_equal(set_config(fixture, CONFIG_TOPIC, "a", "retention.ms", "6"), ERROR_NONE);
    assert_int_equal(set_config(fixture, CONFIG_GROUP, "g", dead_letters, "a"), ERROR_NONE);
    assert_int_equal(send_change(fixture, change), ERROR_INVALID_UPDATE_VERSION);
}

static void a_link_configures_a_group_only_until_the_cut_over(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_change_configs config = {.name = STRING("errors.deadletterqueue.topic.name"), .value = STRING("a")};
    struct mirror_change change = change_of(fixture, MIRROR_CONFIGURE_GROUP, "a");

    change.group_id = STRING("g");
    change.configs = &config;
    change.configs_count = 1;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    assert_true(string_is(image_config(fixture->image, CONFIG_GROUP, change.group_id, config.name), "a"));
    config.value = STRING("");
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    assert_int_equal(image_config_count(fixture->image, CONFIG_GROUP, change.group_id), 0);
    assert_int_equal(operate(fixture, MIRROR_PROMOTE, "a"), ERROR_NONE);
    assert_int_equal(send_change(fixture, change), ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(operate(fixture, MIRROR_FAILOVER, "a"), ERROR_NONE);
    change.generation = stored(fixture, "a").generation;
    assert_int_equal(send_change(fixture, change), ERROR_INVALID_UPDATE_VERSION);
}

static void a_copied_dead_letter_topic_opens_schemas_only_for_a_real_queue(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_change_configs configs[] = {
        {.name = STRING(GROUP_CONFIG_DEAD_LETTER_TOPIC), .value = STRING("dlq.g")},
        {.name = STRING("errors.deadletterqueue.copy.record.enable"), .value = STRING("true")},
        {.name = STRING(GROUP_CONFIG_DEAD_LETTER_VERIFIED), .value = STRING("true")}};
    struct mirror_change change = change_of(fixture, MIRROR_CONFIGURE_GROUP, "a");

    change.group_id = STRING("g");
    change.configs = configs;
    for (int round = 0; round < 4; round++) {
        const bool verified = round == 2;

        change.configs_count = verified ? 3 : 2;
        assert_int_equal(send_change(fixture, change), ERROR_NONE);
        const struct acl_view reader = acl_view_of(image_acls(fixture->image), STRING("User:eve"), STRING(""), true);

        assert_int_equal(dead_letters_are_readable(fixture->image, &reader, change.group_id), verified);
    }
}

static void a_deleted_mirror_returns_only_when_it_is_added(void **state)
{
    struct fixture *fixture = *state;
    struct string name = STRING("a");
    const struct mirror_change late = change_of(fixture, MIRROR_FAILOVER, "a");
    struct delete_topics_response response;

    assert_int_equal(stop_partition(fixture, MIRROR_STOP_RECREATED), ERROR_NONE);
    topic_table_delete(decide(fixture), 5,
                       &(struct delete_topics_request){.topic_names_count = 1, .topic_names = &name}, &response);
    commit(fixture);
    assert_int_equal(mirror_topic_count(fixture->image), 0);
    assert_int_equal(send_change(fixture, creation("a", 2)), ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(change_patterns(fixture, MIRROR_ADD, "old", "a"), ERROR_NONE);
    assert_int_equal(send_change(fixture, creation("a", 2)), ERROR_NONE);
    assert_int_equal(stored_partition(fixture).stop, MIRROR_STOP_NONE);
    assert_int_equal(send_change(fixture, late), ERROR_UNKNOWN_TOPIC_ID);
}

static void acceptances_are_stored_in_order_and_replaced(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_acceptance rows[] = {{STRING("kind:b"), 5, INT64_MIN}, {STRING("kind:a b"), INT64_MAX, 7}};
    struct mirror_change change = mirror_link_change(MIRROR_ACCEPT, LINK);
    struct mirror_link link;
    struct arena arena;

    change.accepted = rows;
    change.accepted_count = 2;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    rows[0].loss = 6;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    rows[0].loss = 9;
    rows[1].loss = 0;
    assert_int_equal(send_change(fixture, change), ERROR_INVALID_REQUEST);
    arena_init(&arena, SIZE_MAX / 2);
    assert_true(mirror_link_find(fixture->image, LINK, &arena, &link));
    assert_int_equal(link.accepted_count, 2);
    assert_string_equal(link.accepted[0].name.data, "kind:a b");
    assert_true(link.accepted[0].loss == INT64_MAX && link.accepted[0].identity == 7);
    assert_true(link.accepted[1].loss == 6 && link.accepted[1].identity == INT64_MIN);

    change.accepted_count = MIRROR_ACCEPTED_MAX - 2;
    change.accepted = arena_need(&arena, MIRROR_ACCEPTED_MAX, sizeof(*change.accepted));
    for (int i = 0; i < MIRROR_ACCEPTED_MAX; i++) {
        change.accepted[i] = (struct mirror_acceptance){arena_format(&arena, "many:%05d", i), 1, 0};
    }
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    change.accepted_count++;
    assert_int_equal(send_change(fixture, change), ERROR_POLICY_VIOLATION);
    arena_deinit(&arena);
}

static void patterns_are_removed_excluded_and_sealed(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_pattern groups[] = {{.text = STRING("x"), .from_ms = -1}, {.text = STRING("y"), .from_ms = -1}};
    struct mirror_change change = mirror_link_change(MIRROR_SET, LINK);
    struct mirror_link link;

    assert_int_equal(change_patterns(fixture, MIRROR_ADD, "old", "b"), ERROR_NONE);
    assert_int_equal(change_patterns(fixture, MIRROR_REMOVE, "old", "b"), ERROR_NONE);
    assert_int_equal(change_patterns(fixture, MIRROR_REMOVE, "old", "c*"), ERROR_NONE);
    assert_false(is_selected(fixture, "b") || is_selected(fixture, "c1"));
    assert_int_equal(change_patterns(fixture, MIRROR_ADD, "old", "c1"), ERROR_INVALID_REQUEST);
    assert_true(is_selected(fixture, "d"));
    assert_int_equal(change_patterns(fixture, MIRROR_SEAL, "old", NULL), ERROR_NONE);
    assert_false(is_selected(fixture, "d"));
    assert_int_equal(change_patterns(fixture, MIRROR_ADD, "old", "*"), ERROR_NONE);
    assert_true(is_selected(fixture, "b") && is_selected(fixture, "c1"));
    change.set_groups = true;
    change.groups = groups;
    change.groups_count = 2;
    change.rate = 100;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    change.groups_count = 1;
    change.rate = -1;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    assert_true(mirror_link_find(fixture->image, LINK, &fixture->arena, &link));
    assert_true(mirror_link_selects_group(&link, STRING("x")) && !mirror_link_selects_group(&link, STRING("y")));
    assert_int_equal(link.rate, 100);
}

static void the_migration_lets_old_mirrors_have_raised_their_epochs(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_partition partition;
    bool done = false;
    int steps = 0;

    feature_table_finalize(decide(fixture), FEATURE_INTEGRITY, 1);
    commit(fixture);
    for (; !done; steps++) {
        assert_int_equal(image_feature(fixture->image, STRING(FEATURE_INTEGRITY)), 1);
        decide(fixture);
        fixture->decision.elections_max = 1;
        done = migration_decide(&fixture->decision);
        commit(fixture);
    }
    assert_true(steps > 1);
    for (int32_t i = 0; i < stored(fixture, "a").partition_count; i++) {
        assert_true(mirror_partition_find(fixture->image, STRING("a"), i, &partition));
        assert_int_equal(partition.raised_epoch, partition_of(fixture, "a", i).leader_epoch);
    }
}

static void a_link_is_removed_only_without_mirrors(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(mirror_low_producer_ids_end(fixture->image), 0);
    assert_int_equal(change_patterns(fixture, MIRROR_REMOVE, "old", NULL), ERROR_POLICY_VIOLATION);
    assert_int_equal(stop_partition(fixture, MIRROR_STOP_DELETED), ERROR_NONE);
    assert_int_equal(operate(fixture, MIRROR_FAILOVER, "a"), ERROR_NONE);
    assert_int_equal(change_patterns(fixture, MIRROR_REMOVE, "old", NULL), ERROR_NONE);
    assert_int_equal(mirror_link_count(fixture->image), 0);
    assert_int_equal(stored(fixture, "a").link.size, 0);
    assert_true(stored(fixture, "a").own_epoch > 0);
}

static int64_t note_own_offset(struct fixture *fixture, int64_t offset, bool exact)
{
    struct mirror_change change = change_of(fixture, MIRROR_NOTE, "a");

    change.partition.own_offset = offset;
    change.partition.own_exact = exact;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    return stored_partition(fixture).own_offset;
}

static void a_promoted_partition_keeps_where_its_own_records_begin(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_change late = change_of(fixture, MIRROR_NOTE, "a");

    assert_int_equal(note_own_offset(fixture, 10, true), -1);
    assert_int_equal(operate(fixture, MIRROR_FAILOVER, "a"), ERROR_NONE);
    assert_int_equal(send_change(fixture, late), ERROR_INVALID_UPDATE_VERSION);
    late.generation = stored(fixture, "a").generation;
    assert_int_equal(send_change(fixture, late), ERROR_FENCED_LEADER_EPOCH);
    assert_int_equal(note_own_offset(fixture, 10, true), 10);
    assert_int_equal(note_own_offset(fixture, 20, false), 10); /* all copied records are deleted */
    assert_true(stored_partition(fixture).own_exact);
    assert_int_equal(note_own_offset(fixture, 0, false), 0); /* an unclean election of an empty replica */
    assert_false(stored_partition(fixture).own_exact);
    assert_int_equal(note_own_offset(fixture, 8, true), 8); /* and of a longer one */
}

static void a_reversal_needs_consent_for_what_it_discards(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_partition cuts[] = {{.index = 0, .cut_offset = 10, .cut_end = 12},
                                      {.index = 1, .cut_offset = 5, .cut_end = 5}};
    struct mirror_task_result_topics row = {.name = STRING("a"),
                                            .topic_id = stored(fixture, "a").id,
                                            .source_id = uuid_of(9),
                                            .source_epoch = 300001,
                                            .cut_epoch = 300000,
                                            .cuts = cuts,
                                            .cuts_count = 2};
    struct mirror_change change =
        mirror_reverse_change(STRING("back"), &(struct mirror_task_result){.source_cluster_id = SOURCE}, &row);

    change.force = true;
    assert_int_equal(send_change(fixture, change), ERROR_POLICY_VIOLATION);
    assert_int_equal(operate(fixture, MIRROR_FAILOVER, "a"), ERROR_NONE);
    assert_int_equal(note_own_offset(fixture, 10, true), 10);
    change.cuts_count = 1;
    assert_int_equal(send_change(fixture, change), ERROR_INVALID_PARTITIONS);
    change.cuts_count = 2;
    change.force = false;
    assert_int_equal(send_change(fixture, change), ERROR_POLICY_VIOLATION);
    change.force = true;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    cuts[0].cut_end = 20;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    assert_int_equal(stored(fixture, "a").state, MIRROR_COPYING);
    assert_int_equal(stored(fixture, "a").own_epoch, -1);
    assert_int_equal(stored(fixture, "a").cut_epoch, 300000);
    assert_int_equal(stored_partition(fixture).cut_end, 20);
    assert_int_equal(stored_partition(fixture).own_offset, -1);
    assert_int_equal(partition_of(fixture, "a", 1).leader_epoch, 300001 + MIRROR_EPOCH_LEAD);
    /* A late copy of the request must not discard what was written after the next promotion. */
    change.operation = MIRROR_FAILOVER;
    assert_int_equal(send_change(fixture, change), ERROR_NONE);
    assert_int_equal(stored(fixture, "a").cut_epoch, -1);
    assert_int_equal(stored(fixture, "a").past_cut_epoch, 300000);
    assert_int_equal(stored_partition(fixture).cut_end, 20);
    change.operation = MIRROR_REVERSE;
    assert_int_equal(send_change(fixture, change), ERROR_POLICY_VIOLATION);
}

static void snapshots_keep_mirrors_and_a_restore_pauses_them(void **state)
{
    struct fixture *fixture = *state;
    struct buffer snapshot = {0};

    assert_int_equal(send_change(fixture, creation("b", 1)), ERROR_NONE);
    assert_int_equal(operate(fixture, MIRROR_FAILOVER, "b"), ERROR_NONE);
    assert_int_equal(stop_partition(fixture, MIRROR_STOP_DIVERGED), ERROR_NONE);
    image_write_snapshot(fixture->image, 1000, 4096, &snapshot);
    assert_int_equal(image_load_snapshot(&fixture->image, buffer_bytes(&snapshot), image_offset(fixture->image), 1),
                     STATUS_OK);
    buffer_deinit(&snapshot);
    assert_int_equal(restore_begin(&fixture->image, 1000, 1000, 1), STATUS_OK);
    assert_int_equal(stored(fixture, "a").state, MIRROR_PAUSED);
    /* Above the epochs of a promotion that the backup lacks. */
    assert_true(partition_of(fixture, "a", 0).leader_epoch > 2 * MIRROR_PROMOTION_EPOCH_JUMP);
    assert_int_equal(stored(fixture, "b").state, MIRROR_PROMOTED);
    assert_int_equal(stored_partition(fixture).stop, MIRROR_STOP_DIVERGED);
    assert_true(is_selected(fixture, "c"));
}

static void large_requests_are_split_between_topics(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_change changes[] = {creation("b", 10000), creation("c", 10000), creation("d", 1)};
    struct incremental_alter_configs_response response;

    for (int round = 0; round < 2; round++) {
        decide(fixture);
        response = decide_changes(fixture, changes, 3);
        assert_int_equal(response.mirror_results[1].error_code, ERROR_NONE);
        assert_int_equal(response.mirror_results[2].error_code, ERROR_THROTTLING_QUOTA_EXCEEDED);
        commit(fixture);
        changes[0].operation = changes[1].operation = MIRROR_FAILOVER;
    }
    assert_int_equal(partition_of(fixture, "c", 9999).leader_epoch, stored(fixture, "c").own_epoch);
    assert_int_equal(stored(fixture, "d").state, MIRROR_NONE);
}

static void allow_alice(struct fixture *fixture, enum acl_operation operation, enum acl_resource_type type,
                        struct string name)
{
    const struct stored_acl acl = {.id = uuid_of((uint8_t)(50 + operation)),
                                   .acl = {.name = name,
                                           .principal = STRING("User:alice"),
                                           .host = STRING("*"),
                                           .resource_type = (int8_t)type,
                                           .pattern_type = ACL_LITERAL,
                                           .operation = (int8_t)operation,
                                           .permission = ACL_ALLOW}};

    acl_record_add(decide(fixture)->records, &acl);
    commit(fixture);
}

static struct acl_view alice(const struct fixture *fixture)
{
    return acl_view_of(image_acls(fixture->image), STRING("User:alice"), STRING("127.0.0.1"), false);
}

static struct string deny_plainly(void *request, enum acl_operation operation, enum acl_resource_type type,
                                  struct string name)
{
    (void)request;
    (void)operation;
    (void)type;
    return name;
}

static void the_link_works_with_its_owners_rights(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_change change = mirror_link_change(MIRROR_SET, LINK);
    struct acl_view rights = alice(fixture);
    struct cluster_acls_record settings;

    decide(fixture);
    fixture->decision.rights = &rights;
    fixture->decision.deny = deny_plainly;
    assert_int_equal(decide_changes(fixture, &change, 1).mirror_results[0].error_code,
                     ERROR_CLUSTER_AUTHORIZATION_FAILED);
    settings = cluster_acls_agree(fixture->image, 9, &(struct acl_settings){.enabled = true}, &fixture->arena);
    for (size_t i = 0; i < CLUSTER_ACLS_KEY_COUNT; i++) {
        decision_set_config(&fixture->decision, CONFIG_BROKER, STRING(REPORTED_CLUSTER_RESOURCE),
                            settings.entries[i].name, settings.entries[i].value);
    }
    commit(fixture);
    allow_alice(fixture, ACL_ALTER, ACL_CLUSTER, ACL_CLUSTER_NAME);
    rights = alice(fixture);
    assert_int_equal(send_as(fixture, &rights, change), ERROR_NONE);
    assert_int_equal(send_change(fixture, creation("b", 1)), ERROR_TOPIC_AUTHORIZATION_FAILED);
    allow_alice(fixture, ACL_CREATE, ACL_TOPIC, STRING("b"));
    change = creation("b", 1);
    decide(fixture);
    assert_true(string_is(decide_changes(fixture, &change, 1).mirror_results[0].owner, "User:alice"));
    commit(fixture);
    assert_int_equal(stored(fixture, "b").state, MIRROR_COPYING);
}

static void a_report_shows_what_its_reader_may_describe(void **state)
{
    struct fixture *fixture = *state;
    const struct mirror_query query = {.stored = true};
    struct mirror_report report = {0};
    struct acl_view rights;

    assert_int_equal(send_change(fixture, creation("b", 1)), ERROR_NONE);
    assert_int_equal(stop_partition(fixture, MIRROR_STOP_DIVERGED), ERROR_NONE);
    allow_alice(fixture, ACL_READ, ACL_TOPIC, STRING("b"));
    mirror_report_stored(fixture->image, &query, NULL, &fixture->arena, &report);
    assert_int_equal(report.links_count, 1);
    assert_true(string_equal(report.links[0].source_cluster_id, SOURCE));
    assert_int_equal(report.topics_count, 2);
    assert_int_equal(report.topics[0].partitions_count, 1);
    report = (struct mirror_report){0};
    rights = alice(fixture);
    mirror_report_stored(fixture->image, &query, &rights, &fixture->arena, &report);
    assert_int_equal(report.links_count, 0);
    assert_int_equal(report.topics_count, 1);
    assert_true(string_is(report.topics[0].name, "b"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, mirror_setup, fixture_teardown)

int run_mirror_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_mirror_is_created_with_its_state_and_epochs),
        TEST(a_start_time_spares_later_topics_and_partitions),
        TEST(an_accepted_risk_covers_partitions_that_have_not_stopped_yet),
        TEST(wrong_mirrors_are_not_created),
        TEST(only_the_current_attempt_promotes),
        TEST(raises_and_failovers_change_only_the_epochs),
        TEST(a_stop_stays_until_an_operator_resumes),
        TEST(only_a_stop_for_a_deleted_topic_ends_by_itself),
        TEST(a_resume_does_not_forget_a_deleted_topic),
        TEST(the_history_of_the_source_is_replaced_only_without_mirrors),
        TEST(other_requests_cannot_change_what_follows_the_source),
        TEST(a_link_configures_a_group_only_until_the_cut_over),
        TEST(a_copied_dead_letter_topic_opens_schemas_only_for_a_real_queue),
        TEST(a_deleted_mirror_returns_only_when_it_is_added),
        TEST(acceptances_are_stored_in_order_and_replaced),
        TEST(patterns_are_removed_excluded_and_sealed),
        TEST(a_link_is_removed_only_without_mirrors),
        TEST(the_migration_lets_old_mirrors_have_raised_their_epochs),
        TEST(a_promoted_partition_keeps_where_its_own_records_begin),
        TEST(a_reversal_needs_consent_for_what_it_discards),
        TEST(snapshots_keep_mirrors_and_a_restore_pauses_them),
        TEST(large_requests_are_split_between_topics),
        TEST(the_link_works_with_its_owners_rights),
        TEST(a_report_shows_what_its_reader_may_describe),
    };

    return cmocka_run_group_tests_name("mirrors", tests, NULL, NULL);
}
