/* What the ACLs allow the sender of a request to do.
 *
 * A request carries its sender's rights as they were when it started, so its handler may ask on any loop or worker and
 * gets consistent results. A request is unrestricted if no ACLs are in force (common/config/cluster/cluster_acls.h), or
 * if the sender is a super user or a cluster member. A route's rule (access.h) covers the request as a whole; the
 * handler asks here for each resource that it names or lists. */
#ifndef RPC_AUTHORIZER_H
#define RPC_AUTHORIZER_H

#include "common/metadata/acls.h"
#include "common/rpc/server/server.h"

#include <stdatomic.h>

#define RPC_TOPICS_REMEMBERED 32

/* Requests of one connection share it until an ACL or a setting for ACLs changes. */
struct rpc_rights {
    struct acl_view view; /* holds a reference to its set */
    uint32_t refs;        /* belongs to the connection's loop */
    int64_t offset;       /* of the last image in which they were found current; likewise */
    struct rpc_topic_rights {
        struct uuid id;
        uint32_t operations;
    } recent[RPC_TOPICS_REMEMBERED]; /* by a byte of the id; belongs to the connection's loop */
    /* The last result of rpc_describable_topics, or NULL. A thread takes it out while it uses it. */
    _Atomic(struct rpc_topic_bits *) describable;
};

/* For logic that does not know the request. NULL: unrestricted. Valid as long as the request. */
static inline const struct acl_view *rpc_acl_view(const struct rpc_request *request)
{
    return request->rights != NULL ? &request->rights->view : NULL;
}

/* Whether the sender may perform the operation. For filtering a listing, where a refusal is no event. */
static inline bool rpc_is_allowed(const struct rpc_request *request, enum acl_operation operation,
                                  enum acl_resource_type type, struct string name)
{
    return acl_view_allows(rpc_acl_view(request), operation, type, name);
}

/* The same for something that the sender has asked for by name: a denial is logged. */
bool rpc_authorize(const struct rpc_request *request, enum acl_operation operation, enum acl_resource_type type,
                   struct string name);
/* The same for a topic that exists. Faster on the connection's loop, where it remembers recent topics. */
bool rpc_authorize_topic(const struct rpc_request *request, enum acl_operation operation,
                         const struct topic_image *topic);
/* The same for all of `count` topics; a negative count is an empty list. */
bool rpc_authorize_topics(const struct rpc_request *request, enum acl_operation operation, const struct string *topics,
                          int32_t count);
/* Whether the sender may create the topic, by a right on the cluster or on the topic. A denial is logged. */
bool rpc_authorize_topic_creation(const struct rpc_request *request, struct string topic);
/* A bit for each topic of `image`, by its index, that is set if the sender may describe it; in the request's arena.
 * NULL: unrestricted. Clients repeat such listings, so the result is kept until the metadata changes. */
const uint8_t *rpc_describable_topics(struct rpc_request *request, const struct image *image);
/* Replaces the results of a DescribeConfigs response that the sender may not see by errors. */
void rpc_authorize_described_configs(struct rpc_request *request);
/* The value of a response's "authorized operations" field. That of the cluster is 0 without Describe, as in Kafka. */
int32_t rpc_authorized_operations(const struct rpc_request *request, enum acl_resource_type type, struct string name);
/* The error message for a denial, zero-terminated and in the request's arena. It names the right that is missing. */
struct string rpc_denial_text(struct rpc_request *request, const struct rpc_need *need);
/* Whether ACLs are in force on the server that has the request. On the connection's loop. */
bool rpc_has_authorizer(const struct rpc_request *request);

/* Holding a request's rights tells later whether another request has the same. On the connection's loop only; their
 * view must not be used once the request has ended. Both accept NULL. */
struct rpc_rights *rpc_rights_ref(struct rpc_rights *rights);
void rpc_rights_unref(struct rpc_rights *rights);

/* Internal to rpc: sets request->rights from the server's current metadata. */
void rpc_rights_attach(struct rpc_request *request);

/* Internal to rpc, on the connection's loop. Groups are counted, because a re-authentication may replace them while
 * earlier requests still run. */
void rpc_groups_replace(struct rpc_connection *connection, struct string groups);
/* Gives a new request the groups of its connection, until rpc_groups_unref(request->held_groups). */
void rpc_groups_attach(struct rpc_request *request);
void rpc_groups_unref(struct rpc_groups *groups); /* NULL is allowed */

#endif
