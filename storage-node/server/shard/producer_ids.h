/* Allocates producer ids (KIP-98) from blocks that the controller assigns to this node. An id is never issued twice,
 * even across crashes, because the rest of a block is discarded with the process. The first loop owns the node's block;
 * any loop may request an id. */
#ifndef SERVER_PRODUCER_IDS_H
#define SERVER_PRODUCER_IDS_H

#include "storage-node/server/shard/shard.h"

/* A request for one producer id. Embedded in its owner, which sets `taken`. */
struct producer_id_request {
    struct env_message message;
    struct list link;
    struct shard *home;
    /* Called on the requesting loop, never inside producer_id_take. `id` is an unused producer id, or -1 if no block
     * could be obtained from the controllers. */
    void (*taken)(struct producer_id_request *wish);
    int64_t id;
};

void producer_id_take(struct shard *home, struct producer_id_request *wish);

#endif
