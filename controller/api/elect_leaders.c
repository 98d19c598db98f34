/* ElectLeaders (KIP-460). */
#include "common/rpc/server/image_request.h"
#include "controller/api/api.h"
#include "controller/state/partition_table.h"
#include "wire/elect_leaders.h"

static void decide(const struct decision *decision, struct rpc_request *request)
{
    partition_table_elect(decision, request->body, request->response);
}

/* A request for all partitions always counts as large. */
static size_t size(const struct rpc_request *request)
{
    const struct elect_leaders_request *body = request->body;

    return body->topic_partitions_count < 0 ? (uint32_t)RPC_LOOK_AT_ONCE + 1 : request->named;
}

const struct api_write api_elect_leaders = {
    .key = API_ELECT_LEADERS,
    .decide = decide,
    .size = size,
    .by_log_ends = true,
    .error_message = "The controllers could not commit the leader election.",
};
