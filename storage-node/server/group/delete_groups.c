/* DeleteGroups: deletes empty groups and their committed offsets. */
#include "common/wire/error.h"
#include "storage-node/server/group/group_handlers.h"
#include "storage-node/server/shard/group_request.h"
#include "wire/delete_groups.h"

static void delete_each(struct group_request *group, int16_t error)
{
    const struct delete_groups_request *body = group->request->body;
    struct delete_groups_response *response = group->request->response;
    struct delete_groups_response_results *result = &response->results[group->number];

    result->error_code = error;
    if (error != ERROR_NONE) {
        group_request_next(group);
        return;
    }
    group->wait.response = &result->error_code;
    group_coordinator_delete(group->coordinator, body->groups_names[group->number], &group->wait);
}

void handle_delete_groups(struct rpc_request *request)
{
    const struct delete_groups_request *body = request->body;
    struct delete_groups_response *response = request->response;

    response->results_count = body->groups_names_count;
    response->results = arena_need(&request->arena, (size_t)body->groups_names_count, sizeof(*response->results));
    for (int32_t i = 0; i < body->groups_names_count; i++) {
        response->results[i].group_id = body->groups_names[i];
    }
    group_request_start_all(request, ACL_DELETE, body->groups_names, body->groups_names_count, NULL, delete_each, NULL);
}
