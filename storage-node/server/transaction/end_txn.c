/* EndTxn: a producer commits or aborts its transaction. From version 5 on it gets a new epoch in return (KIP-890). */
#include "common/wire/error.h"
#include "storage-node/server/shard/transaction_request.h"
#include "storage-node/server/transaction/transaction_handlers.h"
#include "wire/end_txn.h"

/* The first request version that uses transaction version 2, which bumps the epoch with each transaction. */
#define NEXT_EPOCH_VERSION 5

struct end_txn {
    struct transaction_request visit;
    struct rpc_request *request;
};

static void end_ask(struct transaction_request *visit, struct transaction_coordinator *coordinator)
{
    const struct rpc_request *request = CONTAINER_OF(visit, struct end_txn, visit)->request;
    const struct end_txn_request *body = request->body;
    const struct transaction_producer producer = {.id = body->producer_id, .epoch = body->producer_epoch};

    transaction_coordinator_end(coordinator, visit->id, producer, body->committed,
                                request->version >= NEXT_EPOCH_VERSION ? 2 : 1, &visit->wait);
}

static void end_answered(struct transaction_request *visit)
{
    struct rpc_request *request = CONTAINER_OF(visit, struct end_txn, visit)->request;
    struct end_txn_response *response = request->response;

    response->error_code = visit->wait.error == ERROR_PRODUCER_FENCED && request->version < 2
                               ? ERROR_INVALID_PRODUCER_EPOCH
                               : visit->wait.error;
    if (visit->wait.error == ERROR_NONE) {
        response->producer_id = visit->wait.producer.id;
        response->producer_epoch = visit->wait.producer.epoch;
    }
    rpc_request_complete(request);
}

void handle_end_txn(struct rpc_request *request)
{
    const struct end_txn_request *body = request->body;
    struct end_txn *end = arena_need(&request->arena, 1, sizeof(*end));

    end->request = request;
    end->visit.id = body->transactional_id;
    end->visit.patient = true;
    end->visit.ask = end_ask;
    end->visit.answered = end_answered;
    transaction_request_start(shard_of_request(request), &end->visit);
}
