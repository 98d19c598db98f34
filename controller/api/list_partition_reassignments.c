/* ListPartitionReassignments (KIP-455): the reassignments in progress, with their adding and removing replicas. */
#include "controller/api/api.h"

#include "common/base/ids.h"
#include "common/rpc/server/image_request.h"
#include "wire/list_partition_reassignments.h"

/* Adds the partition to `row` if it is being reassigned. `left` is the most partitions that can still be added. */
static void list_partition(struct arena *arena, const struct topic_image *topic, int32_t index, int32_t left,
                           struct list_partition_reassignments_response_topics *row)
{
    struct partition_image partition;
    struct list_partition_reassignments_response_topics_partitions *entry;

    if (!topic_image_partition(topic, index, &partition) ||
        (partition.adding_count == 0 && partition.removing_count == 0)) {
        return;
    }
    if (row->partitions == NULL) {
        row->partitions = arena_need(arena, (size_t)left, sizeof(*row->partitions));
    }
    entry = &row->partitions[row->partitions_count++];
    list_partition_reassignments_response_topics_partitions_init(entry);
    entry->partition_index = index;
    entry->replicas_count = partition.replica_count;
    entry->replicas = ids_copy(arena, partition.replicas, partition.replica_count);
    entry->adding_replicas_count = partition.adding_count;
    entry->adding_replicas = ids_copy(arena, partition.adding, partition.adding_count);
    entry->removing_replicas_count = partition.removing_count;
    entry->removing_replicas = ids_copy(arena, partition.removing, partition.removing_count);
}

/* If `wanted` is NULL, considers all partitions of the topic. */
static void list_topic(struct arena *arena, const struct topic_image *topic,
                       const struct list_partition_reassignments_request_topics *wanted,
                       struct list_partition_reassignments_response *response)
{
    const int32_t count = wanted != NULL ? wanted->partition_indexes_count : topic_image_partition_count(topic);
    struct list_partition_reassignments_response_topics *row = &response->topics[response->topics_count];

    list_partition_reassignments_response_topics_init(row);
    row->name = topic_image_name(topic);
    for (int32_t i = 0; i < count; i++) {
        list_partition(arena, topic, wanted != NULL ? wanted->partition_indexes[i] : i, count - i, row);
    }
    response->topics_count += row->partitions_count > 0;
}

static void respond(struct rpc_request *request, const struct image *image)
{
    const struct list_partition_reassignments_request *body = request->body;
    struct list_partition_reassignments_response *response = request->response;
    const size_t count = body->topics_count < 0 ? image_topic_count(image) : (size_t)body->topics_count;

    api_hold_image(request, image);
    response->error_message = STRING_NULL;
    response->topics = arena_need(&request->arena, count, sizeof(*response->topics));
    for (size_t i = 0; i < count; i++) {
        const struct topic_image *topic =
            body->topics_count < 0 ? image_topic_at(image, i) : image_topic_by_name(image, body->topics[i].name);

        if (topic != NULL) {
            list_topic(&request->arena, topic, body->topics_count < 0 ? NULL : &body->topics[i], response);
        }
    }
    rpc_request_complete(request);
}

void api_list_partition_reassignments(struct rpc_request *request)
{
    const struct list_partition_reassignments_request *body = request->body;
    struct image *image = api_machine(request)->image;

    rpc_request_look(request, image, body->topics_count < 0 ? image_partition_count(image) : request->named, respond);
}
