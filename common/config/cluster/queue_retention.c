/* See queue_retention.h. */
#include "common/config/cluster/queue_retention.h"

bool topic_is_queue(const struct image *image, struct string topic)
{
    return string_is(image_config(image, CONFIG_TOPIC, topic, STRING("delivery.headers.enable")), "true") &&
           image_config(image, CONFIG_GROUP, topic, STRING("errors.deadletterqueue.topic.name")).size > 0;
}

bool topic_is_queue_with_default_retention(const struct image *image, struct string topic)
{
    return topic_is_queue(image, topic) &&
           image_config(image, CONFIG_TOPIC, topic, STRING("retention.ms")).data == NULL;
}
