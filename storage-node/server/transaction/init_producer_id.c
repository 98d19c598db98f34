/* InitProducerId: an idempotent producer gets an id of its own (KIP-98). One with a transactional id gets what its
 * coordinator says, which fences whoever had that before (KIP-360). */
#include "common/wire/error.h"
#include "storage-node/server/shard/group_request.h"
#include "storage-node/server/shard/transaction_request.h"
#include "storage-node/server/transaction/transaction_handlers.h"
#include "wire/init_producer_id.h"

struct init_producer_id {
    struct rpc_request *request;
    struct producer_id_request fresh;
    struct transaction_request operation;
    struct string client;
};

static void init_answer(struct rpc_request *request, int16_t error, struct transaction_producer producer)
{
    struct init_producer_id_response *response = request->response;
    const bool good = error == ERROR_NONE;

    response->error_code = error;
    response->producer_id = good ? producer.id : -1;
    response->producer_epoch = good ? producer.epoch : -1;
}

static void init_has_id(struct shard_call *call)
{
    const struct init_producer_id *init = CONTAINER_OF(call, struct init_producer_id, fresh.call);

    init_answer(init->request, init->fresh.id >= 0 ? ERROR_NONE : ERROR_COORDINATOR_LOAD_IN_PROGRESS,
                (struct transaction_producer){.id = init->fresh.id, .epoch = 0});
    rpc_request_complete(init->request);
}

static void init_ask(struct transaction_request *operation, struct transaction_coordinator *coordinator)
{
    const struct init_producer_id *init = CONTAINER_OF(operation, struct init_producer_id, operation);
    const struct init_producer_id_request *body = init->request->body;
    const struct transaction_producer producer = {.id = body->producer_id, .epoch = body->producer_epoch};

    operation->wait.client = init->client;
    transaction_coordinator_begin(coordinator, operation->id, producer, body->transaction_timeout_ms, &operation->wait);
}

static void init_answered(struct transaction_request *operation)
{
    init_answer(operation->request, operation->wait.error, operation->wait.producer);
}

void handle_init_producer_id(struct rpc_request *request)
{
    const struct init_producer_id_request *body = request->body;
    struct init_producer_id *init = arena_need(&request->arena, 1, sizeof(*init));
    const struct group_client *client;

    init->request = request;
    if (body->transactional_id.data == NULL) {
        producer_id_take(shard_of_request(request), &init->fresh, init_has_id);
        return;
    }
    client = group_request_client(request);
    init->client = arena_format(&request->arena, "%.*s%.*s", STRING_ARGS(client->id), STRING_ARGS(client->host));
    init->operation = (struct transaction_request){
        .id = body->transactional_id, .retries = true, .fenced_version = 4, .ask = init_ask, .answered = init_answered};
    transaction_request_start(request, &init->operation);
}
