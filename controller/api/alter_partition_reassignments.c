/* AlterPartitionReassignments (KIP-455): starts, changes or cancels reassignments. */
#include "controller/api/api.h"
#include "controller/state/partition_table.h"

static void decide(const struct decision *decision, struct rpc_request *request)
{
    partition_table_reassign(decision, request->body, request->response);
}

const struct api_write api_alter_partition_reassignments = {
    .key = API_ALTER_PARTITION_REASSIGNMENTS,
    .decide = decide,
    .size = api_write_size,
    .error_message = "The controllers could not commit the reassignment.",
};
