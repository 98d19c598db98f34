/* See internal_growth.h. */
#include "controller/state/topics/internal_growth.h"

#include "common/config/cluster/internal_topics.h"
#include "controller/state/feature_table.h"
#include "controller/state/nodes/node_settings.h"
#include "controller/state/partitions/eligible_leaders.h"
#include "controller/state/topics/replica_growth.h"

/* A class that was set on the topic itself is the operator's choice and stays. */
static void raise_class(const struct decision *decision, const struct topic_image *topic)
{
    if (image_config(decision->image, CONFIG_TOPIC, topic_image_name(topic), STRING("durability")).data != NULL) {
        return;
    }
    for (size_t i = 0; i < image_broker_count(decision->image); i++) {
        if (node_settings_caches(decision, image_broker_at(decision->image, i)->id, topic)) {
            decision_set_config(decision, CONFIG_TOPIC, topic_image_name(topic), STRING("durability"), STRING("fsync"));
            node_settings_class_changes(decision, &(struct unsynced_marks){0}, topic, -1, STRING("fsync"));
            return;
        }
    }
}

void internal_topics_grow(const struct decision *decision)
{
    const struct image *image = decision->image;
    struct internal_strength strength;

    for (size_t i = 0; i < INTERNAL_TOPIC_COUNT; i++) {
        if (!internal_topic_strength(image, i, &strength)) {
            continue;
        }
        raise_class(decision, strength.topic);
        /* The minimum waits until enough replicas are in sync: the topic stays writable, also when an operator has
         * lowered the minimum during an outage. */
        if (strength.minimum < strength.minimum_wanted && strength.in_sync >= strength.minimum_wanted) {
            decision_set_config(decision, CONFIG_TOPIC, topic_image_name(strength.topic), STRING(MIN_INSYNC_REPLICAS),
                                arena_format(decision->arena, "%d", strength.minimum_wanted));
        }
        if (strength.replicas < strength.replicas_wanted && (size_t)strength.replicas < image_broker_count(image)) {
            struct placement placement;

            placement_init(&placement, image, decision->seed, decision->arena);
            replica_growth_add(decision, &placement, strength.topic, strength.replicas_wanted, NULL);
        }
    }
}
