/* Which requests of a connection a storage node pipelines. */
#ifndef SERVER_REQUEST_ORDER_H
#define SERVER_REQUEST_ORDER_H

#include "common/rpc/server/server.h"

/* For rpc_server_options.order. Reads only what never changes in a decoded request, so it may be called while another
 * loop or a worker has the request. */
enum rpc_order node_request_order(const struct rpc_request *request);

#endif
