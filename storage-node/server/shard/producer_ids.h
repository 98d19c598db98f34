/* Allocates producer ids (KIP-98) from blocks that the controller assigns to this node. An id is never issued twice,
 * even across crashes, because the rest of a block is discarded with the process. The first loop owns the node's block;
 * any loop may request an id. */
#ifndef SERVER_PRODUCER_IDS_H
#define SERVER_PRODUCER_IDS_H

#include "storage-node/server/shard/call.h"

/* A request for one producer id. Embedded in its owner. */
struct producer_id_request {
    struct shard_call call;
    struct list link;
    int64_t id; /* the result: an unused producer id, or -1 if no block could be obtained from the controllers */
};

/* `done` is called with request->call on `home`, never inside this function. */
void producer_id_take(struct shard *home, struct producer_id_request *request, void (*done)(struct shard_call *call));

#endif
