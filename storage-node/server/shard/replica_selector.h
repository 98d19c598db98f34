/* Fetching from the closest replica (KIP-392), if replica.selector.class enables it. The leader redirects a consumer
 * that sends its rack to an in-sync replica in that rack. */
#ifndef SERVER_REPLICA_SELECTOR_H
#define SERVER_REPLICA_SELECTOR_H

#include "common/metadata/image.h"

struct shard;

/* Whether the client may fetch from followers. `rack` is from its request; null or empty means none. */
bool replica_selector_applies(const struct shard *home, struct string rack);
/* The preferred read replica for a client in `rack`, of a partition that this node leads; -1: the leader itself. */
int32_t replica_selector_select(const struct shard *home, const struct image *image, const struct partition_image *row,
                                struct string rack);
/* Whether this node has a replica of the partition. */
bool replica_selector_is_local(const struct shard *home, const struct partition_image *row);

#endif
