/* InitProducerId: an idempotent producer gets an id of its own (KIP-98). One with a transactional id gets what its
 * coordinator says, which fences whoever had that before (KIP-360). */
#include "common/wire/error.h"
#include "storage-node/server/shard/transaction_request.h"
#include "storage-node/server/transaction/transaction_handlers.h"
#include "wire/init_producer_id.h"

struct init_producer_id {
    struct rpc_request *request;
    struct producer_id_request wish;
    struct transaction_request visit;
    struct string client;
};

static void init_answer(struct rpc_request *request, int16_t error, struct transaction_producer producer)
{
    struct init_producer_id_response *response = request->response;
    const bool good = error == ERROR_NONE;

    /* Clients before version 4 know that error by the name that it had. */
    response->error_code =
        error == ERROR_PRODUCER_FENCED && request->version < 4 ? ERROR_INVALID_PRODUCER_EPOCH : error;
    response->producer_id = good ? producer.id : -1;
    response->producer_epoch = good ? producer.epoch : -1;
    rpc_request_complete(request);
}

static void init_has_id(struct producer_id_request *wish)
{
    const struct init_producer_id *init = CONTAINER_OF(wish, struct init_producer_id, wish);

    init_answer(init->request, wish->id >= 0 ? ERROR_NONE : ERROR_COORDINATOR_LOAD_IN_PROGRESS,
                (struct transaction_producer){.id = wish->id, .epoch = 0});
}

static void init_ask(struct transaction_request *visit, struct transaction_coordinator *coordinator)
{
    const struct init_producer_id *init = CONTAINER_OF(visit, struct init_producer_id, visit);
    const struct init_producer_id_request *body = init->request->body;
    const struct transaction_producer producer = {.id = body->producer_id, .epoch = body->producer_epoch};

    visit->wait.client = init->client;
    transaction_coordinator_begin(coordinator, visit->id, producer, body->transaction_timeout_ms, &visit->wait);
}

static void init_answered(struct transaction_request *visit)
{
    init_answer(CONTAINER_OF(visit, struct init_producer_id, visit)->request, visit->wait.error, visit->wait.producer);
}

void handle_init_producer_id(struct rpc_request *request)
{
    const struct init_producer_id_request *body = request->body;
    struct init_producer_id *init = arena_need(&request->arena, 1, sizeof(*init));
    const struct group_client *client;

    init->request = request;
    if (body->transactional_id.data == NULL) {
        init->wish.taken = init_has_id;
        producer_id_take(shard_of_request(request), &init->wish);
        return;
    }
    client = group_request_client(request);
    init->client = arena_format(&request->arena, "%.*s%.*s", STRING_ARGS(client->id), STRING_ARGS(client->host));
    init->visit.id = body->transactional_id;
    init->visit.patient = true;
    init->visit.ask = init_ask;
    init->visit.answered = init_answered;
    transaction_request_start(shard_of_request(request), &init->visit);
}
