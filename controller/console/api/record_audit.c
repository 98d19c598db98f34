/* See record_audit.h. */
#include "controller/console/api/record_audit.h"

#include "common/wire/error.h"
#include "wire/produce.h"

void request_audit(const struct request *request, struct audit_access access)
{
    const struct rpc_request *sender = &request->sender;

    access.actor = (struct audit_actor){sender->principal, sender->address, sender->client_id};
    audit_log_access(request->service->audit, &access);
}

void request_audit_read(const struct request *request, const char *action)
{
    if (!request->failed) {
        request_audit(request, (struct audit_access){.action = action, .topic = request->name});
    }
}

/* Whether a leader can report this error for a batch that it has appended. */
static bool may_follow_append(int16_t error)
{
    return error == ERROR_UNKNOWN_SERVER_ERROR ||
           (kafka_error_retriable(error) && error != ERROR_UNKNOWN_TOPIC_OR_PARTITION &&
            error != ERROR_LEADER_NOT_AVAILABLE && error != ERROR_NOT_ENOUGH_REPLICAS);
}

void request_audit_produce(const struct request *request, struct audit_access access, int16_t error,
                           const struct produce_response *response)
{
    const bool stored = error == ERROR_NONE && response != NULL && response->responses_count == 1 &&
                        response->responses->partition_responses_count == 1;

    if (stored || response == NULL || may_follow_append(error)) {
        access.writes = true;
        access.offset = stored ? response->responses->partition_responses->base_offset : -1;
        request_audit(request, access);
    }
}
