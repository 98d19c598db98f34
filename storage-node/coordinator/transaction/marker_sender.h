/* Sends transaction markers to the leaders of their partitions with WriteTxnMarkers, whichever node or loop those are
 * on, and retries each marker until it is committed. One sender serves the transaction coordinators of one loop,
 * through the interface in replica/marker_order.h. */
#ifndef COORDINATOR_MARKER_SENDER_H
#define COORDINATOR_MARKER_SENDER_H

#include "common/env/env.h"
#include "common/metadata/image.h"
#include "storage-node/replica/marker_order.h"

struct marker_sender;
struct peer_settings;

/* `way` says how to connect to other nodes. It is copied; what it points to is borrowed. */
struct marker_sender *marker_sender_create(struct env *env, int32_t node_id, const struct peer_settings *network);
/* The interface through which coordinators submit and cancel marker orders. */
struct marker_sink marker_sender_sink(struct marker_sender *sender);
/* Supplies the metadata with partition leaders and their endpoints. Takes a reference to `image`. */
void marker_sender_set_image(struct marker_sender *sender, const struct image *image);
/* Starts closing the connections. All orders must have been cancelled. */
void marker_sender_stop(struct marker_sender *sender);
/* After marker_sender_stop: whether the connections are closed, so that the sender may be destroyed. */
bool marker_sender_idle(const struct marker_sender *sender);
void marker_sender_destroy(struct marker_sender *sender);

#endif
