/* See shared_letters.h. */
#include "controller/console/sample/shared_letters.h"

#include "controller/console/sample/queue_counts.h"

#include <stdlib.h>

static int compare_topic_names(const void *left, const void *right)
{
    return string_compare(*(const struct string *)left, *(const struct string *)right);
}

struct texts shared_letters_topics(const struct image *image, struct arena *arena)
{
    const size_t groups = image_config_resource_count(image, CONFIG_GROUP);
    struct string *names = arena_need(arena, groups + 1, sizeof(*names));
    size_t count = 0;
    size_t shared = 0;

    for (size_t i = 0; i < groups; i++) {
        names[count] = queue_dead_letter_topic(image, image_config_resource_at(image, CONFIG_GROUP, i));
        count += names[count].data != NULL ? 1 : 0;
    }
    qsort(names, count, sizeof(*names), compare_topic_names);
    for (size_t i = 0; i + 1 < count; i++) {
        if (string_equal(names[i], names[i + 1])) {
            names[shared++] = names[i];
        }
    }
    return (struct texts){names, shared};
}

bool shared_letters_has(struct texts topics, struct string topic)
{
    return topic.data != NULL &&
           bsearch(&topic, topics.items, topics.count, sizeof(topic), compare_topic_names) != NULL;
}

int64_t shared_letters_count(const struct kafka_runner *runner, const struct image *image, struct string group,
                             const struct partition_offsets *partitions, size_t count, int64_t reasons[DEAD_REASONS])
{
    const struct resolved_letters resolved = queue_resolved_letters(image, group);
    int64_t sum = 0;

    dead_reasons_count(runner, group, &resolved, partitions, count, reasons);
    reasons[DEAD_OTHER] = 0;
    for (int i = 0; i < DEAD_REASONS; i++) {
        sum += reasons[i];
    }
    return sum;
}
