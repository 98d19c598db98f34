/* Runs a function once on every shard of the node, in parallel, and then another on the first shard. Every shard begins
 * broadcasts in the order in which they were started. */
#ifndef SERVER_BROADCAST_H
#define SERVER_BROADCAST_H

#include "storage-node/server/shard/call.h"

struct broadcast {
    struct service *service;
    void *context; /* for the caller's use */
    /* Private. */
    void (*each)(struct shard *shard, struct broadcast *broadcast);
    void (*finish)(struct broadcast *broadcast);
    uint32_t pending;
    struct broadcast_call *calls; /* one for each shard */
};

/* Call on the first shard. `each` is called on every shard, never inside this function, and calls broadcast_done there,
 * at once or later. When all have, `finish` is called on the first shard and must call broadcast_destroy. */
void shard_broadcast(struct service *service, void (*each)(struct shard *shard, struct broadcast *broadcast),
                     void (*finish)(struct broadcast *broadcast), void *context);
void broadcast_done(struct shard *shard, struct broadcast *broadcast);
/* For an `each` that takes several loop iterations: later broadcasts wait on this shard until broadcast_done, so that
 * none of them sees its work half done. */
void broadcast_block_later(struct shard *shard, struct broadcast *broadcast);
void broadcast_destroy(struct broadcast *broadcast);

#endif
