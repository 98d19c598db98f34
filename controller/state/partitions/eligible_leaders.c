/* See eligible_leaders.h. */
#include "controller/state/partitions/eligible_leaders.h"

#include "common/config/cluster/topic_config.h"
#include "controller/state/feature_table.h"
#include "controller/state/partitions/election.h"


bool eligible_leaders_enabled(const struct image *image)
{
    return image_feature(image, STRING(FEATURE_ELIGIBLE_LEADERS)) > 0;
}

int32_t eligible_leaders_minimum(const struct decision *decision, const struct topic_image *topic)
{
    const struct topic_config_sources sources = {
        .image = decision->image, .broker_id = -1, .topic = topic != NULL ? topic_image_name(topic) : STRING("")};

    return topic_config_min_isr(&sources);
}

int32_t eligible_leaders_read_minimum(struct string text, int32_t otherwise)
{
    int64_t minimum;

    return config_read_number(text, INT32_MAX, &minimum) ? (int32_t)minimum : otherwise;
}

int32_t eligible_leaders_file_minimum(const struct image *image, struct string reported)
{
    return eligible_leaders_read_minimum(reported, image_has_safe_defaults(image) ? MIN_ISR_UNSET : 1);
}

static void settle_topic(const struct decision *decision, const struct topic_image *topic, int32_t minimum)
{
    struct partition_rules rules = {.lost = -1, .min_isr = minimum, .eligible = true};
    struct partition_image partition;

    for (int32_t i = 0; topic_image_partition(topic, i, &partition); i++) {
        struct partition_next next;

        if (partition.elr_count > 0) {
            partition_next_init(&next, &partition);
            rules.active = election_active(decision->image, NULL, &next);
            partition_change(&partition, &rules, &next);
            partition_change_add(decision, topic_image_id(topic), i, &partition, &next);
        }
    }
}

void eligible_leaders_settle(const struct decision *decision, const struct topic_image *topic, int32_t minimum)
{
    const struct image *image = decision->image;

    if (!eligible_leaders_enabled(image)) {
        return;
    }
    if (topic != NULL) {
        settle_topic(decision, topic, minimum);
        return;
    }
    for (size_t i = 0; i < image_topic_count(image); i++) {
        topic = image_topic_at(image, i);
        if (image_config(image, CONFIG_TOPIC, topic_image_name(topic), STRING(MIN_INSYNC_REPLICAS)).data == NULL) {
            settle_topic(decision, topic, minimum);
        }
    }
}

void eligible_leaders_begin(const struct decision *decision)
{
    const struct image *image = decision->image;
    const struct config_entry *entry = config_find(decision->config, STRING(MIN_INSYNC_REPLICAS));

    for (size_t i = 0; i < image_config_resource_count(image, CONFIG_BROKER); i++) {
        const struct string broker = image_config_resource_at(image, CONFIG_BROKER, i);
        const bool of_node = broker.size > 0 && broker.data[0] >= '0' && broker.data[0] <= '9';

        if (of_node && image_config(image, CONFIG_BROKER, broker, STRING(MIN_INSYNC_REPLICAS)).data != NULL) {
            decision_set_config(decision, CONFIG_BROKER, broker, STRING(MIN_INSYNC_REPLICAS), STRING_NULL);
        }
    }
    if (entry != NULL && entry->source != CONFIG_SOURCE_DEFAULT && entry->value.integer > 1 &&
        image_config(image, CONFIG_BROKER, STRING(""), STRING(MIN_INSYNC_REPLICAS)).data == NULL) {
        decision_set_config(decision, CONFIG_BROKER, STRING(""), STRING(MIN_INSYNC_REPLICAS), entry->value.text);
    }
}
