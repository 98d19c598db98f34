/* The cluster's own schema registry, asked with the command's session. A request runs the session's loop. */
#ifndef CLI_CLUSTER_REGISTRY_H
#define CLI_CLUSTER_REGISTRY_H

#include "cli/client/routes.h"
#include "common/client/registry_calls.h"

/* Owns no memory, and must not move. */
struct cluster_registry {
    struct registry_client client;
    uint64_t deadline_ns; /* the owner may set it: no further node is asked after it */
    struct session *session;
    uint32_t timeout_ms;
    int32_t nodes[ROUTES_NODES_MAX]; /* private */
};

/* Knows no node yet. Each node gets `timeout_ms` to respond. */
void cluster_registry_init(struct cluster_registry *registry, struct session *session, uint32_t timeout_ms);
/* Asks any node for the list of nodes, and makes it the current one. If none responds, the list stays. */
void cluster_registry_find_nodes(struct cluster_registry *registry);

#endif
