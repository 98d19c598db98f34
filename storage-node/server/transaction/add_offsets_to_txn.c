/* AddOffsetsToTxn: adds a group's partition of __consumer_offsets to a transaction. */
#include "common/wire/error.h"
#include "storage-node/server/shard/transaction_request.h"
#include "storage-node/server/transaction/transaction_handlers.h"
#include "wire/add_offsets_to_txn.h"

struct add_offsets {
    struct transaction_request operation;
    int32_t partition;
};

static void add_ask(struct transaction_request *operation, struct transaction_coordinator *coordinator)
{
    struct add_offsets *add = CONTAINER_OF(operation, struct add_offsets, operation);
    const struct add_offsets_to_txn_request *body = operation->request->body;
    const struct transaction_producer producer = {.id = body->producer_id, .epoch = body->producer_epoch};
    const struct transaction_topic topic = {
        .topic = STRING(GROUP_TOPIC), .partition_ids = &add->partition, .partition_ids_count = 1};

    transaction_coordinator_join(coordinator, operation->id, producer, &topic, 1, 1, &operation->wait);
}

static void add_answered(struct transaction_request *operation)
{
    ((struct add_offsets_to_txn_response *)operation->request->response)->error_code = operation->wait.error;
}

void handle_add_offsets_to_txn(struct rpc_request *request)
{
    const struct add_offsets_to_txn_request *body = request->body;
    struct add_offsets_to_txn_response *response = request->response;
    struct shard *home = shard_of_request(request);
    const struct topic_image *topic = image_topic_by_name(home->image, STRING(GROUP_TOPIC));
    struct add_offsets *add = arena_need(&request->arena, 1, sizeof(*add));

    if (topic == NULL || topic_image_partition_count(topic) == 0) {
        response->error_code = ERROR_COORDINATOR_NOT_AVAILABLE; /* no FindCoordinator has created the topic yet */
        rpc_request_complete(request);
        return;
    }
    add->partition = group_partition(body->group_id, topic_image_partition_count(topic));
    add->operation = (struct transaction_request){
        .id = body->transactional_id, .retries = true, .fenced_version = 2, .ask = add_ask, .answered = add_answered};
    transaction_request_start(request, &add->operation);
}
