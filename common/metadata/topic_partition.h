/* A partition named by its topic id and index, as the key of a map. */
#ifndef METADATA_TOPIC_PARTITION_H
#define METADATA_TOPIC_PARTITION_H

#include "common/base/hash.h"
#include "common/base/uuid.h"

struct topic_partition {
    struct uuid topic_id;
    int32_t index;
};

/* Not keyed, because the controllers choose topic ids. Ids that a client may make up need hash_keyed. */
static inline uint64_t topic_partition_hash(struct uuid topic_id, int32_t index)
{
    return hash_u64(hash_bytes(topic_id.data, sizeof(topic_id.data)) + (uint64_t)(uint32_t)index);
}

#endif
