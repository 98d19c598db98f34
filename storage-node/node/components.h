/* The components of a shard: replication, the coordinators, and the state of the produce and fetch handlers. One table
 * in components.c lists them with their hooks, and each function here calls one hook of all of them, in table order.
 * The RPC server is not in the table: it calls into the components, so node.c creates it after them, waits for its last
 * request before it polls shard_components_idle, and destroys it first.
 *
 * To add a component: give it a field in struct shard, write the hooks that it needs, and add a row to COMPONENTS after
 * the components that it uses.
 *
 * Create and destroy are called while the shard's loop does not use the shard; all others are called on that loop. */
#ifndef NODE_COMPONENTS_H
#define NODE_COMPONENTS_H

#include "storage-node/server/shard/shard.h"

enum partition_event {
    PARTITION_EVENT_ADDED,        /* the shard hosts the replica from now on; its log may still be loading */
    PARTITION_EVENT_OPENED,       /* loading has ended, successfully or not: see the partition's state */
    PARTITION_EVENT_ROLE_CHANGED, /* the metadata has changed partition->role */
};

/* The shard's identity (service, env, index, count, node_id) and its image must be set. Cannot fail. */
void shard_components_create(struct shard *shard);
/* Begins the shutdown: the components fail what waits and start no new work. Requests may still reach them. */
void shard_components_stop(struct shard *shard);
/* After the stop: true when no component has a request, job or callback in flight. */
bool shard_components_idle(const struct shard *shard);
/* In reverse table order; after the components are idle, or if the node never started. */
void shard_components_destroy(struct shard *shard);
/* shard->image was replaced. The partition events that lead to the new image have all been delivered, except OPENED. */
void shard_components_on_image(struct shard *shard);
void shard_components_on_partition(struct shard *shard, struct partition *partition, enum partition_event event);

#endif
