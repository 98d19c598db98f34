/* CreatePartitions. */
#include "controller/api/api.h"
#include "controller/state/topic_table.h"
#include "wire/create_partitions.h"

static void decide(const struct decision *decision, struct rpc_request *request)
{
    topic_table_grow(decision, request->body, request->response);
}

static size_t size(const struct rpc_request *request)
{
    const struct create_partitions_request *body = request->body;
    int64_t partitions = 0;

    for (int32_t i = 0; i < body->topics_count; i++) {
        partitions += body->topics[i].count > 0 ? body->topics[i].count : 0;
    }
    return body->validate_only ? request->named : api_write_size_placed(request, partitions);
}

const struct api_write api_create_partitions = {.key = API_CREATE_PARTITIONS, .decide = decide, .size = size};
