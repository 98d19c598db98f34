/* AssignReplicasToDirs (KIP-858): a node reports which of its log directories hold its replicas. */
#include "controller/api/api.h"
#include "controller/state/partition_table.h"
#include "wire/assign_replicas_to_dirs.h"

static void decide(struct machine *machine, const struct decision *decision, struct rpc_request *request)
{
    (void)machine;
    partition_table_assign_dirs(decision, request->body, request->response);
}

static void fail(struct rpc_request *request, int16_t error)
{
    struct assign_replicas_to_dirs_response *response = request->response;

    response->error_code = error;
}

const struct api_write api_assign_replicas_to_dirs = {
    .key = API_ASSIGN_REPLICAS_TO_DIRS, .decide = decide, .fail = fail, .size = api_write_size, .direct = true};
