/* The table of the requests that a storage node serves, and ApiVersions, which reports it. */
#ifndef HANDLERS_HANDLERS_H
#define HANDLERS_HANDLERS_H

#include "common/rpc/server/server.h"

void handle_api_versions(struct rpc_request *request);

/* All routes, ascending by API key. */
const struct rpc_route *node_routes(size_t *count);

#endif
