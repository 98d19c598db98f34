/* Records what clients were denied. The functions may be called on any thread that has the request. */
#ifndef RPC_AUDIT_H
#define RPC_AUDIT_H

#include "common/rpc/server/server.h"

/* The ACLs do not allow the operation. */
void rpc_audit_acl_denial(const struct rpc_request *request, enum acl_operation operation, enum acl_resource_type type,
                          struct string name);

#endif
