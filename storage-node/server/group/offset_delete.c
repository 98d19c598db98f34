/* OffsetDelete (KIP-496). */
#include "common/wire/error.h"
#include "storage-node/server/group/group_handlers.h"
#include "storage-node/server/shard/group_request.h"

static void delete_refuse(struct rpc_request *request, int16_t error)
{
    struct offset_delete_response *response = request->response;

    response->error_code = error;
    response->topics_count = 0;
    rpc_request_complete(request);
}

static void delete_run(struct group_request *group, int16_t error)
{
    if (error != ERROR_NONE) {
        delete_refuse(group->request, error);
        return;
    }
    group_coordinator_delete_offsets(group->coordinator, group->request->body, &group->wait);
}

void handle_offset_delete(struct rpc_request *request)
{
    const struct image *image = shard_of_request(request)->image;
    const struct offset_delete_request *body = request->body;
    struct offset_delete_response *response = request->response;

    if (body->group_id.size == 0) {
        delete_refuse(request, ERROR_INVALID_GROUP_ID);
        return;
    }
    response->topics_count = body->topics_count;
    response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct offset_delete_request_topics *topic = &body->topics[i];
        struct offset_delete_response_topics *answer = &response->topics[i];
        const struct topic_image *found = image_topic_by_name(image, topic->name);
        const bool allowed = rpc_authorize(request, ACL_READ, ACL_TOPIC, topic->name);

        answer->name = topic->name;
        answer->partitions_count = topic->partitions_count;
        answer->partitions = arena_need(&request->arena, (size_t)topic->partitions_count, sizeof(*answer->partitions));
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            const int32_t partition = topic->partitions[k].partition_index;
            const bool known = found != NULL && partition >= 0 && partition < topic_image_partition_count(found);
            const int16_t error = known ? ERROR_NONE : ERROR_UNKNOWN_TOPIC_OR_PARTITION;

            answer->partitions[k] = (struct offset_delete_response_topics_partitions){
                .partition_index = partition, .error_code = allowed ? error : ERROR_TOPIC_AUTHORIZATION_FAILED};
        }
    }
    group_request_start(request, body->group_id, NULL, delete_run);
}
