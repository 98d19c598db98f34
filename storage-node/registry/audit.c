/* The registry's entries in the audit log (docs/audit.md). */
#include "storage-node/registry/service_private.h"

#include "common/audit/audit_log.h"
#include "common/trace/trace.h"

const char *registry_audit_refusal(const struct registry_call *call)
{
    struct audit_log *log = call->service->shard->service->audit;

    if (log != NULL && call->exchange.request.acls != NULL && !audit_log_has_room_for(log, call->actor.principal)) {
        return "This user's changes have filled its part of the server's audit log; try again later.";
    }
    return log == NULL || audit_log_allows_change(log)
               ? NULL
               : "The server cannot write its audit log, so it accepts no changes.";
}

static void audit_registry_denial(struct audit_log *log, const struct registry_call *call)
{
    const struct registry_response *response = &call->exchange.response;
    const struct audit_denial denial = {call->actor, response->api, acl_operation_name(response->denied.operation),
                                        acl_resource_type_name(response->denied.resource_type), response->denied.name};

    trace_info("operation_denied", T_STRING("principal", call->actor.principal),
               T_STRING("address", call->actor.address), T_TEXT("api", denial.api),
               T_TEXT("operation", denial.operation), T_TEXT("resource_type", denial.resource_type),
               T_STRING("resource", denial.resource));
    audit_log_denial(log, &denial);
}

void registry_audit(struct registry_call *call)
{
    const struct registry_response *response = &call->exchange.response;
    const struct registry_request *request = &call->exchange.request;
    const struct shard *shard = call->service->shard;
    struct audit_log *log = shard->service->audit;
    struct audit_record record;

    if (response->status == 403) {
        audit_registry_denial(log, call);
    }
    if (log == NULL || (!call->committed && call->attempted.size == 0)) {
        call->message.deliver(&call->message);
        return;
    }
    audit_record_begin(&record, &call->actor);
    json_member_text(&record.json, "api", response->api);
    json_name(&record.json, "resources");
    json_begin_array(&record.json);
    json_begin_object(&record.json);
    json_member_text(&record.json, "type", response->subject.data != NULL ? "Subject" : "Cluster");
    audit_record_string(&record, "name", response->subject.data != NULL ? response->subject : ACL_CLUSTER_NAME);
    audit_record_string(&record, "request", request->target);
    if (string_is(request->method, "PUT") && response->status == 200) {
        audit_record_string(&record, "value", (struct string){(const char *)response->body.data, response->body.size});
    } else if (response->id != SCHEMA_ID_NONE) {
        json_member_number(&record.json, "id", response->id);
    }
    json_end_object(&record.json);
    json_end_array(&record.json);
    json_member_text(&record.json, "outcome", response->status == 200 ? "success" : "unknown");
    audit_log_submit_change(log, &record, shard->env, &call->message);
}
