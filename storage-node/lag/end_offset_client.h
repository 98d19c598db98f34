/* Asks the nodes that lead partitions where these end, all partitions of a node together, by ListOffsets. What a node
 * does not answer in time is not known then: nobody waits for it, and it is not asked again before it has answered. */
#ifndef LAG_END_OFFSET_CLIENT_H
#define LAG_END_OFFSET_CLIENT_H

#include "common/base/list.h"
#include "common/env/env.h"
#include "common/metadata/image.h"
#include "storage-node/lag/lag_table.h"
#include "storage-node/peer/peer_endpoint.h"

struct end_offset_client {
    struct env *env;
    int32_t node_id;
    struct peer_settings way;
    /* All have answered, or time is up: the table's rows are as they will be. Not inside end_offset_client_request. */
    void (*answered)(void *context);
    void *context;
    /* Private. */
    struct list peers;       /* of struct lag_peer */
    struct lag_table *table; /* NULL: nothing is asked */
    uint32_t pending;        /* calls of this round */
    uint64_t round;
    struct env_timer timer;
    struct env_hook hook;
};

/* `env`, `node_id`, `way` and `answered` are set by the caller. */
void end_offset_client_init(struct end_offset_client *asker);
/* Fills the rows' ends, and the times that are not known. Borrows the table until it is answered. */
void end_offset_client_request(struct end_offset_client *asker, const struct image *image, struct lag_table *table);
/* Closes all connections; `answered` comes no more. */
void end_offset_client_stop(struct end_offset_client *asker);
/* When the loop is drained. */
void end_offset_client_deinit(struct end_offset_client *asker);

#endif
