/* Reading from the nearest replica (KIP-392), where replica.selector.class asks for it: the leader sends a consumer
 * that says in which rack it is to a replica in sync there. */
#ifndef SERVER_REPLICA_SELECTOR_H
#define SERVER_REPLICA_SELECTOR_H

#include "common/metadata/image.h"

struct shard;

/* Whether the client may read from followers. `rack` is what it says, null or empty: nothing. */
bool replica_selector_applies(const struct shard *home, struct string rack);
/* The replica of a partition that we lead which such a client is to read from; -1: this one. */
int32_t replica_selector_select(const struct shard *home, const struct image *image, const struct partition_image *row,
                                struct string rack);
/* Whether this node has a replica of the partition. */
bool replica_selector_is_local(const struct shard *home, const struct partition_image *row);

#endif
