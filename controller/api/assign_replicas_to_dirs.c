/* AssignReplicasToDirs (KIP-858): a node reports which of its log directories hold its replicas. */
#include "controller/api/api.h"
#include "controller/state/partition_table.h"

static void decide(const struct decision *decision, struct rpc_request *request)
{
    partition_table_assign_dirs(decision, request->body, request->response);
}

const struct api_write api_assign_replicas_to_dirs = {
    .key = API_ASSIGN_REPLICAS_TO_DIRS, .decide = decide, .size = api_write_size, .direct = true};
