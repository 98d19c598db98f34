/* Route access control. Every request of both servers is checked once, after decoding and before its handler: the
 * route's `access` function names the class of the request, and the caller's role (common/sasl/membership.h) must
 * reach it. Per-resource rules would be a further class, checked by the handler against the metadata image. */
#ifndef RPC_ACCESS_H
#define RPC_ACCESS_H

#include "common/rpc/server/server.h"

/* `access` functions for routes whose requests all have one class. */
enum rpc_class rpc_for_anybody(const struct rpc_request *request);
enum rpc_class rpc_for_clients(const struct rpc_request *request);
enum rpc_class rpc_for_members(const struct rpc_request *request);
/* The `access` function of AlterUserScramCredentials: for members if the request names a user that is a member on any
 * listener of this server, else for clients. */
enum rpc_class rpc_credentials_access(const struct rpc_request *request);

/* Whether the request's principal may act as a member. On any loop, and on workers. */
static inline bool rpc_request_is_from_member(const struct rpc_request *request)
{
    return request->role >= CALLER_PRESUMED_MEMBER;
}

/* Whether the connection that carried the request is a member's, even if the request was forwarded for a client. On
 * the request's own loop. */
bool rpc_request_came_through_member(const struct rpc_request *request);

/* The client id of the connection by which a node passes its clients' requests on to the active controller. */
#define RPC_FORWARD_NODE_CLIENT_ID "node"
/* What the client id of a controller's connection for the same purpose begins with. */
#define RPC_FORWARD_CONTROLLER_CLIENT_ID "controller-"

/* Whether the request has one of these client ids. Anybody can claim them: this proves nothing about the caller. */
bool rpc_request_claims_forwarding(const struct rpc_request *request);

/* Internal to rpc. */

/* The role of `principal` on the connection's listener; `server_certificate` as for membership_decide. */
enum caller_role rpc_access_role(const struct rpc_connection *connection, struct string principal,
                                 bool server_certificate);
/* True if the decoded request may go to the route's handler. Otherwise it has been logged and completed: with
 * CLUSTER_AUTHORIZATION_FAILED, or by closing the connection if the response has no place for an error. */
bool rpc_access_admits(struct rpc_request *request);

#endif
