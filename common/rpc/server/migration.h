/* Moves a connection to the server of another loop of the same process (decision 80). The peer notices nothing: its TLS
 * session, its principal, the expiry of its SASL session and its connection slot stay what they are. */
#ifndef RPC_MIGRATION_H
#define RPC_MIGRATION_H

#include "common/rpc/server/server.h"

/* For a handler that has not acted on its request yet, on the request's own loop. True: the request is gone, and the
 * handler is called with it again on the loop of `target`, unless that server is stopping or has no memory and closes
 * the connection. False: nothing has changed. Only a member's connection moves, and only if it has no session
 * (rpc_request_session), no other request, and this one is at most 128 KiB long. */
bool rpc_request_migrate(struct rpc_request *request, struct rpc_server *target);

#endif
