/* Compares the internal topics with the settings that the nodes have reported. */
#include "common/config/cluster/internal_topics.h"

#include "common/config/cluster/reported_settings.h"
#include "common/config/cluster/topic_config.h"
#include "common/config/node_config.h"

#include <stdlib.h>

static const struct internal_topic {
    const char *name;
    const char *factor_key;
    const char *minimum_key; /* NULL: the cluster's minimum applies */
} internal_topics[INTERNAL_TOPIC_COUNT] = {
    {"__consumer_offsets", REPORTED_OFFSETS_FACTOR, NULL},
    {"__transaction_state", REPORTED_TRANSACTIONS_FACTOR, REPORTED_TRANSACTIONS_MIN_ISR},
    {"__share_group_state", REPORTED_SHARE_FACTOR, REPORTED_SHARE_MIN_ISR},
    {"_schemas", REPORTED_TRANSACTIONS_FACTOR, REPORTED_TRANSACTIONS_MIN_ISR},
};

static int32_t lesser(int32_t a, int32_t b)
{
    return a < b ? a : b;
}

/* The largest value in the nodes' files. If none has the key: its default, but no more than there are nodes. */
static int32_t configured(const struct image *image, const char *key)
{
    const int64_t largest = reported_largest(image, key);

    return largest > 0 ? (int32_t)largest
                       : lesser((int32_t)strtol(node_config_definition(string_of(key))->standard, NULL, 10),
                                (int32_t)image_broker_count(image));
}

bool internal_topic_strength(const struct image *image, size_t index, struct internal_strength *strength)
{
    const struct internal_topic *internal = &internal_topics[index];
    const struct topic_config_sources sources = {.image = image, .broker_id = -1, .topic = string_of(internal->name)};
    const struct topic_image *topic = image_topic_by_name(image, sources.topic);
    struct partition_image partition;

    if (topic == NULL || !reported_by_all(image) ||
        (string_is(sources.topic, "_schemas") && !topic_is_managed_by_registry(image, sources.topic))) {
        return false;
    }
    *strength = (struct internal_strength){.topic = topic,
                                           .factor_key = internal->factor_key,
                                           .replicas = METADATA_REPLICAS_MAX,
                                           .replicas_wanted = configured(image, internal->factor_key),
                                           .in_sync = METADATA_REPLICAS_MAX,
                                           .minimum = (int32_t)topic_config_integer(&sources, REPORTED_MIN_ISR),
                                           .minimum_wanted = 1};
    for (int32_t i = 0; topic_image_partition(topic, i, &partition); i++) {
        strength->replicas = lesser(strength->replicas, partition.replica_count - partition.adding_count);
        strength->in_sync = lesser(strength->in_sync, partition.isr_count);
    }
    if (internal->minimum_key != NULL) {
        strength->minimum_wanted = lesser(configured(image, internal->minimum_key), strength->replicas);
    }
    return true;
}
