/* ConsumerGroupHeartbeat (KIP-848): members join, leave and receive their assignment through this one request. */
#include "common/wire/error.h"
#include "storage-node/server/group/group_handlers.h"
#include "storage-node/server/shard/group_request.h"

/* From this version on members generate their own member ids. */
#define OWN_ID_VERSION 1

static void heartbeat_refuse(struct rpc_request *request, int16_t error, struct string message)
{
    struct consumer_group_heartbeat_response *response = request->response;

    response->error_code = error;
    response->error_message = message;
    rpc_request_complete(request);
}

static void heartbeat_run(struct group_request *group, int16_t error)
{
    if (error != ERROR_NONE) {
        heartbeat_refuse(group->request, error, STRING_NULL);
        return;
    }
    group_coordinator_consumer_heartbeat(group->coordinator, group->request->body, group->context, &group->wait);
}

static bool is_empty(struct string text)
{
    return text.data != NULL && text.size == 0;
}

/* Validates the request without looking at the group. Returns the error message, or null. */
static struct string heartbeat_problem(const struct consumer_group_heartbeat_request *body, int16_t version)
{
    if (body->member_id.size == 0 && (version >= OWN_ID_VERSION || body->member_epoch > 0 ||
                                      body->member_epoch == MEMBER_EPOCH_LEAVE)) {
        return STRING("The member id must not be empty.");
    }
    if (body->group_id.size == 0 || is_empty(body->instance_id) || is_empty(body->rack_id)) {
        return STRING("The group id, instance id and rack id must not be empty.");
    }
    if (body->member_epoch < MEMBER_EPOCH_AWAY) {
        return STRING("The member epoch is invalid.");
    }
    if (body->member_epoch == MEMBER_EPOCH_AWAY && body->instance_id.data == NULL) {
        return STRING("Only a static member can leave the group temporarily.");
    }
    if (body->member_epoch != MEMBER_EPOCH_JOIN) {
        return STRING_NULL;
    }
    if (body->rebalance_timeout_ms == -1) {
        return STRING("A joining member must provide its rebalance timeout.");
    }
    if (body->topic_partitions_count != 0) {
        return STRING("A joining member must send an empty list of owned partitions.");
    }
    if (body->subscribed_topic_names_count < 0 && body->subscribed_topic_regex.data == NULL) {
        return STRING("A joining member must provide its subscribed topic names or regular expression.");
    }
    return STRING_NULL;
}

void handle_consumer_group_heartbeat(struct rpc_request *request)
{
    const struct consumer_group_heartbeat_request *body = request->body;
    const struct string problem = heartbeat_problem(body, request->version);

    if (problem.data != NULL) {
        heartbeat_refuse(request, ERROR_INVALID_REQUEST, problem);
        return;
    }
    if (!rpc_authorize_topics(request, ACL_DESCRIBE, body->subscribed_topic_names,
                              body->subscribed_topic_names_count)) {
        heartbeat_refuse(request, ERROR_TOPIC_AUTHORIZATION_FAILED,
                         STRING("The client is not authorized to describe all subscribed topics."));
        return;
    }
    group_request_start(request, body->group_id, group_request_client(request), heartbeat_run);
}
