/* EndTxn: a producer commits or aborts its transaction. From version 5 on it gets a new epoch in return (KIP-890). */
#include "common/wire/error.h"
#include "storage-node/server/shard/transaction_request.h"
#include "storage-node/server/transaction/transaction_handlers.h"
#include "wire/end_txn.h"

/* The first request version that uses transaction version 2, which bumps the epoch with each transaction. */
#define NEXT_EPOCH_VERSION 5

static void end_ask(struct transaction_request *operation, struct transaction_coordinator *coordinator)
{
    const struct rpc_request *request = operation->request;
    const struct end_txn_request *body = request->body;
    const struct transaction_producer producer = {.id = body->producer_id, .epoch = body->producer_epoch};

    transaction_coordinator_end(coordinator, operation->id, producer, body->committed,
                                request->version >= NEXT_EPOCH_VERSION ? 2 : 1, &operation->wait);
}

static void end_answered(struct transaction_request *operation)
{
    struct end_txn_response *response = operation->request->response;

    response->error_code = operation->wait.error;
    if (operation->wait.error == ERROR_NONE) {
        response->producer_id = operation->wait.producer.id;
        response->producer_epoch = operation->wait.producer.epoch;
    }
}

void handle_end_txn(struct rpc_request *request)
{
    const struct end_txn_request *body = request->body;
    struct transaction_request *operation = arena_need(&request->arena, 1, sizeof(*operation));

    *operation = (struct transaction_request){
        .id = body->transactional_id, .retries = true, .fenced_version = 2, .ask = end_ask, .answered = end_answered};
    transaction_request_start(request, operation);
}
