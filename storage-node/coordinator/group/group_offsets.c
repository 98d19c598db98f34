/* See group_offsets.h. */
#include "storage-node/coordinator/group/group_offsets.h"

#include "common/base/memory.h"
#include "storage-node/coordinator/runtime/names.h"
#include "storage-node/coordinator/runtime/owned_string.h"

static bool offset_is_of(const void *value, const void *key)
{
    return ((const struct committed_offset *)value)->partition == *(const int32_t *)key;
}

static uint64_t partition_hash(int32_t partition)
{
    return hash_u64((uint64_t)(uint32_t)partition);
}

void group_offsets_init(struct group_offsets *offsets)
{
    map_init(&offsets->topics);
    offsets->count = 0;
}

static void topic_free(struct group_offsets *offsets, struct committed_topic *topic)
{
    struct committed_offset *offset;
    size_t at = 0;

    offsets->count -= topic->partitions.count;
    while ((offset = map_next(&topic->partitions, &at)) != NULL) {
        memory_free(offset);
    }
    map_deinit(&topic->partitions);
    free_string(topic->name);
    memory_free(topic);
}

void group_offsets_deinit(struct group_offsets *offsets)
{
    struct committed_topic *topic;
    size_t at = 0;

    while ((topic = map_next(&offsets->topics, &at)) != NULL) {
        topic_free(offsets, topic);
    }
    map_deinit(&offsets->topics);
}

struct committed_topic *group_offsets_topic(const struct group_offsets *offsets, struct string name)
{
    return map_find(&offsets->topics, hash_string(name), has_name, &name);
}

static struct committed_topic *topic_make(struct group_offsets *offsets, struct string name)
{
    struct committed_topic *topic = group_offsets_topic(offsets, name);

    if (topic == NULL) {
        topic = memory_alloc_zero(1, sizeof(*topic));
        topic->name = own_string(name);
        map_init(&topic->partitions);
        map_insert(&offsets->topics, hash_string(name), topic);
    }
    return topic;
}

void group_offsets_put(struct group_offsets *offsets, struct string topic, struct uuid id,
                       const struct committed_offset *value, struct string metadata)
{
    struct committed_topic *row = topic_make(offsets, topic);
    struct committed_offset *old =
        map_find(&row->partitions, partition_hash(value->partition), offset_is_of, &value->partition);
    struct committed_offset *copy;

    if (old != NULL && old->place > value->place) {
        return;
    }
    copy = memory_alloc(sizeof(*copy) + metadata.size);
    *copy = *value;
    copy->topic_id = id;
    copy->metadata_size = metadata.size;
    if (metadata.size > 0) {
        memcpy(copy->metadata, metadata.data, metadata.size);
    }
    if (old != NULL) {
        map_remove(&row->partitions, partition_hash(value->partition), old);
        memory_free(old);
        offsets->count--;
    }
    map_insert(&row->partitions, partition_hash(value->partition), copy);
    offsets->count++;
}

void group_offsets_remove(struct group_offsets *offsets, struct string topic, int32_t partition)
{
    struct committed_topic *row = group_offsets_topic(offsets, topic);
    struct committed_offset *old =
        row != NULL ? map_find(&row->partitions, partition_hash(partition), offset_is_of, &partition) : NULL;

    if (old == NULL) {
        return;
    }
    map_remove(&row->partitions, partition_hash(partition), old);
    memory_free(old);
    offsets->count--;
    if (row->partitions.count == 0) {
        map_remove(&offsets->topics, hash_string(topic), row);
        topic_free(offsets, row);
    }
}

const struct committed_offset *committed_topic_find(const struct committed_topic *topic, int32_t partition)
{
    return map_find(&topic->partitions, partition_hash(partition), offset_is_of, &partition);
}
