/* Reproduces Java's hash codes and the iteration order of its hash tables. Kafka's assignors iterate over such tables,
 * so producing identical assignments requires the same order. A "place" here is a hash bucket. */
#ifndef COORDINATOR_JAVA_HASH_ORDER_H
#define COORDINATOR_JAVA_HASH_ORDER_H

#include "common/base/arena.h"
#include "common/base/uuid.h"

/* String.hashCode of UTF-8 text, computed over its UTF-16 code units. */
uint32_t java_hash(struct string text);
/* The partition, of `count`, of an internal topic that stores a group or another coordinator key. */
int32_t group_partition(struct string group_id, int32_t count);
/* Kafka's Uuid.hashCode. */
uint32_t java_hash_uuid(struct uuid uuid);

/* The bucket count of a java.util.HashMap that was created with capacity `expected` and has held up to `count`
 * entries. */
uint32_t java_buckets(uint32_t expected, uint32_t count);
/* The bucket count of a hash table that was created as a copy of `count` entries and has held up to `most`.
 * This is the rule of Java 19 and later. */
uint32_t java_buckets_of_copy(uint32_t count, uint32_t most);
/* The capacity of `new HashMap()`. */
#define JAVA_BUCKETS_DEFAULT 16

/* The bucket of `hash` in a table of `places` buckets, a power of two. */
static inline uint32_t java_bucket(uint32_t hash, uint32_t places)
{
    return (hash ^ (hash >> 16)) & (places - 1);
}

/* Sets order[k] to the index of the k-th entry in iteration order: by bucket, then by index. place[i] is the bucket of
 * entry i. Scratch memory comes from `arena`. */
void java_order(const uint32_t *place, int32_t count, uint32_t places, int32_t *order, struct arena *arena);
/* Sorts partition numbers from insertion order into the iteration order of a table with `places` buckets. */
void java_order_numbers(int32_t *numbers, int32_t count, uint32_t places, struct arena *arena);

#endif
