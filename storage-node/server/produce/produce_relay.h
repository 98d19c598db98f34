/* A producer hears from an answer that another node leads a partition, and whoever is told so by an error waits for its
 * back-off first. So for a moment the node that has led passes its requests on to the next leader: the producer hears
 * that its batches are stored, and, since version 10, where they are. For one loop. */
#ifndef SERVER_PRODUCE_RELAY_H
#define SERVER_PRODUCE_RELAY_H

#include "common/metadata/image.h"
#include "common/rpc/server/server.h"
#include "storage-node/peer/peer_endpoint.h"

struct peer_queue;

struct produce_relay {
    struct peer_queue *errands;
    bool stopping;
};

/* Borrows `way`. */
void produce_relay_init(struct produce_relay *relay, struct env *env, int32_t node_id, const struct peer_settings *way);
void produce_relay_set_image(struct produce_relay *relay, const struct image *image);
/* `request` is a Produce that asks for an answer, and its answer is complete: all of its batches were refused because
 * the node `leader` leads. Passes them on and completes the request with what that node says of them, or, if it does
 * not say anything, as it is. `image`: the loop's. */
void produce_relay_pass(struct produce_relay *relay, struct rpc_request *request, const struct image *image,
                        int32_t leader);
/* What is under way is answered; then the connections close ... */
void produce_relay_stop(struct produce_relay *relay);
/* ... until nothing is left. */
bool produce_relay_idle(const struct produce_relay *relay);
void produce_relay_deinit(struct produce_relay *relay);

#endif
