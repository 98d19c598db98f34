/* AlterPartitionReassignments (KIP-455): starts, changes or cancels reassignments. */
#include "common/rpc/server/error_response.h"
#include "controller/api/api.h"
#include "controller/state/partition_table.h"
#include "wire/alter_partition_reassignments.h"

static void decide(struct machine *machine, const struct decision *decision, struct rpc_request *request)
{
    (void)machine;
    partition_table_reassign(decision, request->body, request->response);
}

static void fail(struct rpc_request *request, int16_t error)
{
    rpc_answer_failure(request, error, "The controllers could not commit the reassignment.");
}

const struct api_write api_alter_partition_reassignments = {
    .key = API_ALTER_PARTITION_REASSIGNMENTS, .decide = decide, .fail = fail, .size = api_write_size};
