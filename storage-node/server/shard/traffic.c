/* Counters of topics: see traffic.h. */
#include "storage-node/server/shard/traffic.h"

#include "common/base/memory.h"
#include "common/wire/error.h"
#include "common/metadata/image.h"

void traffic_init(struct traffic *traffic)
{
    *traffic = (struct traffic){.last = NULL};
    map_init(&traffic->topics);
}

void traffic_deinit(struct traffic *traffic)
{
    for (size_t i = 0; i < traffic->count; i++) {
        memory_free(traffic->each[i]);
    }
    memory_free(traffic->each);
    map_deinit(&traffic->topics);
}

static bool topic_is(const void *value, const void *key)
{
    return uuid_equal(((const struct topic_traffic *)value)->id, *(const struct uuid *)key);
}

static uint64_t topic_hash(const struct uuid *id)
{
    return hash_keyed(id->data, sizeof(id->data));
}

struct topic_traffic *traffic_find(struct traffic *traffic, struct uuid topic_id)
{
    const uint64_t hash = topic_hash(&topic_id);
    struct topic_traffic *topic = map_find(&traffic->topics, hash, topic_is, &topic_id);

    if (topic == NULL) {
        topic = memory_alloc_zero(1, sizeof(*topic));
        topic->id = topic_id;
        map_insert(&traffic->topics, hash, topic);
        MEMORY_GROW(traffic->each, traffic->room, traffic->count + 1);
        traffic->each[traffic->count++] = topic;
    }
    traffic->last = topic;
    return topic;
}

const struct topic_traffic *traffic_next(struct traffic *traffic, const struct image *image, size_t *at)
{
    while (*at < traffic->count) {
        struct topic_traffic *topic = traffic->each[*at];

        if (image_topic_by_id(image, topic->id) != NULL) {
            (*at)++;
            return topic;
        }
        map_remove(&traffic->topics, topic_hash(&topic->id), topic);
        traffic->each[*at] = traffic->each[--traffic->count];
        traffic->last = NULL;
        memory_free(topic);
    }
    return NULL;
}

bool traffic_is_failure(int16_t error)
{
    switch (error) {
    case ERROR_NONE:
    case ERROR_UNKNOWN_TOPIC_OR_PARTITION:
    case ERROR_UNKNOWN_TOPIC_ID:
    case ERROR_INCONSISTENT_TOPIC_ID:
    case ERROR_NOT_LEADER_OR_FOLLOWER:
    case ERROR_LEADER_NOT_AVAILABLE:
    case ERROR_REPLICA_NOT_AVAILABLE:
    case ERROR_UNKNOWN_LEADER_EPOCH:
    case ERROR_FENCED_LEADER_EPOCH:
    case ERROR_OFFSET_OUT_OF_RANGE:
    case ERROR_OFFSET_NOT_AVAILABLE:
    case ERROR_KAFKA_STORAGE_ERROR:
    case ERROR_MESSAGE_TOO_LARGE:
    case ERROR_RECORD_LIST_TOO_LARGE:
    case ERROR_CORRUPT_MESSAGE:
    case ERROR_TOPIC_AUTHORIZATION_FAILED:
    case ERROR_REQUEST_TIMED_OUT:
    case ERROR_NOT_ENOUGH_REPLICAS_AFTER_APPEND:
        return false;
    default:
        return true;
    }
}
