/* Reports authentications, denials and administrative changes of a server's clients to its audit log
 * (common/audit/audit_log.h), if it has one, and describes the changes for the cluster's history. */
#ifndef RPC_AUDIT_H
#define RPC_AUDIT_H

#include "common/rpc/problems.h"
#include "common/rpc/server/server.h"

/* The ACLs do not allow the operation. Also goes to the process's log. On any thread that has the request. */
void rpc_audit_acl_denial(const struct rpc_request *request, enum acl_operation operation, enum acl_resource_type type,
                          struct string name);

/* For the active controller, before it decides a request; on the request's loop. If the request is an administrative
 * change (audit_changes.h), its completion will be recorded, and the response will wait for the record. False: the
 * audit log is stalled, or the sender has used up its part of it, and the request has been refused and completed. */
bool rpc_audit_begin_change(struct rpc_request *request);

/* For a request that has turned out to be a change only in its handler, on any thread that has it. The history gets it
 * when it completes. The audit log does not, because it may have to delay or refuse a change. */
void rpc_audit_note_change(struct rpc_request *request);
/* For the active controller, on any thread that has the request: fills the empty `description` with that of a change
 * which is decided on `before`, with the former values. False: the request is no administrative change. */
bool rpc_audit_describe_decided(const struct rpc_request *request, const struct image *before,
                                struct buffer *description);

/* For a DescribeCluster request, on any loop: adds a problem if the audit log is stalled. */
void rpc_audit_find_problems(const struct rpc_request *request, struct problems *problems);

/* Internal to rpc; on the connection's loop. */

/* Like rpc_audit_begin_change for the changes that a node makes itself; true for every other request. */
bool rpc_audit_admits(struct rpc_request *request);
/* Like rpc_audit_acl_denial for work without a request (on_behalf.h). */
struct audit_actor;
void rpc_audit_user_denial(const struct rpc_server *server, const struct audit_actor *user, const char *api,
                           const struct rpc_need *need);
/* The caller is not a cluster member, or has not authenticated. */
void rpc_audit_role_denial(const struct rpc_request *request);
/* The request has ended a SASL exchange. `mechanism` is NULL if none was agreed on. `groups` are a token's. */
void rpc_audit_login(const struct rpc_request *request, const char *mechanism, struct string groups);
/* `user` must be null unless it is known to exist: an unknown name may be a password typed into the wrong field. */
void rpc_audit_login_failure(struct rpc_request *request, const char *mechanism, struct string user);
/* The client has presented a certificate. `failure` is NULL if the connection has its principal from it. */
void rpc_audit_certificate(const struct rpc_connection *connection, const char *failure);
/* The connection has closed. Records a failed TLS handshake. */
void rpc_audit_closed(const struct rpc_connection *connection, enum status why);
/* Takes the place of rpc_request_complete for a request that is `audited`, and calls it after the record is stored. On
 * any thread that has the request. */
void rpc_audit_complete(struct rpc_request *request);

#endif
