/* DescribeGroups: classic groups and their members. */
#include "common/wire/error.h"
#include "storage-node/server/group/group_handlers.h"
#include "storage-node/server/shard/group_request.h"

/* From this version on an unknown group is an error. Earlier versions report it in the state Dead. */
#define NOT_FOUND_VERSION 6

static void describe_each(struct group_request *group, int16_t error)
{
    const struct describe_groups_request *body = group->request->body;
    struct describe_groups_response *response = group->request->response;
    struct describe_groups_response_groups *answer = &response->groups[group->number];

    answer->error_code = error;
    if (error == ERROR_NONE) {
        group_coordinator_describe(group->coordinator, answer->group_id, answer, &group->request->arena);
    }
    if (answer->error_code == ERROR_GROUP_ID_NOT_FOUND) {
        answer->group_state = STRING("Dead");
        answer->error_message = arena_format(&group->request->arena, "Group %.*s not found.",
                                             STRING_ARGS(answer->group_id));
        answer->error_code = group->request->version >= NOT_FOUND_VERSION ? answer->error_code : ERROR_NONE;
    }
    if (answer->error_code == ERROR_NONE && body->include_authorized_operations) {
        answer->authorized_operations = rpc_authorized_operations(group->request, ACL_GROUP, answer->group_id);
    }
    group_request_next(group);
}

void handle_describe_groups(struct rpc_request *request)
{
    const struct describe_groups_request *body = request->body;
    struct describe_groups_response *response = request->response;

    response->groups_count = body->groups_count;
    response->groups = arena_need(&request->arena, (size_t)body->groups_count, sizeof(*response->groups));
    for (int32_t i = 0; i < body->groups_count; i++) {
        describe_groups_response_groups_init(&response->groups[i]);
        response->groups[i].group_id = body->groups[i];
    }
    group_request_start_all(request, ACL_DESCRIBE, body->groups, body->groups_count, NULL, describe_each, NULL);
}
