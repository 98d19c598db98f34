/* Route access control. Every request of both servers is checked once, after decoding and before its handler: the
 * API's `access` function (route.h) returns its rule. The caller's role (common/sasl/membership.h) must reach the
 * rule's class, and the ACLs must allow its needs. */
#ifndef RPC_ACCESS_H
#define RPC_ACCESS_H

#include "common/rpc/client_ids.h"
#include "common/rpc/server/server.h"

/* `access` functions for routes whose requests all have one class. */
struct rpc_rule rpc_for_anybody(const struct rpc_request *request);
struct rpc_rule rpc_for_clients(const struct rpc_request *request);
struct rpc_rule rpc_for_members(const struct rpc_request *request);
/* For clients, if the handler asks authorizer.h for each resource that the request names or the response lists. */
struct rpc_rule rpc_per_resource(const struct rpc_request *request);
/* For clients that may perform this operation on the cluster. */
struct rpc_rule rpc_cluster_alter(const struct rpc_request *request);
struct rpc_rule rpc_cluster_describe(const struct rpc_request *request);
/* The `access` function of AlterUserScramCredentials: for members if the request names a user that is a member on any
 * listener of this server, else for clients that may alter the cluster. */
struct rpc_rule rpc_credentials_access(const struct rpc_request *request);
/* Its `admit` function. Refuses a new password for the user of the listener's sasl.jaas.config, which the listener
 * would ignore. Storing the configured password is allowed, because recipes for Kafka do that. */
bool rpc_credentials_admit(struct rpc_request *request);

/* The rule for clients that may perform one operation. */
static inline struct rpc_rule rpc_rule_needing(enum acl_operation operation, enum acl_resource_type type,
                                               struct string name)
{
    return (struct rpc_rule){.callers = RPC_CLASS_CLIENTS, .needs = {{operation, type, name}}};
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
 * an authorization error, or by closing the connection if the response has no place for one. */
bool rpc_access_admits(struct rpc_request *request);
/* Whether the sender's rights meet the rule's needs. If not, the denial is logged and stored in `*error`. */
bool rpc_needs_are_met(struct rpc_request *request, const struct rpc_rule *rule, struct rpc_error *error);

#endif
