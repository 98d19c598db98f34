/* Ids for producers (KIP-98). They come from blocks that the controller hands out, so none is ever given twice, through
 * any crash: what is left of a block is lost with the process. All blocks of a node are the first loop's. */
#ifndef SERVER_PRODUCER_IDS_H
#define SERVER_PRODUCER_IDS_H

#include "storage-node/server/shard/shard.h"

/* Somebody who needs an id. Embedded in its owner. */
struct producer_id_request {
    struct env_message message;
    struct list link;
    struct shard *home;
    /* On the loop that asked; never inside the call. `id` is one that nobody has, or -1 if the controllers cannot be
     * asked now. */
    void (*taken)(struct producer_id_request *wish);
    int64_t id;
};

void producer_id_take(struct shard *home, struct producer_id_request *wish);

#endif
