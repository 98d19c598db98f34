/* The HTTP listener of a node's schema registry. Its workers log callers in and answer look-ups of known ids. All other
 * requests go to the service (../service.h), and hold no thread while they wait. */
#ifndef REGISTRY_HTTP_LISTENER_H
#define REGISTRY_HTTP_LISTENER_H

#include "common/http/monitor.h"

struct registry_listener;
struct registry_service;

/* Call before the node's loops run. Borrows the service and the server's parts. `descriptor_limit` is the process's. */
MUST_USE enum status registry_listener_start(struct registry_service *service, const struct monitor_server *server,
                                             uint64_t descriptor_limit, struct registry_listener **listener,
                                             struct config_problem *problem);
/* When the loops have ended, and again when they have been drained. Both accept NULL. */
void registry_listener_stop(struct registry_listener *listener);
void registry_listener_destroy(struct registry_listener *listener);

#endif
