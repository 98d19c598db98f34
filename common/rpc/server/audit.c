/* See audit.h. */
#include "common/rpc/server/audit.h"

#include "common/trace/trace.h"

void rpc_audit_acl_denial(const struct rpc_request *request, enum acl_operation operation, enum acl_resource_type type,
                          struct string name)
{
    trace_info("operation_denied", T_STRING("principal", request->principal), T_STRING("address", request->address),
               T_TEXT("api", request->api->name), T_TEXT("operation", acl_operation_name(operation)),
               T_TEXT("resource_type", acl_resource_type_name(type)), T_STRING("resource", name));
}
