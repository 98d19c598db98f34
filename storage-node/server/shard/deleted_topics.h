/* The names of topics that were just deleted. A client that asks for the metadata of one is probably checking the
 * deletion, and must not be shown the topic that its own request creates. Each shard has a table. Pure. */
#ifndef SERVER_DELETED_TOPICS_H
#define SERVER_DELETED_TOPICS_H

#include "common/base/bytes.h"

#include <stdbool.h>
#include <stdint.h>

/* How long a name is remembered. */
#define DELETED_TOPIC_NS UINT64_C(30000000000)
#define DELETED_TOPIC_BUCKETS 128
#define DELETED_TOPIC_SLOTS 16

/* All zero: empty. A full bucket forgets its oldest name, which takes about a thousand deletions in that time. Names
 * are compared by checksum, because a false match only gives a client Kafka's response. */
struct deleted_topics {
    struct deleted_topic {
        uint64_t until_ns;
        uint32_t checksum;
    } buckets[DELETED_TOPIC_BUCKETS][DELETED_TOPIC_SLOTS];
};

/* `now_ns` is monotonic time. */
void deleted_topics_add(struct deleted_topics *topics, struct string name, uint64_t now_ns);
bool deleted_topics_have(const struct deleted_topics *topics, struct string name, uint64_t now_ns);

#endif
