/* A shard's reader of records that are only in the object store: the source behind partition_read for offsets below the
 * local start (docs/decisions/0066-reading-from-the-store.md).
 *
 *     remote_read.c   finds the chunk that has an offset or a time, and reads ahead of sequential readers
 *     downloads.h     the footers and chunks that were or are being downloaded: queues, limits and eviction
 *     holders.h       the readers and users to which they belong
 *     chunk.h         a downloaded chunk in its file, and the search for batches in it
 *
 * Manifests and their pages come from tier/tier.h. Everything here belongs to the shard's loop.
 * An empty cache has no timer, file or job. */
#ifndef TIER_CACHE_CACHE_H
#define TIER_CACHE_CACHE_H

#include "storage-node/server/shard/shard.h"

/* All but `bytes` count since the start. */
struct tier_cache_counts {
    uint64_t bytes;            /* of the chunks that the cache has or is downloading */
    uint64_t hits;             /* reads that were served from a chunk */
    uint64_t chunks;           /* downloaded */
    uint64_t downloaded_bytes; /* of those chunks */
    uint64_t failures;         /* downloads of any kind that were given up */
    uint64_t damaged;          /* those of them whose object was missing, cut off or corrupt */
};

/* The hooks of node/components.h. The cache is shard->replicas.host.remote; a node without a store has none. After the
 * stop, reads from the store fail with STATUS_CLOSED. */
void tier_cache_create(struct shard *shard);
void tier_cache_stop(struct shard *shard);
bool tier_cache_idle(const struct shard *shard);
void tier_cache_destroy(struct shard *shard);

/* All zero for NULL. */
struct tier_cache_counts tier_cache_counts(const struct remote_reader *cache);

#endif
