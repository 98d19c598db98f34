/* The settings that nodes report from their files, as decisions. */
#include "controller/state/nodes/node_settings.h"

#include "common/base/ids.h"
#include "common/base/integers.h"
#include "common/config/cluster/agreed_retention.h"
#include "common/config/cluster/cluster_acls.h"
#include "common/config/cluster/reported_settings.h"
#include "common/config/cluster/topic_config.h"
#include "common/config/members.h"
#include "common/config/node_config.h"
#include "common/metadata/features.h"
#include "controller/state/nodes/directory_epochs.h"
#include "controller/state/partitions/eligible_leaders.h"

#include "wire/broker_registration.h"

#include <inttypes.h>

/* Adds a record unless the value is recorded already; returns whether it did. A null value removes the key. */
static bool record_value(const struct decision *decision, int32_t node, const char *key, struct string value)
{
    char resource[REPORTED_RESOURCE_MAX];

    if (string_equal(reported_value(decision->image, node, key), value)) {
        return false;
    }
    decision_set_config(decision, CONFIG_BROKER, arena_copy_string(decision->arena, reported_resource(node, resource)),
                        string_of(key), value);
    return true;
}

static void mark_unsynced(const struct decision *decision, int32_t node)
{
    record_value(decision, node, REPORTED_UNSYNCED_MARK,
                 arena_format(decision->arena, "%" PRId64, image_offset(decision->image) + 1));
}

static bool is_cached_class(struct string value)
{
    return value.data != NULL && !string_is(value, "fsync");
}

/* Sets *value to the canonical text that the request has for `key`, or to null. False if the text is not valid. */
static bool read_setting(const struct decision *decision, const struct broker_registration_request *request,
                         const char *key, struct string *value)
{
    struct config_problem problem;
    struct config_value parsed;

    *value = STRING_NULL;
    for (int32_t i = 0; i < request->settings_count; i++) {
        if (!string_is(request->settings[i].name, key)) {
            continue;
        }
        if (config_value_parse(node_config_definition(string_of(key)), request->settings[i].value, decision->arena,
                               &parsed, &problem) != STATUS_OK ||
            parsed.null) {
            return false;
        }
        *value = parsed.text;
    }
    return true;
}

static struct string setting_of(const struct decision *decision, const struct broker_registration_request *request,
                                const char *key)
{
    struct string value;

    return read_setting(decision, request, key, &value) ? value : STRING_NULL;
}

bool node_settings_valid(const struct decision *decision, const struct broker_registration_request *request)
{
    struct string value;

    for (size_t i = 0; i < REPORTED_KEY_COUNT; i++) {
        if (!read_setting(decision, request, reported_keys[i], &value)) {
            return false;
        }
    }
    return true;
}

/* A node of the previous release keeps its retention to itself, which must not count as the default. */
static struct string presence_of(const struct broker_registration_request *request)
{
    if (request->settings_count < 0) {
        return STRING_NULL;
    }
    for (int32_t i = 0; i < request->features_count; i++) {
        if (string_is(request->features[i].name, FEATURE_DEFAULTS)) {
            return STRING(REPORTED_WITH_RETENTION);
        }
    }
    return STRING("true");
}

static struct string plain_users_of(const struct broker_registration_request *request)
{
    for (int32_t i = 0; i < request->settings_count; i++) {
        if (string_is(request->settings[i].name, REPORTED_PLAIN_USERS)) {
            return request->settings[i].value;
        }
    }
    return STRING_NULL;
}

void node_settings_register(const struct decision *decision, const struct broker_registration_request *request)
{
    const int32_t node = request->broker_id;

    /* A killed process leaves its unsynced records in the page cache, and its successor syncs them only after it has
     * registered. */
    if (is_cached_class(reported_value(decision->image, node, REPORTED_DURABILITY)) &&
        !is_cached_class(setting_of(decision, request, REPORTED_DURABILITY))) {
        mark_unsynced(decision, node);
    }
    record_value(decision, node, REPORTED_PRESENT, presence_of(request));
    record_value(decision, node, REPORTED_PLAIN_USERS, plain_users_of(request));
    for (size_t i = 0; i < REPORTED_KEY_COUNT; i++) {
        record_value(decision, node, reported_keys[i], setting_of(decision, request, reported_keys[i]));
    }
}

void node_settings_unregister(const struct decision *decision, int32_t node)
{
    if (image_holdings(decision->image, node)->replicas > 0) {
        return;
    }
    record_value(decision, node, REPORTED_PRESENT, STRING_NULL);
    record_value(decision, node, REPORTED_PLAIN_USERS, STRING_NULL);
    record_value(decision, node, DIRECTORY_EPOCHS_KEY, STRING_NULL);
    record_value(decision, node, REPORTED_UNSYNCED_MARK, STRING_NULL);
    for (size_t i = 0; i < REPORTED_KEY_COUNT; i++) {
        record_value(decision, node, reported_keys[i], STRING_NULL);
    }
}

bool node_settings_all_set(const struct decision *decision, const char *key)
{
    const size_t count = image_broker_count(decision->image);
    size_t set = 0;

    while (set < count &&
           reported_value(decision->image, image_broker_at(decision->image, set)->id, key).data != NULL) {
        set++;
    }
    return config_is_given(decision->config, key) || (count > 0 && set == count);
}

/* The highest value in the files; null: the default applies. A value below `standard` counts only if no node is left
 * with the default, so that one node's file cannot weaken the cluster. */
static struct string agreed_number(const struct decision *decision, const char *key, int64_t standard)
{
    const int64_t own = config_is_given(decision->config, key) ? config_int64(decision->config, key) : -1;
    const int64_t highest = int64_max(reported_largest(decision->image, key), own);

    return highest >= standard || node_settings_all_set(decision, key)
               ? arena_format(decision->arena, "%" PRId64, highest)
               : STRING_NULL;
}

/* The controller creates the topics, so its own file has the last word. */
static struct string agreed_factor(const struct decision *decision)
{
    return config_is_given(decision->config, REPORTED_FACTOR)
               ? arena_format(decision->arena, "%d", config_int16(decision->config, REPORTED_FACTOR))
               : agreed_number(decision, REPORTED_FACTOR, SAFE_REPLICAS);
}

static void agree_on_retention(const struct decision *decision)
{
    static const char *const keys[] = {REPORTED_RETENTION_KEYS};

    record_value(decision, -1, REPORTED_PRESENT,
                 retention_has_reports(decision->image) ? STRING(REPORTED_WITH_RETENTION) : STRING_NULL);
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++) {
        const struct string agreed = retention_agree(decision->image, retention_reported_as(keys[i]));

        record_value(decision, -1, keys[i], arena_copy_string(decision->arena, agreed));
    }
}

/* The weakest class in the nodes' files. Controllers describe topics with it, in place of what their own files say. */
static struct string agreed_durability(const struct decision *decision)
{
    struct string weakest = config_is_given(decision->config, REPORTED_DURABILITY) ? STRING("fsync") : STRING_NULL;

    for (size_t i = 0; i < image_broker_count(decision->image) && !string_is(weakest, "memory"); i++) {
        const struct string value =
            reported_value(decision->image, image_broker_at(decision->image, i)->id, REPORTED_DURABILITY);

        weakest = is_cached_class(value) ? arena_copy_string(decision->arena, value) : weakest;
    }
    return weakest;
}

static void agree_on_acls(const struct decision *decision)
{
    const struct acl_settings own = members_acl_settings(decision->config);
    const struct cluster_acls_record record =
        cluster_acls_agree(decision->image, config_int32(decision->config, "node.id"), &own, decision->arena);

    for (size_t i = 0; i < CLUSTER_ACLS_KEY_COUNT; i++) {
        record_value(decision, -1, record.entries[i].name.data, record.entries[i].value);
    }
}

void node_settings_agree(const struct decision *decision)
{
    const struct image *image = decision->image;
    /* A node that has not reported may have committed by its own file, with a lower minimum than the others. Replicas
     * that were kept eligible under the higher one would then lack committed records. */
    const bool complete = reported_by_all(image);
    const struct string minimum =
        complete ? agreed_number(decision, REPORTED_MIN_ISR, SAFE_REPLICAS - 1) : STRING_NULL;

    agree_on_acls(decision);
    agree_on_retention(decision);
    record_value(decision, -1, REPORTED_FACTOR, agreed_factor(decision));
    record_value(decision, -1, REPORTED_DURABILITY, complete ? agreed_durability(decision) : STRING_NULL);
    if (record_value(decision, -1, REPORTED_MIN_ISR, minimum) &&
        image_config(image, CONFIG_BROKER, STRING(""), STRING(MIN_INSYNC_REPLICAS)).data == NULL) {
        eligible_leaders_settle(decision, NULL, eligible_leaders_file_minimum(image, minimum));
    }
}

bool node_settings_caches(const struct decision *decision, int32_t node, const struct topic_image *topic)
{
    /* The controller's own file is the best guess for a node that does not report. */
    const struct topic_config_sources sources = {.image = decision->image,
                                                 .config = reported_by(decision->image, node) ? NULL : decision->config,
                                                 .broker_id = node,
                                                 .topic = topic != NULL ? topic_image_name(topic) : STRING("")};

    return topic_config_durability(&sources) != TOPIC_DURABILITY_FSYNC;
}

bool node_settings_unsynced(const struct decision *decision, const struct broker_registration_request *request)
{
    /* A node that reports for the first time most probably ran with the same file before. */
    return reported_number(decision->image, request->broker_id, REPORTED_UNSYNCED_MARK) >= 0 ||
           (!reported_by(decision->image, request->broker_id) &&
            is_cached_class(setting_of(decision, request, REPORTED_DURABILITY)));
}

static bool has_replica(const struct image *image, int32_t node, const struct topic_image *topic)
{
    struct partition_image partition;

    if (topic == NULL) {
        return image_holdings(image, node)->replicas > 0;
    }
    for (int32_t i = 0; topic_image_partition(topic, i, &partition); i++) {
        if (ids_have(partition.replicas, partition.replica_count, node)) {
            return true;
        }
    }
    return false;
}

void node_settings_class_changes(const struct decision *decision, struct unsynced_marks *marks,
                                 const struct topic_image *topic, int32_t node, struct string value)
{
    if (is_cached_class(value)) {
        return;
    }
    for (size_t i = 0; i < image_broker_count(decision->image) && i < BROKER_TABLE_NODES_MAX; i++) {
        const int32_t id = image_broker_at(decision->image, i)->id;

        if (!marks->marked[i] && (node < 0 || node == id) && node_settings_caches(decision, id, topic) &&
            has_replica(decision->image, id, topic)) {
            marks->marked[i] = true;
            mark_unsynced(decision, id);
        }
    }
}

void node_settings_synced(const struct decision *decision, int32_t node, int64_t mark)
{
    if (mark >= 0 && reported_number(decision->image, node, REPORTED_UNSYNCED_MARK) == mark) {
        record_value(decision, node, REPORTED_UNSYNCED_MARK, STRING_NULL);
    }
}
