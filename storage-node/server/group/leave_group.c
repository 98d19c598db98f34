/* LeaveGroup: one member up to version 2, several from then on. */
#include "common/wire/error.h"
#include "storage-node/server/group/group_handlers.h"
#include "storage-node/server/shard/group_request.h"

static void leave_refuse(struct rpc_request *request, int16_t error)
{
    ((struct leave_group_response *)request->response)->error_code = error;
    rpc_request_complete(request);
}

/* Before version 3 the single member's error is the error of the whole response. */
static void leave_answered(struct group_wait *wait)
{
    struct rpc_request *request = CONTAINER_OF(wait, struct group_request, wait)->request;
    struct leave_group_response *response = request->response;

    if (request->version < 3 && response->members_count == 1 && response->error_code == ERROR_NONE) {
        response->error_code = response->members[0].error_code;
        response->members_count = 0;
    }
    rpc_request_complete(request);
}

static void leave_run(struct group_request *group, int16_t error)
{
    if (error != ERROR_NONE) {
        leave_refuse(group->request, error);
        return;
    }
    group->wait.answered = leave_answered;
    group_coordinator_leave(group->coordinator, group->request->body, &group->wait);
}

void handle_leave_group(struct rpc_request *request)
{
    struct leave_group_request *body = request->body;

    if (body->group_id.size == 0) {
        leave_refuse(request, ERROR_INVALID_GROUP_ID);
        return;
    }
    if (request->version < 3) {
        body->members_count = 1;
        body->members = arena_need(&request->arena, 1, sizeof(*body->members));
        leave_group_request_members_init(body->members);
        body->members->member_id = body->member_id;
    }
    group_request_start(request, body->group_id, NULL, leave_run);
}
