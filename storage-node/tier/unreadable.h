/* The reads from the store that have failed on one shard, for `millrace status`. The shard repeats each until it
 * succeeds or its records are deleted, so the report neither ends when a reader gives up nor outlasts the repair. */
#ifndef NODE_TIER_UNREADABLE_H
#define NODE_TIER_UNREADABLE_H

#include "common/metadata/topic_partition.h"
#include "storage-node/replica/partition_read.h"
#include "storage-node/server/shard/shard.h"

/* Further ones are not remembered: each costs downloads, and one is enough for the verdict. */
#define UNREADABLE_MAX 16

/* Part of struct tier, at first zero. Private. */
struct unreadable_reads {
    struct unreadable_read {
        struct topic_partition partition;
        struct partition_read read; /* without pointers */
        uint32_t failures;          /* of the repetitions */
        uint64_t due_ns;
    } reads[UNREADABLE_MAX];
    size_t count;
    bool repeating;
};

/* A read of the shard's remote_reader has ended with STATUS_IO, or is expected to. shard->tier may be NULL, here and
 * below. */
void unreadable_note(const struct shard *shard, const struct partition *partition, const struct partition_read *read);
/* Repeats the reads that are due. Must be called at least once a second, while a download's result is remembered. */
void unreadable_repeat(const struct shard *shard);
/* A partition whose read has also failed when it was repeated, and the offset at which that began. NULL: none.
 * Unless `only` is NULL, other partitions are ignored. */
const struct partition *unreadable_find(const struct shard *shard, const struct partition *only, int64_t *offset);

/* Whether the replica is online, and has records from `offset` on that only the store has. */
bool unreadable_needs_store(const struct partition *partition, int64_t offset);

#endif
