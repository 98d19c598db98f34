/* A shard's component that copies records from source clusters into the mirror partitions that the shard leads
 * (docs/decisions/0059-copying-records.md). It has no timer and no connection while there is no such partition.
 *
 *     copy_rules.h       what one partition fetches, appends, cuts and reports: pure
 *     copy_partition.c   carries that out on the partition
 *     source_fetcher.c   a fetch session with one broker of one source
 *     source_lookups.c   a source's leaders and offsets
 *     copy_changes.c     what the leaders have the controllers store
 *
 * All functions but create and destroy run on the shard's loop. */
#ifndef MIRROR_COPIER_H
#define MIRROR_COPIER_H

#include "common/base/buffer.h"
#include "storage-node/server/shard/shard.h"

/* The hooks of node/components.h. `secret` and `ledger` are the node's, and are borrowed. */
void mirror_copier_create(struct shard *shard, const uint8_t *secret, struct quota_ledger *ledger);
void mirror_copier_stop(struct shard *shard);
bool mirror_copier_idle(const struct shard *shard);
void mirror_copier_destroy(struct shard *shard);
void mirror_copier_on_image(struct shard *shard);
void mirror_copier_on_partition(struct shard *shard, struct partition *partition);

/* Appends a struct mirror_partition_status to `rows` for each partition of a mirror or a promoted topic that the shard
 * leads. An empty `link` or `topic` selects all. The strings of the rows are static. */
void mirror_copier_status(struct shard *shard, struct string link, struct string topic, struct buffer *rows);

/* Adds the problems of the partitions that the shard leads: a stop, and a long stall. */
struct problems;
void mirror_copier_find_problems(const struct shard *shard, struct problems *problems);

/* What the shard has done for one link. The counters begin at 0 when the link is created or the node starts. */
struct mirror_copy_counters {
    uint64_t bytes;
    uint64_t records;
    uint64_t fetches;
    uint64_t failed_fetches; /* whole requests, and attempts to connect */
};

/* Calls `each` for every link that the shard has copied for. The arguments are borrowed for the call. */
void mirror_copier_counters(const struct shard *shard,
                            void (*each)(void *context, struct string link,
                                         const struct mirror_copy_counters *counters),
                            void *context);

#endif
