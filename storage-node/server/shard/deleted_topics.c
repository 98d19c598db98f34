/* See deleted_topics.h. */
#include "storage-node/server/shard/deleted_topics.h"

#include "common/base/crc32c.h"

void deleted_topics_add(struct deleted_topics *topics, struct string name, uint64_t now_ns)
{
    const uint32_t checksum = crc32c(name.data, name.size);
    struct deleted_topic *bucket = topics->buckets[checksum % DELETED_TOPIC_BUCKETS];
    struct deleted_topic *oldest = bucket;

    for (size_t i = 1; i < DELETED_TOPIC_SLOTS; i++) {
        oldest = bucket[i].until_ns < oldest->until_ns ? &bucket[i] : oldest;
    }
    *oldest = (struct deleted_topic){.until_ns = now_ns + DELETED_TOPIC_NS, .checksum = checksum};
}

bool deleted_topics_have(const struct deleted_topics *topics, struct string name, uint64_t now_ns)
{
    const uint32_t checksum = crc32c(name.data, name.size);
    const struct deleted_topic *bucket = topics->buckets[checksum % DELETED_TOPIC_BUCKETS];

    for (size_t i = 0; i < DELETED_TOPIC_SLOTS; i++) {
        if (bucket[i].checksum == checksum && now_ns < bucket[i].until_ns) {
            return true;
        }
    }
    return false;
}
