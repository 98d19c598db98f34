/* What the ACLs allow the sender of a request to do.
 *
 * A request carries its sender's rights as they were when it started, so its handler may ask on any loop or worker and
 * gets consistent results. A request is unrestricted if the server has no authorizer, or if the sender is a super user
 * or a cluster member. A route's rule (access.h) covers the request as a whole; the handler asks here for each
 * resource that it names or lists. */
#ifndef RPC_AUTHORIZER_H
#define RPC_AUTHORIZER_H

#include "common/metadata/acls.h"
#include "common/rpc/server/server.h"

/* Immutable but for `refs`, which belongs to the connection's loop. Requests of one connection share it until an ACL
 * changes. */
struct rpc_rights {
    struct acl_view view; /* holds a reference to its set */
    uint32_t refs;
};

static inline bool rpc_is_restricted(const struct rpc_request *request)
{
    return request->rights != NULL;
}

/* Whether the sender may perform the operation. For filtering a listing, where a refusal is no event. */
static inline bool rpc_is_allowed(const struct rpc_request *request, enum acl_operation operation,
                                  enum acl_resource_type type, struct string name)
{
    return request->rights == NULL ||
           (acl_view_operations(&request->rights->view, type, name) & ACL_BIT(operation)) != 0;
}

/* The same for something that the sender has asked for by name: a denial is logged. */
bool rpc_authorize(const struct rpc_request *request, enum acl_operation operation, enum acl_resource_type type,
                   struct string name);
/* The value of a response's "authorized operations" field. */
int32_t rpc_authorized_operations(const struct rpc_request *request, enum acl_resource_type type, struct string name);
/* The error code for a denied operation on a resource of this type, such as TOPIC_AUTHORIZATION_FAILED. */
int16_t rpc_denial_error(enum acl_resource_type type);
/* The error message for a denial, zero-terminated and in the request's arena. It names the right that is missing. */
struct string rpc_denial_text(struct rpc_request *request, const struct rpc_need *need);
/* Whether the server that has the request has an authorizer. */
bool rpc_has_authorizer(const struct rpc_request *request);

/* Internal to rpc; on the connection's loop. */

/* Sets request->rights from the server's current metadata. */
void rpc_rights_attach(struct rpc_request *request);
void rpc_rights_unref(struct rpc_rights *rights); /* NULL is allowed */

#endif
