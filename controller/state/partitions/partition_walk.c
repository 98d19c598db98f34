/* See partition_walk.h. */
#include "controller/state/partitions/partition_walk.h"

#include <stdio.h>

void partition_walk_continue(struct partition_walk *walk, const struct decision *decision,
                             void (*visit)(void *context, const struct topic_image *topic, int32_t index,
                                           const struct partition_image *partition),
                             void *context)
{
    const struct image *image = decision->image;
    int32_t visits_left = WALK_VISITS_MAX;

    for (size_t i = image_topic_lower_bound(image, string_of(walk->topic)); i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);
        const struct string name = topic_image_name(topic);
        const int32_t first = string_is(name, walk->topic) ? walk->index : 0;
        struct partition_image partition;

        for (int32_t j = first; topic_image_partition(topic, j, &partition); j++) {
            if (visits_left <= 0 || decision->records->count >= decision->elections_max) {
                (void)snprintf(walk->topic, sizeof(walk->topic), "%.*s", STRING_ARGS(name));
                walk->index = j;
                return;
            }
            visit(context, topic, j, &partition);
            visits_left--;
        }
        visits_left -= WALK_TOPIC_VISITS;
    }
    *walk = (struct partition_walk){.index = 0};
}
