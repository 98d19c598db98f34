/* Nodes whose connection has just broken. Such a node has most likely died, and the controllers are about to elect new
 * leaders. Until then, Metadata requests wait briefly (server/admin/metadata.c) and then report no leader. A
 * client that was sent to the dead node would have to discover the failure itself, and would ask again only a second
 * later.
 *
 * The table is lock-free and shared by all loops of a process. A node may overwrite the slot of another, which only
 * delays the failover of that node's clients. */
#ifndef PEER_DISCONNECTED_NODES_H
#define PEER_DISCONNECTED_NODES_H

#include "common/env/env.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define DISCONNECTED_NODES_SLOTS 64

struct disconnected_nodes {
    struct disconnected_node {
        _Atomic int64_t epoch; /* the node's broker epoch, which is unique in the cluster; 0: the slot is free */
        _Atomic uint64_t until_ns;
    } slots[DISCONNECTED_NODES_SLOTS];
    struct fenced_node {
        _Atomic int32_t id;
        _Atomic uint64_t until_ns;
    } fenced[DISCONNECTED_NODES_SLOTS];
};

void disconnected_nodes_add(struct disconnected_nodes *lost, int64_t epoch, struct env *env);
/* The node with this broker epoch is reachable again. */
void disconnected_nodes_remove(struct disconnected_nodes *lost, int64_t epoch);
/* Whether the node with this broker epoch was added within the last second. Entries expire because a node that the
 * controllers can still reach remains the leader. Call on a loop, or on a worker of `env`. */
bool disconnected_nodes_has(const struct disconnected_nodes *lost, int64_t epoch, struct env *env);

/* Node `id` was in service and is fenced now. Metadata responses list it for three more seconds: librdkafka looks for
 * another coordinator only while it still tries to reach the old one, and stops trying once that node is not listed. */
void disconnected_nodes_add_fenced(struct disconnected_nodes *lost, int32_t id, struct env *env);
/* Whether node `id` was fenced within the last three seconds, even if it has registered again since. Call on a loop, or
 * on a worker of `env`. */
bool disconnected_nodes_just_fenced(const struct disconnected_nodes *lost, int32_t id, struct env *env);

#endif
