/* Tiered storage in the controller: guards of settings, pointers, tombstones, rights and the feature level. */
#include "tests/unit/state/fixture.h"

#include "common/base/buffer.h"
#include "common/config/cluster/topic_config.h"
#include "common/metadata/restore.h"
#include "common/metadata/topic_pins.h"
#include "common/tier/stored.h"
#include "controller/state/mirror/mirror_table.h"
#include "controller/state/partitions/partition_table.h"
#include "controller/state/tier/backup_default.h"
#include "controller/state/tier/tier_table.h"

#include "wire/alter_partition.h"
#include "wire/api_keys.h"
#include "wire/update_features.h"

#include <stdio.h>

#define ENABLE "remote.storage.enable"
#define DAY_MS INT64_C(86400000)

static struct uuid id_of(const struct fixture *fixture, const char *name)
{
    return topic_image_id(image_topic_by_name(fixture->image, string_of(name)));
}

/* Sets one config, or deletes it if `value` is NULL. Returns the message of a refusal, or "". */
static const char *set(struct fixture *fixture, int8_t type, const char *name, const char *key, const char *value)
{
    struct incremental_alter_configs_request_resources_configs config = {
        .name = string_of(key), .config_operation = value == NULL, .value = string_of(value != NULL ? value : "")};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = type, .resource_name = string_of(name), .configs_count = 1, .configs = &config};
    struct incremental_alter_configs_response response;

    config_table_alter(decide(fixture),
                       &(struct incremental_alter_configs_request){.resources_count = 1, .resources = &resource},
                       &response);
    commit(fixture);
    return response.responses[0].error_code != ERROR_NONE ? response.responses[0].error_message.data : "";
}

#define ACCEPTED(...) assert_string_equal(set(fixture, __VA_ARGS__), "")
#define REFUSED(reason, ...) assert_non_null(strstr(set(fixture, __VA_ARGS__), reason))

/* With one further config unless `key` is NULL. */
static int16_t create_tiered(struct fixture *fixture, const char *name, int32_t partitions, const char *key,
                             const char *value)
{
    struct create_topics_request_topics_configs configs[2] = {{.name = STRING(ENABLE), .value = STRING("true")}};
    const struct create_topics_request request = topic_request(fixture, name, partitions);
    int16_t error;

    if (key != NULL) {
        configs[1].name = string_of(key);
        configs[1].value = string_of(value);
    }
    request.topics[0].configs = configs;
    request.topics[0].configs_count = key != NULL ? 2 : 1;
    error = create_topic(fixture, &request).error_code;
    commit(fixture);
    return error;
}

static struct tier_proposal proposal_for(const struct fixture *fixture, int64_t sequence, const char *manifest,
                                         int64_t start, int64_t end)
{
    return (struct tier_proposal){.topic_id = id_of(fixture, "a"),
                                  .leader_epoch = partition_of(fixture, "a", 0).leader_epoch,
                                  .pointer = {.sequence = sequence,
                                              .manifest = string_of(manifest),
                                              .start_offset = start,
                                              .end_offset = end,
                                              .last_epoch = 3,
                                              .bytes = 1000,
                                              .max_timestamp = 77,
                                              .first_timestamp = 66,
                                              .garbage_ms = -1,
                                              .restore_offset = 55,
                                              .garbage_removed = 4,
                                              .open_count = 2}};
}

/* Returns the error of the last one. */
static int16_t send_proposals(struct fixture *fixture, int32_t sender, struct tier_proposal *proposals, int32_t count)
{
    const struct alter_partition_request request = {.broker_id = sender,
                                                    .broker_epoch = image_broker(fixture->image, sender)->epoch,
                                                    .tier_proposals = proposals,
                                                    .tier_proposals_count = count};
    struct alter_partition_response response;

    partition_table_alter(decide(fixture), &request, &response);
    assert_int_equal(response.tier_errors_count, count);
    commit(fixture);
    return response.tier_errors[count - 1];
}

/* For partition 0 of "a", from its leader. */
static int16_t propose(struct fixture *fixture, int64_t sequence, const char *manifest, int64_t start, int64_t end)
{
    struct tier_proposal proposal = proposal_for(fixture, sequence, manifest, start, end);

    return send_proposals(fixture, partition_of(fixture, "a", 0).leader, &proposal, 1);
}

/* At time 0. Returns for how long the topic can be undeleted. */
static int64_t delete_topic(struct fixture *fixture, const char *name, bool purge)
{
    struct delete_topics_request_topics topic = {.name = string_of(name)};
    struct delete_topics_response response;

    topic_table_delete(decide(fixture), 6,
                       &(struct delete_topics_request){.topics_count = 1, .topics = &topic, .purge = purge}, &response);
    assert_int_equal(response.responses[0].error_code, ERROR_NONE);
    commit(fixture);
    return response.responses[0].undelete_ms;
}

/* In the present decision. */
static struct tier_change_result decide_change(struct fixture *fixture, struct tier_change change)
{
    struct incremental_alter_configs_request request;
    struct incremental_alter_configs_response response = {0};

    tier_change_request(&request, &change);
    tier_table_alter(&fixture->decision, &request, &response);
    assert_true(tier_change_error(&response) == ERROR_NONE || fixture->records.count == 0 ||
                tier_change_error(&response) == ERROR_OFFSET_NOT_AVAILABLE);
    commit(fixture);
    return tier_change_result_of(&response);
}

static int16_t change_at(struct fixture *fixture, enum tier_operation operation, struct uuid id, int64_t now_ms)
{
    decide(fixture);
    fixture->decision.now_ms = now_ms;
    return decide_change(fixture, tier_change_of(operation, id)).error_code;
}

static size_t tier_resource_count(const struct image *image)
{
    size_t count = 0;

    for (int type = CONFIG_TIER_CLUSTER; type <= CONFIG_TIER_PARTITION; type++) {
        count += image_config_resource_count(image, (enum config_resource)type);
    }
    return count;
}

/* Three nodes, a store, and the tiered topic "a" with two partitions. */
static int tier_setup(void **state)
{
    fixture_setup(state);
    struct fixture *fixture = *state;

    start_nodes(fixture, 3);
    fixture_configure(fixture, "default.replication.factor=3", NULL);
    tier_store_id_store(decide(fixture)->records, fixture->image, uuid_of(1));
    commit(fixture);
    assert_int_equal(create_tiered(fixture, "a", 2, "local.retention.ms", "1000"), ERROR_NONE);
    return 0;
}

static void combinations_that_cannot_work_are_refused_in_either_order(void **state)
{
    static const char *const conflicts[][2] = {{"cleanup.policy", "delete,compact"},
                                               {"delivery.headers.enable", "true"},
                                               {"remote.backup.enable", "true"},
                                               {"local.retention.ms", "-1"},
                                               {"local.retention.ms", "999999999999"}};
    struct fixture *fixture = *state;

    must_create(fixture, "plain", 1);
    for (size_t i = 0; i < ARRAY_COUNT(conflicts); i++) {
        const char *key = conflicts[i][0];

        assert_int_equal(create_tiered(fixture, "b", 1, key, conflicts[i][1]), ERROR_INVALID_CONFIG);
        REFUSED(key, CONFIG_TOPIC, "a", key, conflicts[i][1]);
        ACCEPTED(CONFIG_TOPIC, "plain", key, conflicts[i][1]);
        REFUSED(key, CONFIG_TOPIC, "plain", ENABLE, "true");
        ACCEPTED(CONFIG_TOPIC, "plain", key, NULL);
    }
    ACCEPTED(CONFIG_TOPIC, "plain", ENABLE, "true");
    REFUSED("must not exceed", CONFIG_TOPIC, "a", "retention.ms", "999");
    REFUSED("must be -2", CONFIG_TOPIC, "a", "remote.log.copy.disable", "true");
    assert_int_equal(create_tiered(fixture, "__consumer_offsets", 1, NULL, NULL), ERROR_INVALID_CONFIG);
    assert_int_equal(create_tiered(fixture, "b", TIER_PARTITIONS_MAX + 1, NULL, NULL), ERROR_INVALID_CONFIG);

    struct create_partitions_request_topics growth = {
        .name = STRING("a"), .count = TIER_PARTITIONS_MAX + 1, .assignments_count = -1};
    struct create_partitions_response response;

    topic_table_grow(decide(fixture), &(struct create_partitions_request){.topics_count = 1, .topics = &growth},
                     &response);
    assert_int_equal(response.results[0].error_code, ERROR_INVALID_PARTITIONS);
}

static void defaults_cannot_compact_a_tiered_topic_or_outlast_its_retention(void **state)
{
    struct fixture *fixture = *state;
    struct topic_config_sources sources = {.broker_id = 1, .topic = STRING("a")};
    struct topic_config config;

    REFUSED("'a'", CONFIG_BROKER, "", "log.cleanup.policy", "compact");
    REFUSED("'a'", CONFIG_BROKER, "2", "log.cleanup.policy", "compact");
    ACCEPTED(CONFIG_TOPIC, "a", "cleanup.policy", "delete");
    ACCEPTED(CONFIG_BROKER, "2", "log.cleanup.policy", "compact");
    REFUSED("default policy", CONFIG_TOPIC, "a", "cleanup.policy", NULL);
    assert_int_equal(create_tiered(fixture, "b", 1, NULL, NULL), ERROR_INVALID_CONFIG);
    ACCEPTED(CONFIG_BROKER, "2", "log.cleanup.policy", NULL);
    ACCEPTED(CONFIG_TOPIC, "a", "cleanup.policy", NULL);

    /* A file is beyond the controller's reach. */
    fixture_configure(fixture, "log.cleanup.policy=compact,delete", "log.retention.ms=500");
    ACCEPTED(CONFIG_TOPIC, "a", "remote.copy.lag.ms", "-1");
    sources.image = fixture->image;
    sources.config = fixture->config;
    topic_config_effective(&sources, &config);
    assert_true(config.remote_storage_enable && config.cleanup_delete && !config.cleanup_compact);
    assert_int_equal(config.local_retention_ms, 500);
    assert_int_equal(config.remote_copy_lag_ms, 500);
    assert_int_equal(config.local_retention_bytes, -1);
}

static void tiering_ends_only_with_consent_and_resumes_only_when_erased(void **state)
{
    struct fixture *fixture = *state;
    struct alter_configs_request_resources nothing = {.resource_type = CONFIG_TOPIC, .resource_name = STRING("a")};
    struct alter_configs_response response;

    assert_int_equal(propose(fixture, 1, "m/1", 0, 10), ERROR_NONE);
    REFUSED("remote.log.delete.on.disable", CONFIG_TOPIC, "a", ENABLE, "false");
    REFUSED("remote.log.delete.on.disable", CONFIG_TOPIC, "a", ENABLE, NULL);
    ACCEPTED(CONFIG_TOPIC, "a", "remote.log.delete.on.disable", "true");
    /* A tool that replaces all configs also removes the consent. */
    config_table_replace(decide(fixture), &(struct alter_configs_request){.resources_count = 1, .resources = &nothing},
                         &response);
    assert_int_equal(response.responses[0].error_code, ERROR_INVALID_CONFIG);
    assert_int_equal(propose(fixture, 2, "", 0, 0), ERROR_POLICY_VIOLATION);
    ACCEPTED(CONFIG_TOPIC, "a", ENABLE, "false");
    assert_int_equal(propose(fixture, 2, "m/2", 0, 20), ERROR_POLICY_VIOLATION);
    assert_int_equal(propose(fixture, 2, "m/1", 0, 10), ERROR_NONE);
    REFUSED("still being deleted", CONFIG_TOPIC, "a", ENABLE, "true");
    tier_ownership_store(decide(fixture)->records, fixture->image, &(struct tier_ownership){.grace_ms = 1});
    commit(fixture);
    REFUSED("grace period", CONFIG_TOPIC, "a", ENABLE, "true");
    assert_int_equal(propose(fixture, 3, "", 0, 0), ERROR_NONE);
    ACCEPTED(CONFIG_TOPIC, "a", ENABLE, "true");
    /* A late copy of the first proposal names objects that are erased. */
    assert_int_equal(propose(fixture, 1, "m/1", 0, 10), ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(propose(fixture, 4, "m/4", 5, 6), ERROR_NONE);
}

static void a_pointer_is_swapped_by_the_present_leader_only(void **state)
{
    struct fixture *fixture = *state;
    const struct partition_image before = partition_of(fixture, "a", 0);
    struct tier_proposal two[] = {proposal_for(fixture, 3, "m/3", 5, 30), proposal_for(fixture, 3, "m/4", 5, 40)};
    const struct tier_pointer expected = proposal_for(fixture, 2, "m/2", 5, 20).pointer;
    struct tier_pointer pointer;

    assert_int_equal(propose(fixture, 1, "m/1", 0, 10), ERROR_NONE);
    assert_int_equal(propose(fixture, 1, "m/1", 0, 10), ERROR_NONE);
    assert_int_equal(propose(fixture, 1, "m/other", 0, 11), ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(propose(fixture, 3, "m/3", 0, 11), ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(propose(fixture, 2, "m/2", 5, 20), ERROR_NONE);
    assert_int_equal(propose(fixture, 3, "m/3", 4, 30), ERROR_INVALID_REQUEST);
    assert_int_equal(propose(fixture, 3, "m/3", 5, 19), ERROR_INVALID_REQUEST);
    assert_int_equal(propose(fixture, 3, "m/3", 31, 30), ERROR_INVALID_REQUEST);
    assert_int_equal(propose(fixture, 3, "m 3", 5, 30), ERROR_INVALID_REQUEST);
    assert_int_equal(send_proposals(fixture, before.leader, two, 2), ERROR_INVALID_REQUEST);
    assert_int_equal(send_proposals(fixture, before.leader % 3 + 1, two, 1), ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(partition_of(fixture, "a", 0).partition_epoch, before.partition_epoch);
    heartbeat(fixture, before.leader, true, false);
    assert_int_equal(send_proposals(fixture, partition_of(fixture, "a", 0).leader, two, 1),
                     ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_true(tier_pointer_find(fixture->image, (struct topic_partition){id_of(fixture, "a"), 0}, &pointer));
    assert_true(tier_pointer_equal(&pointer, &expected));
    assert_false(tier_pointer_find(fixture->image, (struct topic_partition){id_of(fixture, "a"), 1}, &pointer));
}

static void reload_from_snapshot(struct fixture *fixture)
{
    struct buffer snapshot = {0};

    image_write_snapshot(fixture->image, 0, 4096, &snapshot);
    assert_int_equal(image_load_snapshot(&fixture->image, buffer_bytes(&snapshot), image_offset(fixture->image), 1),
                     STATUS_OK);
    buffer_deinit(&snapshot);
}

static void an_undeleted_topic_has_a_new_id_and_all_that_the_old_one_had(void **state)
{
    struct fixture *fixture = *state;
    const struct topic_partition old = {id_of(fixture, "a"), 0};
    struct tier_change change = tier_change_of(TIER_UNDELETE, old.topic_id);
    struct tier_tombstone tombstone;
    struct tier_pointer pointer;

    assert_int_equal(propose(fixture, 1, "m/1", 2, 10), ERROR_NONE);
    record_list_add_log_start(decide(fixture)->records, &fixture->arena, old, (struct log_start){.offset = 6});
    commit(fixture);
    assert_int_equal(delete_topic(fixture, "a", false), DAY_MS);
    reload_from_snapshot(fixture);
    assert_true(tier_tombstone_at(fixture->image, 0, &tombstone) && string_is(tombstone.name, "a"));
    assert_int_equal(tombstone.records, 4);
    assert_int_equal(tombstone.bytes, 1000);
    must_create(fixture, "a", 1);
    assert_int_equal(change_at(fixture, TIER_UNDELETE, old.topic_id, 0), ERROR_TOPIC_ALREADY_EXISTS);
    change.new_name = STRING("b");
    for (int repeat = 0; repeat < 2; repeat++) {
        decide(fixture);
        const struct uuid id = decide_change(fixture, change).topic_id;

        assert_true(uuid_equal(id, id_of(fixture, "b")) && !uuid_equal(id, old.topic_id));
    }
    const struct topic_partition next = {id_of(fixture, "b"), 0};

    assert_true(tier_pointer_find(fixture->image, next, &pointer) && string_is(pointer.manifest, "m/1"));
    assert_false(tier_pointer_find(fixture->image, old, &pointer));
    assert_int_equal(tier_tombstone_count(fixture->image), 0);
    assert_int_equal(tier_undelete_offset(fixture->image, next), 10);
    assert_int_equal(image_log_start(fixture->image, next).offset, 6);
    assert_int_equal(partition_of(fixture, "b", 1).leader_epoch, 3 + TIER_UNDELETE_EPOCH_JUMP);
    assert_int_equal(partition_of(fixture, "b", 1).replica_count, 3);
    assert_true(string_is(image_config(fixture->image, CONFIG_TOPIC, STRING("b"), STRING("local.retention.ms")),
                          "1000"));

    /* The objects under both earlier ids belong to the third. */
    delete_topic(fixture, "b", false);
    assert_int_equal(change_at(fixture, TIER_UNDELETE, next.topic_id, 0), ERROR_NONE);
    assert_true(uuid_equal(tier_successor(fixture->image, old.topic_id), id_of(fixture, "b")));
    assert_false(uuid_is_zero(tier_former_id_at(fixture->image, id_of(fixture, "b"), 1)));
    assert_true(uuid_is_zero(tier_former_id_at(fixture->image, id_of(fixture, "b"), 2)));
}

static void resolved_dead_letters_follow_an_undeleted_topic(void **state)
{
    const char *key = "errors.deadletterqueue.resolved";
    struct fixture *fixture = *state;
    const struct uuid old = id_of(fixture, "a");
    char id[UUID_TEXT_SIZE + 1];
    char list[100];

    (void)snprintf(list, sizeof(list), "%s:0:3:9,other,%s:1:4:9", uuid_format(old, id), id);
    ACCEPTED(CONFIG_GROUP, "jobs", key, list);
    delete_topic(fixture, "a", false);
    assert_int_equal(change_at(fixture, TIER_UNDELETE, old, 0), ERROR_NONE);
    (void)snprintf(list, sizeof(list), "%s:0:3:9,other,%s:1:4:9", uuid_format(id_of(fixture, "a"), id), id);
    assert_true(string_is(image_config(fixture->image, CONFIG_GROUP, STRING("jobs"), string_of(key)), list));
}

static void erasing_begins_on_expiry_or_purge_and_is_final(void **state)
{
    struct fixture *fixture = *state;
    const struct uuid id = id_of(fixture, "a");

    assert_int_equal(propose(fixture, 1, "m/1", 0, 10), ERROR_NONE);
    delete_topic(fixture, "a", false);
    assert_int_equal(change_at(fixture, TIER_ERASED, id, DAY_MS), ERROR_POLICY_VIOLATION);
    assert_int_equal(change_at(fixture, TIER_ERASE, id, DAY_MS - 1), ERROR_POLICY_VIOLATION);
    ACCEPTED(CONFIG_BROKER, "", RESTORE_PAUSE_KEY, "true");
    assert_int_equal(change_at(fixture, TIER_ERASE, id, DAY_MS), ERROR_POLICY_VIOLATION);
    ACCEPTED(CONFIG_BROKER, "", RESTORE_PAUSE_KEY, NULL);
    assert_int_equal(change_at(fixture, TIER_ERASE, id, DAY_MS), ERROR_NONE);
    assert_int_equal(change_at(fixture, TIER_UNDELETE, id, 0), ERROR_POLICY_VIOLATION);
    heartbeat(fixture, tier_eraser(fixture->image, id), true, false);
    assert_false(image_broker(fixture->image, tier_eraser(fixture->image, id))->fenced);
    assert_int_equal(change_at(fixture, TIER_ERASED, id, 0), ERROR_NONE);
    assert_int_equal(change_at(fixture, TIER_UNDELETE, id, 0), ERROR_UNKNOWN_TOPIC_ID);
    assert_int_equal(change_at(fixture, TIER_OPERATION_COUNT, id, 0), ERROR_INVALID_REQUEST);
    assert_int_equal(tier_resource_count(fixture->image), 1);
}

static void a_purged_topic_does_not_wait_to_be_erased(void **state)
{
    struct fixture *fixture = *state;
    const struct uuid id = id_of(fixture, "a");
    struct tier_tombstone tombstone;

    must_create(fixture, "plain", 1);
    assert_int_equal(delete_topic(fixture, "plain", false), 0);
    assert_int_equal(tier_tombstone_count(fixture->image), 0);
    must_create(fixture, "copied", 1);
    ACCEPTED(CONFIG_TOPIC, "copied", "remote.backup.enable", "true");
    ACCEPTED(CONFIG_TOPIC, "copied", "remote.backup.enable", "false");
    assert_int_equal(delete_topic(fixture, "copied", true), 0);
    assert_int_equal(create_tiered(fixture, "brief", 1, "remote.undelete.ms", "0"), ERROR_NONE);
    assert_int_equal(delete_topic(fixture, "brief", false), 0);
    assert_int_equal(create_tiered(fixture, "purged", 1, NULL, NULL), ERROR_NONE);
    assert_int_equal(delete_topic(fixture, "purged", true), 0);
    delete_topic(fixture, "a", false);
    assert_int_equal(change_at(fixture, TIER_PURGE, id, 0), ERROR_NONE);
    for (size_t i = 0; i < 4; i++) {
        assert_true(tier_tombstone_at(fixture->image, i, &tombstone) && tombstone.erasing);
    }
}

static struct uuid create_copied(struct fixture *fixture, const char *name)
{
    must_create(fixture, name, 1);
    ACCEPTED(CONFIG_TOPIC, name, "remote.backup.enable", "true");
    return id_of(fixture, name);
}

static void set_backup_default(struct fixture *fixture, const char *value)
{
    ACCEPTED(CONFIG_BROKER, "", "log.remote.backup.enable", value);
    backup_default_agree(decide(fixture));
    commit(fixture);
}

static bool is_copied(const struct fixture *fixture, const char *name)
{
    return tier_backup_is_enabled(fixture->image, string_of(name)) &&
           tier_was_used(fixture->image, id_of(fixture, name));
}

static void topics_without_a_setting_follow_the_backup_default(void **state)
{
    struct fixture *fixture = *state;

    must_create(fixture, "old", 1);
    must_create(fixture, "exempt", 1);
    ACCEPTED(CONFIG_TOPIC, "exempt", "remote.backup.enable", "false");
    set_backup_default(fixture, "true");
    must_create(fixture, "new", 1);
    assert_true(is_copied(fixture, "old") && is_copied(fixture, "new"));
    assert_false(is_copied(fixture, "a") || is_copied(fixture, "exempt"));
    ACCEPTED(CONFIG_TOPIC, "exempt", "remote.backup.enable", NULL);
    assert_true(is_copied(fixture, "exempt"));
    ACCEPTED(CONFIG_TOPIC, "new", ENABLE, "true");
    assert_false(is_copied(fixture, "new"));
    set_backup_default(fixture, NULL);
    assert_true(is_copied(fixture, "old"));
    set_backup_default(fixture, "false");
    assert_false(is_copied(fixture, "old"));
    assert_int_equal(delete_topic(fixture, "old", false), DAY_MS);
}

static int64_t stored_grace_ms(struct fixture *fixture, const char *ownership)
{
    decision_set_config(decide(fixture), CONFIG_TIER_CLUSTER, STRING("cluster"), STRING("ownership"),
                        string_of(ownership));
    commit(fixture);
    assert_int_equal(tier_ownership_of(fixture->image).store_address, 77);
    return tier_ownership_of(fixture->image).grace_ms;
}

static void the_grace_period_of_a_reboot_under_an_earlier_release_is_ignored(void **state)
{
    assert_int_equal(stored_grace_ms(*state, "/ 0 5 6 7 0 0 0 0 0 1000 0 1 77 0"), 0);
    assert_int_equal(stored_grace_ms(*state, "/ 0 5 6 7 0 0 0 0 0 1000 1 1 77 0"), 1000);    /* contested */
    assert_int_equal(stored_grace_ms(*state, "/ 0 5 6 7 0 0 0 0 0 1000 0 0 77 1000"), 1000); /* a takeover */
}

static void whole_copies_are_kept_for_the_capped_time(void **state)
{
    struct fixture *fixture = *state;

    ACCEPTED(CONFIG_BROKER, "", "log.remote.undelete.max.ms", "5000");
    assert_int_equal(delete_topic(fixture, "a", false), 5000);
    (void)create_copied(fixture, "deleted");
    assert_int_equal(delete_topic(fixture, "deleted", false), 5000);
    const struct uuid id = create_copied(fixture, "unset");

    ACCEPTED(CONFIG_TOPIC, "unset", "remote.backup.enable", NULL);
    const int64_t expires_ms = fixture->decision.now_ms + 5000;

    assert_int_equal(tier_kept_copies_expiry(fixture->image, id), expires_ms);
    assert_int_equal(change_at(fixture, TIER_ERASE, id, expires_ms - 1), ERROR_POLICY_VIOLATION);
    assert_int_equal(change_at(fixture, TIER_ERASE, id, expires_ms), ERROR_NONE);
    assert_int_equal(delete_topic(fixture, "unset", false), 0);
}

static struct string deny_with_name(void *request UNUSED, enum acl_operation operation UNUSED,
                                    enum acl_resource_type type UNUSED, struct string name)
{
    return name;
}

static struct acl_view rights_of_bob(const struct fixture *fixture)
{
    return acl_view_of(image_acls(fixture->image), STRING("User:bob"), STRING("127.0.0.1"), false);
}

static struct tier_change_result change_as_bob(struct fixture *fixture, struct tier_change change)
{
    const struct acl_view rights = rights_of_bob(fixture);
    struct tier_change_result result;

    decide(fixture);
    fixture->decision.rights = &rights;
    fixture->decision.deny = deny_with_name;
    result = decide_change(fixture, change);
    fixture->decision.rights = NULL;
    return result;
}

static void allow_bob(struct fixture *fixture, enum acl_operation operation, const char *topic)
{
    const struct stored_acl acl = {.id = uuid_of((uint8_t)(50 + operation)),
                                   .acl = {.name = string_of(topic),
                                           .principal = STRING("User:bob"),
                                           .host = STRING("*"),
                                           .resource_type = ACL_TOPIC,
                                           .pattern_type = ACL_LITERAL,
                                           .operation = (int8_t)operation,
                                           .permission = ACL_ALLOW}};

    acl_record_add(decide(fixture)->records, &acl);
    commit(fixture);
}

static void another_name_needs_the_right_to_read_the_old_one(void **state)
{
    struct fixture *fixture = *state;
    const struct uuid id = id_of(fixture, "a");
    struct tier_change change = tier_change_of(TIER_UNDELETE, id);
    struct tier_tombstone *list;
    struct acl_view rights;

    delete_topic(fixture, "a", false);
    change.new_name = STRING("mine");
    rights = rights_of_bob(fixture);
    assert_int_equal(tier_tombstones_list(fixture->image, &rights, &fixture->arena, &list), 0);
    const struct tier_change_result denied = change_as_bob(fixture, tier_change_of(TIER_PURGE, id));

    assert_int_equal(denied.error_code, ERROR_TOPIC_AUTHORIZATION_FAILED);
    assert_true(denied.name.size == 0 && !string_is(denied.error_message, "a"));
    allow_bob(fixture, ACL_DELETE, "a");
    rights = rights_of_bob(fixture);
    assert_int_equal(tier_tombstones_list(fixture->image, &rights, &fixture->arena, &list), 1);
    assert_int_equal(list->bytes, -1); /* sizes need Describe on the cluster */
    assert_int_equal(tier_tombstones_list(fixture->image, NULL, &fixture->arena, &list), 1);
    assert_true(list->bytes >= 0);
    assert_int_equal(change_as_bob(fixture, tier_change_of(TIER_ERASE, id)).error_code,
                     ERROR_CLUSTER_AUTHORIZATION_FAILED);
    allow_bob(fixture, ACL_CREATE, "mine");
    assert_int_equal(change_as_bob(fixture, tier_change_of(TIER_UNDELETE, id)).error_code,
                     ERROR_TOPIC_AUTHORIZATION_FAILED);
    assert_int_equal(change_as_bob(fixture, change).error_code, ERROR_TOPIC_AUTHORIZATION_FAILED);
    allow_bob(fixture, ACL_READ, "a");
    assert_int_equal(change_as_bob(fixture, change).error_code, ERROR_NONE);
}

/* From the leader of partition `index` of "c", or from `sender` unless that is -1. */
static void report_backup(struct fixture *fixture, int32_t sender, int32_t index, struct tier_backup_report report)
{
    const struct partition_image row = partition_of(fixture, "c", index);
    const int32_t id = sender >= 0 ? sender : row.leader;
    const struct alter_partition_request request = {.broker_id = id,
                                                    .broker_epoch = image_broker(fixture->image, id)->epoch,
                                                    .backup_reports = &report,
                                                    .backup_reports_count = 1};
    struct alter_partition_response response;

    report.topic_id = id_of(fixture, "c");
    report.partition_index = index;
    report.leader_epoch = row.leader_epoch;
    partition_table_alter(decide(fixture), &request, &response);
    commit(fixture);
}

/* Each record has 100 bytes. */
static struct tier_copy listed_copy(int64_t written_ms, int64_t records)
{
    return (struct tier_copy){.written_ms = written_ms, .records = records, .bytes = 100 * records};
}

static struct tier_backup_status backup_status(struct fixture *fixture)
{
    return tier_backup_status_of(fixture->image, image_topic_by_name(fixture->image, STRING("c")), DAY_MS, 0,
                                 &fixture->arena);
}

static void report_copies(struct fixture *fixture, int32_t index, struct tier_copy newer, struct tier_copy older)
{
    struct tier_copy copies[] = {newer, older};

    report_backup(fixture, -1, index,
                  (struct tier_backup_report){
                      .current_ms = newer.written_ms, .policy = 1, .copies = copies, .copies_count = 2});
}

/* Decides a deletion of topic "c" that began at `since_offset`. Returns whether it waits. */
static bool deletion_waits(struct fixture *fixture, int64_t since_offset, bool *backed_up)
{
    struct delete_topics_request_topics topics[] = {{.name = STRING("c")}};
    const struct delete_topics_request request = {.topics_count = 1, .topics = topics};
    struct backup_wait wait = {.since_offset = since_offset};
    struct delete_topics_response response;

    decide(fixture);
    fixture->decision.backup_wait = &wait;
    topic_table_delete(&fixture->decision, 6, &request, &response);
    fixture->decision.backup_wait = NULL;
    *backed_up = response.responses->backed_up;
    commit(fixture);
    assert_true((wait.waiting || response.responses->error_code == ERROR_KAFKA_STORAGE_ERROR) ==
                (image_topic_by_name(fixture->image, topics[0].name) != NULL));
    return wait.waiting;
}

static void a_deletion_waits_for_a_backup_of_its_own(void **state)
{
    struct fixture *fixture = *state;
    bool backed_up;

    const struct uuid id = create_copied(fixture, "c");
    struct tier_backup_report answer = {.outcome = BACKUP_STORED};

    assert_true(deletion_waits(fixture, image_offset(fixture->image), &backed_up));
    answer.request = tier_backup_request_of(fixture->image, id).offset;
    report_backup(fixture, -1, 0, answer);
    const int64_t since = image_offset(fixture->image);

    assert_true(deletion_waits(fixture, since, &backed_up)); /* the first one was abandoned */
    report_backup(fixture, -1, 0, answer);
    answer.request = tier_backup_request_of(fixture->image, id).offset;
    report_backup(fixture, (partition_of(fixture, "c", 0).leader % 3) + 1, 0, answer);
    assert_true(deletion_waits(fixture, since, &backed_up));
    report_backup(fixture, -1, 0, answer);
    assert_false(deletion_waits(fixture, since, &backed_up));
    assert_true(backed_up);
}

static void a_deletion_whose_backup_fails_removes_nothing_unless_a_disk_needs_the_room(void **state)
{
    struct fixture *fixture = *state;
    const struct uuid id = create_copied(fixture, "c");
    bool backed_up;

    for (enum backup_outcome outcome = BACKUP_FAILED; outcome <= BACKUP_NEEDS_ROOM; outcome++) {
        const int64_t since = image_offset(fixture->image);

        assert_true(deletion_waits(fixture, since, &backed_up));
        report_backup(fixture, -1, 0,
                      (struct tier_backup_report){.request = tier_backup_request_of(fixture->image, id).offset,
                                                  .outcome = (int8_t)outcome});
        assert_false(deletion_waits(fixture, since, &backed_up) || backed_up);
        assert_int_equal(image_topic_by_id(fixture->image, id) != NULL, outcome == BACKUP_FAILED);
        assert_int_equal(tier_notice_count(fixture->image, NOTICE_GIVEN_UP), outcome == BACKUP_NEEDS_ROOM);
    }
}

/* A Kafka client's DeleteRecords, or with `time_ms` that of an operator. */
static void report_trim(struct fixture *fixture, int32_t index, int64_t offset, int64_t time_ms)
{
    report_backup(fixture, -1, index,
                  (struct tier_backup_report){.request = -1,
                                              .log_start = offset,
                                              .cause = time_ms > 0 ? REMOVAL_TRIM : REMOVAL_DELETE_RECORDS,
                                              .time_ms = time_ms});
}

/* The backup has the offsets from 0 to 100. */
static void report_covered(struct fixture *fixture, int32_t index, int64_t written_ms, int64_t covered_end)
{
    struct tier_copy copies[] = {listed_copy(written_ms, 100), listed_copy(1000, 100)};

    report_backup(fixture, -1, index,
                  (struct tier_backup_report){.current_ms = written_ms,
                                              .oldest_ms = 1000,
                                              .copies = copies,
                                              .copies_count = written_ms > 1000 ? 2 : 1,
                                              .end_offset = 100,
                                              .covered_end = covered_end});
}

static void the_trims_of_all_partitions_share_a_name_until_a_partition_has_another(void **state)
{
    struct fixture *fixture = *state;

    must_create(fixture, "c", 2);
    ACCEPTED(CONFIG_TOPIC, "c", "remote.backup.enable", "true");
    report_trim(fixture, 0, 10, 5000);
    report_trim(fixture, 1, 20, 5000);
    report_covered(fixture, 0, 1000, 10);
    assert_int_equal(backup_status(fixture).removals->kept_ms, -1);
    report_covered(fixture, 1, 1000, 20);
    report_trim(fixture, 0, 15, 5000); /* the request was repeated after more records had arrived */
    const struct tier_backup_status status = backup_status(fixture);

    assert_int_equal(status.removals_count, 2);
    assert_true(string_is(status.removals[0].removal, "trim-19700101T000005.001Z"));
    assert_true(status.removals[0].records == 5 && status.removals[0].kept_ms == -1);
    assert_true(string_is(status.removals[1].removal, "trim-19700101T000005.000Z"));
    assert_true(status.removals[1].records == 30 && status.removals[1].partitions == 2);
    assert_true(status.removals[1].kept_ms >= DAY_MS);
}

static void routine_trims_merge_and_wait_for_the_periodic_backup(void **state)
{
    struct fixture *fixture = *state;
    const struct topic_partition partition = {create_copied(fixture, "c"), 0};
    struct removal held;

    report_trim(fixture, 0, 10, 0);
    report_trim(fixture, 0, 20, 0);
    assert_true(tier_removal_at(fixture->image, partition, REMOVALS_HELD, 0, &held) && held.urgent && held.end == 20);
    report_covered(fixture, 0, 1000, 10); /* the backup began between the two */
    report_trim(fixture, 0, 30, 0);
    assert_true(tier_removal_at(fixture->image, partition, REMOVALS_HELD, 0, &held));
    assert_true(!held.urgent && held.start == 10 && held.end == 30);
    assert_false(tier_removal_at(fixture->image, partition, REMOVALS_HELD, 1, &held));

    struct tier_change change = tier_change_of(TIER_RESTORE, partition.topic_id);
    char name[REMOVAL_NAME_MAX];

    (void)snprintf(name, sizeof(name), "%.*s", STRING_ARGS(backup_status(fixture).removals[0].removal));
    change.new_name = STRING("old");
    change.removal = string_of(name);
    decide(fixture);
    assert_int_equal(decide_change(fixture, change).error_code, ERROR_OFFSET_NOT_AVAILABLE);
    assert_true(tier_removal_at(fixture->image, partition, REMOVALS_HELD, 0, &held) && held.urgent);
}

static void a_removal_whose_records_or_backup_are_gone_is_listed_as_lost(void **state)
{
    struct fixture *fixture = *state;

    (void)create_copied(fixture, "c");
    report_trim(fixture, 0, 10, 5000);
    report_backup(fixture, -1, 0, (struct tier_backup_report){.request = -1, .local_start = 4});
    assert_true(string_is(tier_notice_of(fixture->image, NOTICE_GIVEN_UP, STRING("c"), 0), "offsets 0 to 3"));
    report_covered(fixture, 0, 2000, 10);
    assert_true(backup_status(fixture).removals->records == 6 && backup_status(fixture).removals->lost == 4);
    report_covered(fixture, 0, 3000, 0); /* its list lacks the backup of 2000 */
    assert_true(backup_status(fixture).removals->records == 0 && backup_status(fixture).removals->lost == 10);
}

static void the_copies_of_one_round_make_one_restore_point(void **state)
{
    struct fixture *fixture = *state;

    must_create(fixture, "c", 2);
    ACCEPTED(CONFIG_TOPIC, "c", "remote.backup.enable", "true");
    report_copies(fixture, 0, listed_copy(5000, 0), listed_copy(1000, 10));
    struct tier_backup_status status = backup_status(fixture);

    assert_int_equal(status.backed_up_ms, -1);
    report_copies(fixture, 1, listed_copy(900000, 3), listed_copy(1200, 20));
    status = backup_status(fixture);
    assert_true(status.backed_up_ms == 5000 && status.oldest_ms == 1000 && !status.has_more);
    assert_int_equal(status.points_count, 3);
    assert_true(status.points[0].before_ms == 900001 && status.points[0].records == 3);
    assert_true(status.points[1].before_ms == 5001 && status.points[1].records == 20);
    assert_true(status.points[2].before_ms == 1201 && status.points[2].records == 30);
    assert_int_equal(status.points[2].partitions, 2);
    assert_true(status.points[2].bytes == 3000 && status.points[2].kept_ms == 5000 + DAY_MS);
    assert_int_equal(status.points[0].kept_ms, -1);

    /* The last moment before partition 0 was emptied is a point of its own. */
    report_copies(fixture, 1, listed_copy(4000, 25), listed_copy(1200, 20));
    status = backup_status(fixture);
    assert_true(status.points[1].before_ms == 4001 && status.points[1].records == 35);
}

static void a_restore_needs_a_copy_and_the_right_to_read(void **state)
{
    struct fixture *fixture = *state;
    struct tier_change change = tier_change_of(TIER_RESTORE, create_copied(fixture, "c"));

    change.new_name = STRING("mine");
    change.before_ms = 1001;
    change.request_id = -7;
    ACCEPTED(CONFIG_TOPIC, "c", "retention.ms", "5");
    report_copies(fixture, 0, listed_copy(5000, 0), listed_copy(1000, 10));
    allow_bob(fixture, ACL_CREATE, "mine");
    allow_bob(fixture, ACL_DELETE, "c");
    assert_int_equal(change_as_bob(fixture, change).error_code, ERROR_TOPIC_AUTHORIZATION_FAILED);
    allow_bob(fixture, ACL_READ, "c");
    assert_int_equal(change_as_bob(fixture, change).error_code, ERROR_NONE);
    assert_true(string_is(image_config(fixture->image, CONFIG_TOPIC, STRING("mine"), STRING("retention.ms")), "-1"));
    assert_true(tier_is_being_restored(fixture->image, change.topic_id));
    assert_true(uuid_is_zero(tier_former_id_at(fixture->image, id_of(fixture, "mine"), 0)));
    decide(fixture);
    assert_int_equal(decide_change(fixture, change).error_code, ERROR_NONE); /* a repetition */

    change.new_name = STRING("other");
    assert_int_equal(change_as_bob(fixture, change).error_code, ERROR_TOPIC_AUTHORIZATION_FAILED);
    change.before_ms = 1000;
    decide(fixture);
    assert_int_equal(decide_change(fixture, change).error_code, ERROR_POLICY_VIOLATION);
    change.before_ms = 1001;
    ACCEPTED(CONFIG_BROKER, "", "topic.policy.configs", "retention.ms<=30d");
    decide(fixture);
    assert_true(decide_change(fixture, change).may_expire);
    assert_true(string_is(image_config(fixture->image, CONFIG_TOPIC, STRING("other"), STRING("retention.ms")), "5"));
}

static void another_request_with_the_same_arguments_finds_that_the_topic_exists(void **state)
{
    struct fixture *fixture = *state;
    struct tier_change change = tier_change_of(TIER_RESTORE, create_copied(fixture, "c"));

    change.before_ms = 1001;
    report_copies(fixture, 0, listed_copy(5000, 0), listed_copy(1000, 10));
    for (int64_t id = 0; id <= 1; id++) {
        change.new_name = id == 0 ? STRING("without-id") : STRING("with-id");
        change.request_id = id;
        decide(fixture);
        assert_int_equal(decide_change(fixture, change).error_code, ERROR_NONE);
        change.request_id = 2 * id;
        decide(fixture);
        assert_int_equal(decide_change(fixture, change).error_code, ERROR_TOPIC_ALREADY_EXISTS);
    }
}

static void a_restore_tells_what_it_brings_back_and_refuses_the_future(void **state)
{
    struct fixture *fixture = *state;
    struct tier_change change = tier_change_of(TIER_RESTORE, create_copied(fixture, "c"));

    change.new_name = STRING("mine");
    report_copies(fixture, 0, listed_copy(5000, 0), listed_copy(1000, 10));
    change.before_ms = 3600000;
    decide(fixture);
    fixture->decision.now_ms = 6000;
    assert_non_null(strstr(decide_change(fixture, change).error_message.data, "future"));
    change.before_ms = 4000;
    decide(fixture);
    const struct tier_change_result result = decide_change(fixture, change);

    assert_int_equal(result.preview_count, 1);
    assert_true(result.preview->records == 10 && result.preview->bytes == 1000 && result.preview->oldest_ms == 1000);
}

static void a_repeated_deletion_spares_a_new_topic_of_the_name(void **state)
{
    struct fixture *fixture = *state;
    struct delete_topics_request_topics topic = {.name = STRING("a")};
    const struct delete_topics_request request = {.topics_count = 1, .topics = &topic};
    struct backup_wait wait = {0};
    struct delete_topics_response response;
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    wait.topic_ids = topic_pins_take(API_DELETE_TOPICS, &request, fixture->image, &arena);
    assert_false(topic_pins_are_broken(wait.topic_ids, API_DELETE_TOPICS, &request, fixture->image));
    delete_topic(fixture, "a", false);
    must_create(fixture, "a", 1);
    assert_true(topic_pins_are_broken(wait.topic_ids, API_DELETE_TOPICS, &request, fixture->image));
    decide(fixture);
    fixture->decision.backup_wait = &wait;
    topic_table_delete(&fixture->decision, 6, &request, &response);
    fixture->decision.backup_wait = NULL;
    assert_int_equal(response.responses->error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(fixture->records.count, 0);
    arena_deinit(&arena);
}

static void requests_about_the_store_need_rights(void **state)
{
    struct fixture *fixture = *state;

    for (enum tier_operation operation = TIER_CLAIM; operation <= TIER_FORCE_REPAIR; operation++) {
        assert_int_equal(change_as_bob(fixture, tier_change_of(operation, UUID_ZERO)).error_code,
                         ERROR_CLUSTER_AUTHORIZATION_FAILED);
    }
    const int64_t offset = decide_change(fixture, tier_change_of(TIER_CLAIM, UUID_ZERO)).offset;

    assert_int_equal(offset, image_offset(fixture->image));
    assert_int_equal(tier_ownership_of(fixture->image).request, TIER_CLAIM);
}

static void tiering_needs_a_store(void **state)
{
    struct fixture *fixture = *state;

    must_create(fixture, "b", 1);
    tier_store_id_store(decide(fixture)->records, fixture->image, UUID_ZERO);
    commit(fixture);
    REFUSED("no store", CONFIG_TOPIC, "b", ENABLE, "true");
    REFUSED("no store", CONFIG_TOPIC, "b", "remote.backup.enable", "true");
}

static int16_t send_mirror_change(struct fixture *fixture, struct mirror_change change)
{
    const struct incremental_alter_configs_request request = {.mirror_changes = &change, .mirror_changes_count = 1};
    struct incremental_alter_configs_response response;

    mirror_table_alter(decide(fixture), CLUSTER, &request, &response);
    commit(fixture);
    return response.mirror_results[0].error_code;
}

static void a_tiered_mirror_is_truncated_only_to_its_cut_and_never_compacted(void **state)
{
    struct fixture *fixture = *state;
    struct mirror_partition cuts[] = {{.index = 0, .cut_offset = 9, .cut_end = 12}, {.index = 1}};
    const struct mirror_task_result_topics row = {.name = STRING("a"),
                                                  .topic_id = id_of(fixture, "a"),
                                                  .source_id = uuid_of(9),
                                                  .source_epoch = 301,
                                                  .cut_epoch = 300,
                                                  .cuts = cuts,
                                                  .cuts_count = 2};
    struct mirror_change change =
        mirror_reverse_change(STRING("back"), &(struct mirror_task_result){.source_cluster_id = STRING("other")}, &row);
    struct mirror_change_configs config = {.name = STRING("cleanup.policy"), .value = STRING("compact")};

    change.force = true;
    assert_int_equal(propose(fixture, 1, "m/1", 0, 10), ERROR_NONE);
    assert_int_equal(send_mirror_change(fixture, change), ERROR_NONE);
    assert_int_equal(propose(fixture, 2, "m/2", 0, 8), ERROR_INVALID_REQUEST);
    assert_int_equal(propose(fixture, 2, "m/2", 0, 9), ERROR_NONE);
    assert_int_equal(propose(fixture, 3, "m/3", 0, 11), ERROR_POLICY_VIOLATION);
    change.operation = MIRROR_CONFIGURE;
    change.configs = &config;
    change.configs_count = 1;
    assert_int_equal(send_mirror_change(fixture, change), ERROR_INVALID_CONFIG);
    config = (struct mirror_change_configs){.name = STRING("retention.ms"), .value = STRING("10")};
    assert_int_equal(send_mirror_change(fixture, change), ERROR_NONE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, tier_setup, fixture_teardown)

int run_tier_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(combinations_that_cannot_work_are_refused_in_either_order),
        TEST(defaults_cannot_compact_a_tiered_topic_or_outlast_its_retention),
        TEST(tiering_ends_only_with_consent_and_resumes_only_when_erased),
        TEST(a_pointer_is_swapped_by_the_present_leader_only),
        TEST(an_undeleted_topic_has_a_new_id_and_all_that_the_old_one_had),
        TEST(resolved_dead_letters_follow_an_undeleted_topic),
        TEST(erasing_begins_on_expiry_or_purge_and_is_final),
        TEST(a_purged_topic_does_not_wait_to_be_erased),
        TEST(topics_without_a_setting_follow_the_backup_default),
        TEST(the_grace_period_of_a_reboot_under_an_earlier_release_is_ignored),
        TEST(whole_copies_are_kept_for_the_capped_time),
        TEST(another_name_needs_the_right_to_read_the_old_one),
        TEST(a_deletion_waits_for_a_backup_of_its_own),
        TEST(a_deletion_whose_backup_fails_removes_nothing_unless_a_disk_needs_the_room),
        TEST(the_trims_of_all_partitions_share_a_name_until_a_partition_has_another),
        TEST(routine_trims_merge_and_wait_for_the_periodic_backup),
        TEST(a_removal_whose_records_or_backup_are_gone_is_listed_as_lost),
        TEST(the_copies_of_one_round_make_one_restore_point),
        TEST(a_restore_needs_a_copy_and_the_right_to_read),
        TEST(another_request_with_the_same_arguments_finds_that_the_topic_exists),
        TEST(a_restore_tells_what_it_brings_back_and_refuses_the_future),
        TEST(a_repeated_deletion_spares_a_new_topic_of_the_name),
        TEST(requests_about_the_store_need_rights),
        TEST(tiering_needs_a_store),
        TEST(a_tiered_mirror_is_truncated_only_to_its_cut_and_never_compacted),
    };

    return cmocka_run_group_tests_name("tier", tests, NULL, NULL);
}
