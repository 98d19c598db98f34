/* Fetching from the closest replica (KIP-392), if replica.selector.class enables it. The leader redirects a consumer
 * that sends its rack to an in-sync replica in that rack. */
#ifndef SERVER_REPLICA_SELECTOR_H
#define SERVER_REPLICA_SELECTOR_H

#include "common/metadata/image.h"

struct shard;

/* Whether the client may fetch from followers. `rack` is from its request; null or empty means none. */
bool replica_selector_applies(const struct shard *home, struct string rack);
/* Selects the replica for a client in `rack`. `error` and `row` are what shard_resolve has returned for the partition;
 * the result replaces `error`. If this node leads, `*preferred` becomes the preferred read replica, or -1 for the
 * leader itself. If it has a follower, that serves the client: `*follows` is set and the error is cleared. */
int16_t replica_selector_select(const struct shard *home, const struct image *image, const struct partition_image *row,
                                struct string rack, int16_t error, int32_t *preferred, bool *follows);
/* Whether this node has a replica of the partition. */
bool replica_selector_is_local(const struct shard *home, const struct partition_image *row);

#endif
