/* Relays Produce requests from a former leader to the new one, for a moment after a leader change. A producer that
 * learns of the change from an error backs off before it retries. With the relay it gets a successful response instead,
 * which from version 10 on also names the new leader. Each loop has one relay; handover.c decides on its use. */
#ifndef SERVER_PRODUCE_RELAY_H
#define SERVER_PRODUCE_RELAY_H

#include "common/metadata/image.h"
#include "common/rpc/server/server.h"
#include "storage-node/peer/peer_endpoint.h"

#define RELAY_CLIENT_ID "produce relay"

struct peer_queue;

struct produce_relay {
    struct peer_queue *queue;
    bool stopping;
};

/* Copies `way`; what it points to is borrowed. */
void produce_relay_init(struct produce_relay *relay, struct env *env, int32_t node_id,
                        const struct peer_settings *network);
void produce_relay_set_image(struct produce_relay *relay, const struct image *image);
/* Relays a Produce with acks != 0 whose response is already filled in and rejects all batches because node `leader`
 * leads their partitions. Always completes the request: with that node's results, with REQUEST_TIMED_OUT if it was sent
 * and no response came, or unchanged if it was not sent. Batches of idempotent producers are never relayed. `image` is
 * the loop's metadata. */
void produce_relay_pass(struct produce_relay *relay, struct rpc_request *request, const struct image *image,
                        int32_t leader);
/* Completes the requests in flight and starts closing the connections. */
void produce_relay_stop(struct produce_relay *relay);
/* After produce_relay_stop: whether the connections are closed, so that the relay may be deinitialized. */
bool produce_relay_idle(const struct produce_relay *relay);
void produce_relay_deinit(struct produce_relay *relay);

#endif
