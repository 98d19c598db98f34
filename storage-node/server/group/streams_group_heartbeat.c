/* StreamsGroupHeartbeat (KIP-1071): members of a Kafka Streams application join, leave and receive their tasks through
 * this one request. */
#include "common/wire/error.h"
#include "storage-node/server/group/group_handlers.h"
#include "storage-node/server/group/streams_access.h"
#include "storage-node/server/shard/auto_topic_creation.h"
#include "storage-node/server/shard/group_request.h"

#include "wire/streams_group_heartbeat.h"

static void heartbeat_refuse(struct rpc_request *request, int16_t error, struct string message)
{
    struct streams_group_heartbeat_response *response = request->response;

    response->error_code = error;
    response->error_message = message;
    rpc_request_complete(request);
}

/* Without this the application would only log that its internal topics are being created, for ever. */
static void heartbeat_report_uncreated(struct rpc_request *request, struct string topic)
{
    const struct streams_group_heartbeat_response *response = request->response;

    for (int32_t i = 0; i < response->status_count; i++) {
        if (response->status[i].status_code == STREAMS_STATUS_MISSING_INTERNAL_TOPICS) {
            response->status[i].status_detail =
                rpc_denial_text(request, &(struct rpc_need){ACL_CREATE, ACL_TOPIC, topic});
        }
    }
}

static void heartbeat_run(struct group_request *group, int16_t error)
{
    struct shard *home = shard_of_request(group->request);
    const struct streams_plan *plan;

    if (error != ERROR_NONE) {
        heartbeat_refuse(group->request, error, STRING_NULL);
        return;
    }
    plan = group_coordinator_streams_heartbeat(group->coordinator, group->request->body, group->context, &group->wait);
    /* The coordinator responds at the end of the turn at the earliest, so the request is still here. */
    for (int32_t i = 0; plan != NULL && i < plan->missing_count; i++) {
        if (rpc_authorize_topic_creation(group->request, plan->missing[i].name)) {
            topic_wish_as(home, group->request, &plan->missing[i]);
        } else {
            heartbeat_report_uncreated(group->request, plan->missing[i].name);
        }
    }
}

static bool is_empty(struct string text)
{
    return text.data != NULL && text.size == 0;
}

/* Rejects the parts of the protocol that no client uses yet. Returns the error message, or null. */
static struct string heartbeat_unsupported(const struct streams_group_heartbeat_request *body)
{
    if (body->warmup_tasks_count > 0 || body->task_offsets_count >= 0 || body->task_end_offsets_count >= 0) {
        return STRING("Streams groups do not support warm-up tasks yet.");
    }
    return STRING_NULL;
}

/* Validates the request without looking at the group. Returns the error message, or null. */
static struct string heartbeat_problem(const struct streams_group_heartbeat_request *body)
{
    const bool joins = body->member_epoch == MEMBER_EPOCH_JOIN;

    if (body->group_id.size == 0 || body->member_id.size == 0 || is_empty(body->instance_id) ||
        is_empty(body->rack_id)) {
        return STRING("The group id, member id, instance id and rack id must not be empty.");
    }
    if (body->member_epoch < MEMBER_EPOCH_AWAY) {
        return STRING("The member epoch is invalid.");
    }
    if (joins != (body->topology != NULL)) {
        return STRING("The topology must be provided when a member joins, and only then.");
    }
    if (joins && body->rebalance_timeout_ms == -1) {
        return STRING("A joining member must provide its rebalance timeout.");
    }
    if (joins && (body->active_tasks_count > 0 || body->standby_tasks_count > 0)) {
        return STRING("A joining member must not own any tasks.");
    }
    if ((body->active_tasks_count < 0) != (body->standby_tasks_count < 0) ||
        (body->active_tasks_count < 0) != (body->warmup_tasks_count < 0)) {
        return STRING("Active, standby and warm-up tasks must be all null or all non-null.");
    }
    return heartbeat_unsupported(body);
}

static bool may_use_topology(const struct rpc_request *request, const struct streams_group_topology_value *topology)
{
    bool allowed = true;

    for (int32_t i = 0; topology != NULL && i < topology->subtopologies_count; i++) {
        AUTHORIZE_SUBTOPOLOGY(request, &topology->subtopologies[i], allowed);
    }
    return allowed;
}

void handle_streams_group_heartbeat(struct rpc_request *request)
{
    const struct streams_group_heartbeat_request *body = request->body;
    struct string problem = heartbeat_problem(body);

    if (image_feature(shard_of_request(request)->image, STRING("streams.version")) < 1) {
        heartbeat_refuse(request, ERROR_UNSUPPORTED_VERSION,
                         STRING("Streams groups are disabled because streams.version is 0: run millrace upgrade."));
        return;
    }
    if (problem.data != NULL) {
        heartbeat_refuse(request, ERROR_INVALID_REQUEST, problem);
        return;
    }
    problem = body->topology != NULL ? streams_topology_problem(body->topology, &request->arena) : STRING_NULL;
    if (problem.data != NULL) {
        heartbeat_refuse(request, ERROR_STREAMS_INVALID_TOPOLOGY, problem);
        return;
    }
    if (!may_use_topology(request, body->topology)) {
        heartbeat_refuse(request, ERROR_TOPIC_AUTHORIZATION_FAILED,
                         STRING("The client is not authorized to describe all topics of the topology."));
        return;
    }
    group_request_start(request, body->group_id, group_request_client(request), heartbeat_run);
}
