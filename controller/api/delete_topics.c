/* DeleteTopics. */
#include "controller/api/api.h"
#include "controller/state/topic_table.h"

static void decide(const struct decision *decision, struct rpc_request *request)
{
    topic_table_delete(decision, request->version, request->body, request->response);
}

const struct api_write api_delete_topics = {.key = API_DELETE_TOPICS, .decide = decide, .size = api_write_size};
