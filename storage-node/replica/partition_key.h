/* The key of a partition in the maps of a replica set. */
#ifndef REPLICA_PARTITION_KEY_H
#define REPLICA_PARTITION_KEY_H

#include "storage-node/replica/replica_set.h"

struct partition_key {
    struct uuid topic_id;
    int32_t index;
};

static inline uint64_t partition_hash(struct uuid topic_id, int32_t index)
{
    return hash_u64(hash_bytes(topic_id.data, sizeof(topic_id.data)) + (uint64_t)(uint32_t)index);
}

static inline bool partition_is(const void *value, const void *key)
{
    const struct partition *partition = value;
    const struct partition_key *wanted = key;

    return partition->index == wanted->index && uuid_equal(partition->topic->id, wanted->topic_id);
}

#endif
