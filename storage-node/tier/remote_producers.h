/* The producers' last batches in a manifest. They let a leader whose log begins at the remote end recognize a retry of
 * an uploaded batch: after an undelete, a restore from the store, or the loss of its tail. On the shard's loop. */
#ifndef NODE_TIER_REMOTE_PRODUCERS_H
#define NODE_TIER_REMOTE_PRODUCERS_H

#include "storage-node/server/shard/shard.h"

/* Fills the empty `out` with what a leader's next manifest is to have. It stays empty if there is no producer. */
void remote_producers_capture(const struct partition *partition, struct buffer *out);
/* Appends the batches below the remote end, for partition_log_adopt_producers. False: the committed manifest is not in
 * memory, and is being loaded or cannot be. */
bool remote_producers_load(struct shard *shard, const struct partition *partition, struct buffer *out);
/* Whether the partition's manifests have its producers. */
bool remote_producers_are_kept(const struct partition *partition);

#endif
