/* Requests of one API to other nodes, each of which carries what has gathered for its node: a few are under way, the
 * next takes what came meanwhile. This node is reached in the same way. For one loop; connections are opened when there
 * is something to send, and kept. */
#ifndef PEER_PEER_QUEUE_H
#define PEER_PEER_QUEUE_H

#include "common/base/arena.h"
#include "common/env/env.h"
#include "common/metadata/image.h"
#include "storage-node/peer/peer_endpoint.h"

/* Requests to a node that are under way at once: an answer may take a few syncs of a disk. */
#define PEER_QUEUE_IN_FLIGHT_MAX 4

struct peer_queue;

/* One thing that a request carries. Embedded in its owner. */
struct peer_queue_item {
    struct list link;
    /* The client's request that is relayed, whose principal is sent along; only with a count_max of 1. NULL: the node
     * acts for itself. */
    const struct rpc_request *sender;
};

struct peer_queue_options {
    struct env *env;
    int32_t node_id;
    struct peer_settings way;
    const char *client_id;
    uint32_t timeout_ms;    /* of a request */
    uint32_t count_max;     /* errands that one request carries */
    int16_t api;
    int16_t version_min;
    int16_t version_max;
    /* The request that carries `errands`; in `arena`. */
    const void *(*write)(void *context, struct list *errands, int16_t version, struct arena *arena);
    /* The errands are their owner's again: answered, or `response` is NULL and nobody knows whether they arrived. */
    void (*answered)(void *context, struct list *errands, const void *response, int16_t version);
    void *context;
};

struct peer_queue *peer_queue_create(const struct peer_queue_options *options);
/* Where the nodes are reached. */
void peer_queue_set_image(struct peer_queue *errands, const struct image *image);
/* Sends it with the next request to the node. Until `write` has had it the owner may take it from its list; then he
 * must keep it until `answered`. Not inside these two. */
void peer_queue_add(struct peer_queue *errands, int32_t node_id, struct peer_queue_item *errand);
/* All are given back; then the connections close ... */
void peer_queue_stop(struct peer_queue *errands);
/* ... until nothing is left. */
bool peer_queue_idle(const struct peer_queue *errands);
void peer_queue_destroy(struct peer_queue *errands);

#endif
