/* The order in which Java's hash tables go over what is in them. Kafka's assignors deal out partitions in that
 * order, and whoever wants the same assignments has to go the same way. */
#ifndef COORDINATOR_JAVA_HASH_ORDER_H
#define COORDINATOR_JAVA_HASH_ORDER_H

#include "common/base/arena.h"
#include "common/base/uuid.h"

/* String.hashCode: over UTF-16. */
uint32_t java_hash(struct string text);
/* Kafka's Uuid.hashCode. */
uint32_t java_hash_uuid(struct uuid uuid);

/* Places of a java.util.HashMap that was made for `expected` entries and held `count` at most. */
uint32_t java_buckets(uint32_t expected, uint32_t count);
/* The same of one that was made as a copy of `count` entries, and then held `most`. */
uint32_t java_buckets_of_copy(uint32_t count, uint32_t most);
/* What `new HashMap()` is made for. */
#define JAVA_BUCKETS_DEFAULT 16

/* Where an entry lies in such a table. */
static inline uint32_t java_bucket(uint32_t hash, uint32_t places)
{
    return (hash ^ (hash >> 16)) & (places - 1);
}

/* order[k] becomes the number of the k-th entry that the table goes over: by place, and within a place as they came. */
void java_order(const uint32_t *place, int32_t count, uint32_t places, int32_t *order, struct arena *arena);
/* Brings partition numbers, given as they came, into the order of a table. */
void java_order_numbers(int32_t *numbers, int32_t count, uint32_t places, struct arena *arena);

#endif
