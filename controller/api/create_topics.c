/* CreateTopics. */
#include "controller/api/api.h"
#include "controller/state/topic_table.h"
#include "wire/create_topics.h"

static void decide(const struct decision *decision, struct rpc_request *request)
{
    topic_table_create(decision, request->body, request->response);
}

static size_t size(const struct rpc_request *request)
{
    const struct create_topics_request *body = request->body;
    const int32_t standard = config_int32(api_machine(request)->options.config, "num.partitions");
    int64_t partitions = 0;

    for (int32_t i = 0; i < body->topics_count; i++) {
        partitions += body->topics[i].num_partitions > 0 ? body->topics[i].num_partitions : standard;
    }
    return body->validate_only ? request->named : api_write_size_placed(request, partitions);
}

const struct api_write api_create_topics = {.key = API_CREATE_TOPICS, .decide = decide, .size = size};
