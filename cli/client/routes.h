/* A snapshot of one topic's leaders and of the nodes, which changes only when its owner refreshes it. */
#ifndef CLI_ROUTES_H
#define CLI_ROUTES_H

#include "cli/client/session.h"
#include "common/base/uuid.h"
#include "wire/metadata.h"

#define ROUTES_NODES_MAX 1024
/* How long a named topic is awaited: one that was just created may be unknown to a node for a moment. */
#define ROUTES_PATIENCE_MS 5000

struct route_node {
    int32_t id;
    struct server *server;
};

struct routes {
    struct string topic; /* borrowed from the command line */
    struct uuid topic_id;
    /* It never falls, because its users keep indexes. A partition that later metadata lacks has no leader. */
    int32_t partition_count;
    int32_t *leaders;       /* of partition_count; -1: none */
    int32_t *leader_epochs; /* likewise; -1: unknown */
    struct route_node *nodes;
    size_t node_count;
};

void routes_init(struct routes *routes, struct string topic);
void routes_deinit(struct routes *routes);
/* Asks any node, and waits. STATUS_OK with *code 0, or the topic's Kafka error with *code; then the routes stay as they
 * were. Other statuses: no node answered. Prints nothing. */
MUST_USE enum status routes_refresh(struct session *session, struct routes *routes, int16_t *code);
/* The same from a response that the session has received for this topic and others. Returns the code. */
int16_t routes_take(struct session *session, struct routes *routes, const struct metadata_response *body);
/* Repeats routes_refresh until the topic is there, for errors that pass, within `patience_ms` and the command's
 * timeout; false after an error line. From then on the session gives up on nodes that the cluster has fenced
 * (node_watch.h). */
bool routes_learn(struct session *session, struct routes *routes, uint32_t patience_ms);

#endif
