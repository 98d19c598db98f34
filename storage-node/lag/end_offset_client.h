/* Fills a lag table with high watermarks and record timestamps, by sending ListOffsets to the partitions' leaders,
 * batched by node. Runs on the lag service's loop. A round waits 700 ms at most: the rows of a slower node stay
 * unknown, and that node is not asked again until it has responded. */
#ifndef LAG_END_OFFSET_CLIENT_H
#define LAG_END_OFFSET_CLIENT_H

#include "common/base/list.h"
#include "common/env/env.h"
#include "common/metadata/image.h"
#include "common/rpc/client_ids.h"
#include "storage-node/lag/lag_table.h"
#include "storage-node/peer/peer_endpoint.h"

struct end_offset_client {
    struct env *env;
    int32_t node_id;
    struct peer_settings network;
    /* Called when all nodes have responded or the round has timed out; the table no longer changes. Never called inside
     * end_offset_client_request. */
    void (*answered)(void *context);
    void *context;
    /* Private. */
    struct list peers;       /* of struct lag_peer */
    struct lag_table *table; /* NULL: no round is in flight */
    uint32_t pending;        /* calls of this round that are in flight */
    uint64_t round;
    const struct image *image; /* valid only inside end_offset_client_request, which alone connects */
    struct env_timer timer;
    struct env_hook hook;
};

/* The caller must have set `env`, `node_id`, `way`, `answered` and `context`. */
void end_offset_client_init(struct end_offset_client *asker);
/* Starts a round that sets each row's `hidden` and `end`, and its `time_ms` if that is unknown or too old. Borrows the
 * table until `answered`. */
void end_offset_client_request(struct end_offset_client *asker, const struct image *image, struct lag_table *table);
/* Closes all connections. `answered` is not called afterwards. */
void end_offset_client_stop(struct end_offset_client *asker);
/* Call after the loop has been drained. */
void end_offset_client_deinit(struct end_offset_client *asker);

#endif
