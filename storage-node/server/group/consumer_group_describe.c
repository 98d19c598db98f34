/* ConsumerGroupDescribe: consumer groups and their members. */
#include "common/wire/error.h"
#include "storage-node/server/group/group_handlers.h"
#include "storage-node/server/shard/group_request.h"

static bool may_see_assignments(const struct rpc_request *request,
                                const struct consumer_group_describe_response_groups *group)
{
    bool allowed = true;

    for (int32_t i = 0; i < group->members_count && rpc_is_restricted(request); i++) {
        const struct consumer_group_describe_response_groups_members *member = &group->members[i];

        for (int32_t k = 0; allowed && k < member->assignment.topic_partitions_count; k++) {
            allowed =
                rpc_authorize(request, ACL_DESCRIBE, ACL_TOPIC, member->assignment.topic_partitions[k].topic_name);
        }
        for (int32_t k = 0; allowed && k < member->target_assignment.topic_partitions_count; k++) {
            allowed = rpc_authorize(request, ACL_DESCRIBE, ACL_TOPIC,
                                    member->target_assignment.topic_partitions[k].topic_name);
        }
    }
    return allowed;
}

static void describe_each(struct group_request *group, int16_t error)
{
    const struct consumer_group_describe_request *body = group->request->body;
    struct consumer_group_describe_response *response = group->request->response;
    struct consumer_group_describe_response_groups *answer = &response->groups[group->number];

    answer->error_code = answer->group_id.size == 0 ? ERROR_INVALID_GROUP_ID : error;
    if (answer->error_code == ERROR_NONE) {
        group_coordinator_describe_consumers(group->coordinator, answer->group_id, answer, &group->request->arena);
    }
    if (answer->error_code == ERROR_NONE && !may_see_assignments(group->request, answer)) {
        const struct string id = answer->group_id;

        consumer_group_describe_response_groups_init(answer);
        answer->group_id = id;
        answer->error_code = ERROR_TOPIC_AUTHORIZATION_FAILED;
        answer->error_message = STRING("The group uses topics that the client is not authorized to describe.");
    }
    if (answer->error_code == ERROR_NONE && body->include_authorized_operations) {
        answer->authorized_operations = rpc_authorized_operations(group->request, ACL_GROUP, answer->group_id);
    }
    group_request_next(group);
}

void handle_consumer_group_describe(struct rpc_request *request)
{
    const struct consumer_group_describe_request *body = request->body;
    struct consumer_group_describe_response *response = request->response;

    response->groups_count = body->group_ids_count;
    response->groups = arena_need(&request->arena, (size_t)body->group_ids_count, sizeof(*response->groups));
    for (int32_t i = 0; i < body->group_ids_count; i++) {
        consumer_group_describe_response_groups_init(&response->groups[i]);
        response->groups[i].group_id = body->group_ids[i];
    }
    group_request_start_all(request, ACL_DESCRIBE, body->group_ids, body->group_ids_count, NULL, describe_each, NULL);
}
