/* What the audit log says about each administrative API. An API's row (route.h) names its kind. Pure. */
#ifndef RPC_AUDIT_CHANGES_H
#define RPC_AUDIT_CHANGES_H

#include "common/audit/audit_record.h"
#include "common/rpc/server/server.h"

struct change;

struct audit_kind {
    void (*describe)(struct change *change); /* NULL: the API is not administrative */
    size_t validate_only;                    /* offset of that field in the request; 0: there is none */
    bool by_node; /* the node that receives the request makes the change; otherwise the active controller does */
};

/* For APIs that read, that carry the data or group traffic of applications, or that only servers send. */
extern const struct audit_kind NOT_AUDITED;
extern const struct audit_kind AUDIT_CREATE_TOPICS, AUDIT_DELETE_TOPICS, AUDIT_DELETE_RECORDS, AUDIT_WRITE_TXN_MARKERS,
    AUDIT_CREATE_ACLS, AUDIT_DELETE_ACLS, AUDIT_ALTER_CONFIGS, AUDIT_ALTER_REPLICA_LOG_DIRS, AUDIT_CREATE_PARTITIONS,
    AUDIT_CREATE_DELEGATION_TOKEN, AUDIT_RENEW_DELEGATION_TOKEN, AUDIT_EXPIRE_DELEGATION_TOKEN, AUDIT_DELETE_GROUPS,
    AUDIT_ELECT_LEADERS, AUDIT_INCREMENTAL_ALTER_CONFIGS, AUDIT_ALTER_PARTITION_REASSIGNMENTS, AUDIT_OFFSET_DELETE,
    AUDIT_ALTER_CLIENT_QUOTAS, AUDIT_ALTER_USER_SCRAM_CREDENTIALS, AUDIT_UPDATE_FEATURES, AUDIT_UNREGISTER_BROKER,
    AUDIT_ALTER_SHARE_GROUP_OFFSETS, AUDIT_DELETE_SHARE_GROUP_OFFSETS, AUDIT_ADD_RAFT_VOTER, AUDIT_REMOVE_RAFT_VOTER,
    AUDIT_UNREGISTER_CONTROLLER, AUDIT_OFFSET_COMMIT;

enum change_effect {
    CHANGE_EMPTY,    /* the request concerns no resource */
    CHANGE_FAILED,   /* nothing has changed */
    CHANGE_POSSIBLE, /* something has changed, or may have */
};

/* Whether the decoded request asks for an administrative change. One with validate_only does not. */
bool audit_is_change(const struct rpc_request *request);
/* Adds the API, the resources and the outcome of a change whose response is filled. Never adds a secret, or an error
 * message, which could quote one. Adds the former values from `before`, unless that is NULL. */
enum change_effect audit_describe_change(const struct rpc_request *request, const struct image *before,
                                         struct audit_record *record);

#endif
