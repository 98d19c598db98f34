/* librdkafka's partitioners, which choose a record's partition by its key. Those that end in _RANDOM put records
 * without a key anywhere; the others hash them like an empty key. */
#ifndef KAFKA_PARTITIONER_H
#define KAFKA_PARTITIONER_H

#include "common/base/bytes.h"

enum partitioner {
    PARTITIONER_MURMUR2_RANDOM,    /* the default of Java's client, and ours */
    PARTITIONER_CONSISTENT_RANDOM, /* CRC-32, the default of librdkafka; an empty key goes anywhere too */
    PARTITIONER_FNV1A_RANDOM,      /* the default of Sarama */
    PARTITIONER_MURMUR2,
    PARTITIONER_CONSISTENT,
    PARTITIONER_FNV1A,
    PARTITIONER_RANDOM,
    PARTITIONERS
};

/* So many of the first partitioners differ in their hash. */
#define PARTITIONER_HASHES 3
#define PARTITIONER_ANYWHERE (-1)

/* Ended by NULL. */
extern const char *const PARTITIONER_NAMES[PARTITIONERS + 1];

/* The partition among `count` > 0, or PARTITIONER_ANYWHERE. `key` may be null. */
int32_t partitioner_place(enum partitioner partitioner, struct bytes key, int32_t count);

#endif
