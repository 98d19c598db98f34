/* See topic_pins.h. */
#include "common/metadata/topic_pins.h"

#include "common/metadata/image.h"
#include "wire/alter_configs.h"
#include "wire/alter_partition_reassignments.h"
#include "wire/api_keys.h"
#include "wire/create_partitions.h"
#include "wire/delete_topics.h"
#include "wire/elect_leaders.h"
#include "wire/incremental_alter_configs.h"

#define ID_SIZE sizeof(struct uuid)

/* Negative for a null array. */
static int32_t item_count(int16_t key, const void *body)
{
    const struct delete_topics_request *deletion = body;

    switch (key) {
    case API_DELETE_TOPICS:
        return deletion->topics_count > 0 ? deletion->topics_count : deletion->topic_names_count;
    case API_CREATE_PARTITIONS:
        return ((const struct create_partitions_request *)body)->topics_count;
    case API_ALTER_CONFIGS:
        return ((const struct alter_configs_request *)body)->resources_count;
    case API_INCREMENTAL_ALTER_CONFIGS:
        return ((const struct incremental_alter_configs_request *)body)->resources_count;
    case API_ELECT_LEADERS:
        return ((const struct elect_leaders_request *)body)->topic_partitions_count;
    case API_ALTER_PARTITION_REASSIGNMENTS:
        return ((const struct alter_partition_reassignments_request *)body)->topics_count;
    default:
        return 0;
    }
}

static struct string topic_of_resource(int8_t type, struct string name)
{
    return type == CONFIG_TOPIC ? name : STRING_NULL;
}

/* Null for an item that is no topic, or that has an id instead. */
static struct string item_name(int16_t key, const void *body, int32_t index)
{
    const struct delete_topics_request *deletion = body;
    const struct alter_configs_request *configs = body;
    const struct incremental_alter_configs_request *changes = body;

    switch (key) {
    case API_DELETE_TOPICS:
        return deletion->topics_count > 0 ? deletion->topics[index].name : deletion->topic_names[index];
    case API_CREATE_PARTITIONS:
        return ((const struct create_partitions_request *)body)->topics[index].name;
    case API_ALTER_CONFIGS:
        return topic_of_resource(configs->resources[index].resource_type, configs->resources[index].resource_name);
    case API_INCREMENTAL_ALTER_CONFIGS:
        return topic_of_resource(changes->resources[index].resource_type, changes->resources[index].resource_name);
    case API_ELECT_LEADERS:
        return ((const struct elect_leaders_request *)body)->topic_partitions[index].topic;
    default:
        return ((const struct alter_partition_reassignments_request *)body)->topics[index].name;
    }
}

static struct uuid present_id(const struct image *image, struct string name)
{
    const struct topic_image *topic = name.data != NULL ? image_topic_by_name(image, name) : NULL;

    return topic != NULL ? topic_image_id(topic) : UUID_ZERO;
}

struct bytes topic_pins_take(int16_t key, const void *body, const struct image *image, struct arena *arena)
{
    const int32_t count = item_count(key, body);

    if (count <= 0) {
        return (struct bytes){0};
    }
    struct uuid *ids = arena_need(arena, (size_t)count, ID_SIZE);

    for (int32_t i = 0; i < count; i++) {
        ids[i] = present_id(image, item_name(key, body, i));
    }
    return bytes_of(ids, (size_t)count * ID_SIZE);
}

bool topic_pins_differ(struct bytes ids, size_t index, struct uuid present)
{
    return index < ids.size / ID_SIZE && !uuid_is_zero(present) &&
           memcmp(ids.data + (index * ID_SIZE), present.data, ID_SIZE) != 0;
}

bool topic_pins_are_broken(struct bytes ids, int16_t key, const void *body, const struct image *image)
{
    const int32_t count = item_count(key, body);

    for (int32_t i = 0; i < count && (size_t)i < ids.size / ID_SIZE; i++) {
        struct uuid pinned;

        memcpy(pinned.data, ids.data + ((size_t)i * ID_SIZE), ID_SIZE);
        if ((key == API_DELETE_TOPICS || !uuid_is_zero(pinned)) &&
            topic_pins_differ(ids, (size_t)i, present_id(image, item_name(key, body, i)))) {
            return true;
        }
    }
    return false;
}
