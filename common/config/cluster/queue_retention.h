/* Which topics keep their unfinished jobs beyond the retention (docs/queues.md). */
#ifndef CONFIG_QUEUE_RETENTION_H
#define CONFIG_QUEUE_RETENTION_H

#include "common/metadata/image.h"

/* Whether the topic is that of a queue, as `millrace queue create` configures it: it has delivery headers, and the
 * group of the same name has a dead-letter topic. */
bool topic_is_queue(const struct image *image, struct string topic);
/* Whether it also has no retention.ms of its own. Ignores the feature level, so it tells which topics
 * `millrace upgrade` will change. */
bool topic_is_queue_with_default_retention(const struct image *image, struct string topic);

/* Whether retention by time stops at the first record that the share group of the topic's name has not finished. */
static inline bool topic_keeps_unfinished_jobs(const struct image *image, struct string topic)
{
    return topic_is_queue_with_default_retention(image, topic) && image_has_safe_defaults(image);
}

#endif
