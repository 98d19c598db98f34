/* A node's monitoring: the health and metrics pages of the HTTP listener, and the consumer lag of its groups. */
#ifndef NODE_NODE_MONITOR_H
#define NODE_NODE_MONITOR_H

#include "common/http/monitor.h"

struct env;
struct node;
struct node_monitor;
struct registry_service;

/* For a further HTTP listener: the node's parts that it borrows, and the schema registry, or NULL if that is off. */
struct monitor_server node_monitor_server(struct node *node);
struct registry_service *node_registry(const struct node *node);

/* Call after node_create and before the loops start. `env` is a loop that serves no clients and computes consumer
 * lag. */
struct node_monitor *node_monitor_start(struct node *node, struct env *env);
/* Call when the node's loops have ended and no longer respond, before they are drained for the last time. Stops the
 * HTTP listener and makes the lag loop stop. */
void node_monitor_stop(struct node_monitor *monitor);
/* Call when all loops are drained, before node_destroy. */
void node_monitor_destroy(struct node_monitor *monitor);

#endif
