/* See partitioner.h. */
#include "common/client/keys/partitioner.h"

#include "common/batch/murmur2.h"

#include <zlib.h>

const char *const PARTITIONER_NAMES[PARTITIONERS + 1] = {
    "murmur2_random", "consistent_random", "fnv1a_random", "murmur2", "consistent", "fnv1a", "random", NULL};

/* The magnitude of the hash as a signed number. */
static uint32_t fnv1a_magnitude(struct bytes key)
{
    uint32_t hash = 0x811c9dc5U;

    for (size_t i = 0; i < key.size; i++) {
        hash = (hash ^ key.data[i]) * 0x01000193U;
    }
    return hash > INT32_MAX ? 0U - hash : hash;
}

int32_t partitioner_place(enum partitioner partitioner, struct bytes key, int32_t count)
{
    if (partitioner == PARTITIONER_RANDOM || (partitioner < PARTITIONER_HASHES && key.data == NULL) ||
        (partitioner == PARTITIONER_CONSISTENT_RANDOM && key.size == 0)) {
        return PARTITIONER_ANYWHERE;
    }
    switch (partitioner) {
    case PARTITIONER_CONSISTENT_RANDOM:
    case PARTITIONER_CONSISTENT:
        return (int32_t)(crc32_z(0, key.data, key.size) % (uint32_t)count);
    case PARTITIONER_FNV1A_RANDOM:
    case PARTITIONER_FNV1A:
        return (int32_t)(fnv1a_magnitude(key) % (uint32_t)count);
    default:
        return murmur2_partition(key.data != NULL ? key : bytes_of("", 0), count);
    }
}
