/* Markers of transactions on their way to the leaders of their partitions, on whatever loop or node those are: sent
 * again until each is committed. For the coordinators of one loop (replica/marker_order.h). */
#ifndef COORDINATOR_MARKER_SENDER_H
#define COORDINATOR_MARKER_SENDER_H

#include "common/env/env.h"
#include "common/metadata/image.h"
#include "storage-node/replica/marker_order.h"

struct marker_sender;
struct peer_settings;

/* `listener`: inter.broker.listener.name, or null; borrowed. */
struct marker_sender *marker_sender_create(struct env *env, int32_t node_id, const struct peer_settings *way);
/* The way to it. */
struct marker_sink marker_sender_sink(struct marker_sender *sender);
/* Who leads, and where. */
void marker_sender_set_image(struct marker_sender *sender, const struct image *image);
/* When all orders are taken back: connections are closed ... */
void marker_sender_stop(struct marker_sender *sender);
/* ... until nothing is left. */
bool marker_sender_idle(const struct marker_sender *sender);
void marker_sender_destroy(struct marker_sender *sender);

#endif
