/* StreamsGroupDescribe: Kafka Streams applications, their members and tasks. */
#include "common/wire/error.h"
#include "storage-node/server/group/group_handlers.h"
#include "storage-node/server/group/streams_access.h"
#include "storage-node/server/shard/group_request.h"

#include "wire/streams_group_describe.h"

static bool may_see_topology(const struct rpc_request *request,
                             const struct streams_group_describe_response_groups *group)
{
    bool allowed = true;

    for (int32_t i = 0; group->topology != NULL && i < group->topology->subtopologies_count; i++) {
        AUTHORIZE_SUBTOPOLOGY(request, &group->topology->subtopologies[i], allowed);
    }
    return allowed;
}

static void describe_each(struct group_request *group, int16_t error)
{
    const struct streams_group_describe_request *body = group->request->body;
    struct streams_group_describe_response *response = group->request->response;
    struct streams_group_describe_response_groups *answer = &response->groups[group->number];

    answer->error_code = answer->group_id.size == 0 ? ERROR_INVALID_GROUP_ID : error;
    if (answer->error_code == ERROR_NONE) {
        group_coordinator_describe_streams(group->coordinator, answer->group_id, answer, &group->request->arena);
    }
    if (answer->error_code == ERROR_NONE && !may_see_topology(group->request, answer)) {
        const struct string id = answer->group_id;

        streams_group_describe_response_groups_init(answer);
        answer->group_id = id;
        answer->error_code = ERROR_TOPIC_AUTHORIZATION_FAILED;
        answer->error_message = STRING("The group uses topics that the client is not authorized to describe.");
    }
    if (answer->error_code == ERROR_NONE && body->include_authorized_operations) {
        answer->authorized_operations = rpc_authorized_operations(group->request, ACL_GROUP, answer->group_id);
    }
    group_request_next(group);
}

void handle_streams_group_describe(struct rpc_request *request)
{
    const struct streams_group_describe_request *body = request->body;
    struct streams_group_describe_response *response = request->response;

    response->groups_count = body->group_ids_count;
    response->groups = arena_need(&request->arena, (size_t)body->group_ids_count, sizeof(*response->groups));
    for (int32_t i = 0; i < body->group_ids_count; i++) {
        streams_group_describe_response_groups_init(&response->groups[i]);
        response->groups[i].group_id = body->group_ids[i];
    }
    group_request_start_all(request, ACL_DESCRIBE, body->group_ids, body->group_ids_count, NULL, describe_each, NULL);
}
