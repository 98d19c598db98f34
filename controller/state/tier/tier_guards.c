/* Refuses settings that tiered storage cannot work with; see tier_table.h. */
#include "controller/state/tier/tier_table.h"

#include "common/config/cluster/topic_config.h"
#include "common/metadata/topic_name.h"
#include "common/tier/stored.h"

#include <inttypes.h>

#define ENABLE "remote.storage.enable"
#define BACKUP "remote.backup.enable"
#define COPY_DISABLE "remote.log.copy.disable"
#define POLICY "cleanup.policy"
#define NOT_COMPACTED "uploaded records cannot be compacted"
#define LIKE_RETENTION (-2)

/* The value that the topic is to have of its own; null: none. */
static struct string own_value(const struct topic_config_sources *next, const char *key)
{
    for (size_t i = 0; i < next->override_count; i++) {
        if (string_is(next->overrides[i].name, key)) {
            return next->overrides[i].value;
        }
    }
    return STRING_NULL;
}

static bool is_on(const struct topic_config_sources *next, const char *key)
{
    return string_is(own_value(next, key), "true");
}

static bool changes(const struct topic_config_sources *next, const char *key)
{
    return !string_equal(own_value(next, key), image_config(next->image, CONFIG_TOPIC, next->topic, string_of(key)));
}

/* Whether a topic without a cleanup.policy of its own would be compacted on some node, as far as the controller knows.
 * It does not know the nodes' files; topic_config_policy covers those. */
static bool default_compacts(const struct decision *decision)
{
    struct topic_config_sources defaults = {
        .image = decision->image, .config = decision->config, .broker_id = -1, .topic = STRING("")};
    struct topic_config_value values[TOPIC_CONFIG_VALUES_MAX];

    for (size_t i = 0; i <= image_broker_count(decision->image); i++) {
        defaults.broker_id = i > 0 ? image_broker_at(decision->image, i - 1)->id : -1;
        topic_config_values(&defaults, topic_config_find(STRING(POLICY)), decision->arena, values);
        if (topic_config_policy_has(values[0].text, "compact")) {
            return true;
        }
    }
    return false;
}

/* For `key`, which is ENABLE or BACKUP, when it is turned on. */
static struct string enabling_refusal(const struct decision *decision, struct string topic, const char *key)
{
    const char *why = NULL;

    if (topic_name_internal(topic)) {
        why = "an internal topic stays on the disks; a cluster with a store copies group offsets to it anyway";
    } else if (uuid_is_zero(tier_store_id(decision->image))) {
        why = "the cluster has no store for tiered storage yet; set remote.storage.url on all servers, and see "
              "`millrace doctor` if it is set";
    }
    return why != NULL ? arena_format(decision->arena, "%s: %s", key, why) : STRING_NULL;
}

/* A default of the cluster, or a retention that a mirror takes from its source, is not refused: it is the maximum of
 * the effective local retention. */
static struct string retention_refusal(const struct decision *decision, const struct topic_config_sources *next,
                                       const char *local_key, const char *key)
{
    if (own_value(next, local_key).data == NULL || decision->mirroring ||
        !(changes(next, local_key) || changes(next, key) || changes(next, ENABLE) || changes(next, COPY_DISABLE))) {
        return STRING_NULL;
    }
    const int64_t local = topic_config_integer(next, local_key);
    const int64_t whole = topic_config_integer(next, key);

    if (local == LIKE_RETENTION || local == whole) {
        return STRING_NULL;
    }
    if (is_on(next, COPY_DISABLE)) {
        return arena_format(decision->arena,
                            "%s must be -2 or equal to %s with " COPY_DISABLE "=true, because records that are not "
                            "uploaded stay on the disks", local_key, key);
    }
    return whole >= 0 && (local < 0 || local > whole)
               ? arena_format(decision->arena, "%s (%" PRId64 ") must not exceed %s (%" PRId64 ")", local_key, local,
                              key, whole)
               : STRING_NULL;
}

/* For a topic that is to be tiered. */
static struct string tiered_refusal(const struct decision *decision, const struct topic_config_sources *next)
{
    const struct string policy = own_value(next, POLICY);
    struct string refusal;

    if (is_on(next, BACKUP)) {
        return STRING(BACKUP " cannot be combined with " ENABLE ", which puts the records into the store already");
    }
    if (is_on(next, "delivery.headers.enable")) {
        return STRING(ENABLE " cannot be combined with delivery.headers.enable: a scheduled record that has left the "
                             "disks would never be delivered");
    }
    if (topic_config_policy_has(policy, "compact")) {
        return STRING(ENABLE " cannot be combined with cleanup.policy=compact: " NOT_COMPACTED);
    }
    if (policy.data == NULL && (changes(next, ENABLE) || changes(next, POLICY)) && default_compacts(decision)) {
        return STRING(ENABLE " needs cleanup.policy=delete on the topic: the default policy is compact, "
                             "and " NOT_COMPACTED);
    }
    refusal = retention_refusal(decision, next, "local.retention.ms", "retention.ms");
    return refusal.data != NULL ? refusal
                                : retention_refusal(decision, next, "local.retention.bytes", "retention.bytes");
}

static struct string size_refusal(const struct decision *decision, int32_t partition_count)
{
    return partition_count > TIER_PARTITIONS_MAX
               ? arena_format(decision->arena, "A tiered topic can have at most %d partitions, not %d.",
                              TIER_PARTITIONS_MAX, partition_count)
               : STRING_NULL;
}

struct string tier_table_config_refusal(const struct decision *decision, const struct topic_config_sources *next,
                                        int32_t partition_count)
{
    const struct topic_image *topic = image_topic_by_name(decision->image, next->topic);
    const bool was_tiered = tier_is_enabled(decision->image, next->topic);
    struct string refusal = STRING_NULL;

    if (!is_on(next, ENABLE)) {
        if (was_tiered && !is_on(next, "remote.log.delete.on.disable")) {
            return STRING("Turning " ENABLE " off deletes the records in the store, and needs "
                          "remote.log.delete.on.disable=true. To keep them and only stop uploading, set " COPY_DISABLE
                          "=true instead.");
        }
        return is_on(next, BACKUP) && changes(next, BACKUP) ? enabling_refusal(decision, next->topic, BACKUP)
                                                            : STRING_NULL;
    }
    if (!was_tiered) {
        if (topic != NULL && tier_has_objects(decision->image, topic)) {
            return tier_ownership_of(decision->image).grace_ms != 0
                       ? STRING(ENABLE ": the topic's earlier records stay in the store until a grace period ends; see "
                                       "millrace status")
                       : STRING(ENABLE ": the topic's earlier records are still being deleted from the store; retry "
                                       "later");
        }
        refusal = enabling_refusal(decision, next->topic, ENABLE);
        refusal = refusal.data != NULL ? refusal : size_refusal(decision, partition_count);
    }
    return refusal.data != NULL ? refusal : tiered_refusal(decision, next);
}

struct string tier_table_default_refusal(const struct decision *decision, struct config_image change)
{
    if (string_is(change.name, "log." BACKUP) && string_is(change.value, "true")) {
        return enabling_refusal(decision, STRING(""), "log." BACKUP);
    }
    if (!string_is(change.name, "log." POLICY) || !topic_config_policy_has(change.value, "compact")) {
        return STRING_NULL;
    }
    for (size_t i = 0; i < image_config_resource_count(decision->image, CONFIG_TOPIC); i++) {
        const struct string topic = image_config_resource_at(decision->image, CONFIG_TOPIC, i);

        if (tier_is_enabled(decision->image, topic) &&
            image_config(decision->image, CONFIG_TOPIC, topic, STRING(POLICY)).data == NULL) {
            return arena_format(decision->arena,
                                "log." POLICY ": the tiered topic '%.*s' follows this default, but " NOT_COMPACTED
                                "; set cleanup.policy=delete on all tiered topics first", STRING_ARGS(topic));
        }
    }
    return STRING_NULL;
}

struct string tier_table_growth_refusal(const struct decision *decision, struct string topic, int32_t partition_count)
{
    return tier_is_enabled(decision->image, topic) ? size_refusal(decision, partition_count) : STRING_NULL;
}

void tier_table_config_set(const struct decision *decision, struct uuid topic_id, struct config_image config)
{
    const struct topic_image *topic = image_topic_by_id(decision->image, topic_id);
    const bool by_default = config.value.data == NULL && tier_backup_is_default(decision->image) && topic != NULL &&
                            !topic_name_internal(topic_image_name(topic));
    const bool tiers = string_is(config.name, ENABLE) && string_is(config.value, "true");
    const bool copies = string_is(config.name, BACKUP) && (by_default || string_is(config.value, "true"));

    if (tiers || copies) {
        tier_used_store(decision->records, decision->image, topic_id);
    }
    if (string_is(config.name, ENABLE) && !tiers && topic != NULL &&
        tier_is_enabled(decision->image, topic_image_name(topic))) {
        tier_turned_off_store(decision->records, decision->image, topic_id);
    }
    if ((tiers || (string_is(config.name, BACKUP) && !copies)) && topic != NULL &&
        tier_backup_is_enabled(decision->image, topic_image_name(topic))) {
        tier_table_keep_copies(decision, topic);
    }
}
