/* Heartbeat of a member of a classic group. */
#include "common/wire/error.h"
#include "storage-node/server/group/group_handlers.h"
#include "storage-node/server/shard/group_request.h"

static void heartbeat_answer(struct rpc_request *request, int16_t error)
{
    ((struct heartbeat_response *)request->response)->error_code = error;
    rpc_request_complete(request);
}

static void heartbeat_run(struct group_request *group, int16_t error)
{
    if (error == ERROR_COORDINATOR_LOAD_IN_PROGRESS) {
        /* Do not make the member rejoin: its session timeout starts only when the group has been loaded. */
        error = ERROR_NONE;
    } else if (error == ERROR_NONE) {
        error = group_coordinator_heartbeat(group->coordinator, group->request->body);
    }
    heartbeat_answer(group->request, error);
}

void handle_heartbeat(struct rpc_request *request)
{
    const struct heartbeat_request *body = request->body;

    if (body->group_id.size == 0) {
        heartbeat_answer(request, ERROR_INVALID_GROUP_ID);
        return;
    }
    group_request_start(request, body->group_id, NULL, heartbeat_run);
}
