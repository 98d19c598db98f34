/* ListTransactions (KIP-664, KIP-994, KIP-1152): the transactions that this node coordinates. Visits every loop. */
#include "common/base/threshold.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/runtime/topic_pattern.h"
#include "storage-node/server/shard/serial_visit.h"
#include "storage-node/server/transaction/transaction_handlers.h"

/* Transactions examined per loop iteration. */
#define TRANSACTIONS_PER_TURN THRESHOLD("transactions.listed_per_turn", 1000, 1, 2)
#define PROBLEM_MAX 256

/* The partial result and the cursor of the listing. */
struct list_walk {
    struct transaction_list list;
    struct topic_pattern *pattern;                /* owns list.pattern; NULL: none */
    struct transaction_coordinator *transactions; /* the coordinator being listed; NULL: take the next one */
    size_t coordinator;
    size_t transaction;
    bool loading;
};

static void list_visit(struct shard *shard, struct tour *tour)
{
    struct list_walk *walk = tour->context;
    struct rpc_request *request = tour->request;

    if (walk->transactions != NULL && !transaction_service_has(&shard->transactions, walk->transactions)) {
        walk->transactions = NULL; /* the coordinator has ended since the last iteration */
        walk->loading = true;
    }
    for (;;) {
        if (walk->transactions == NULL) {
            walk->transactions = transaction_service_next(&shard->transactions, &walk->coordinator, &walk->loading);
            walk->transaction = 0;
        }
        if (walk->transactions == NULL) {
            break;
        }
        if (transaction_coordinator_list(walk->transactions, request->body, &walk->transaction, TRANSACTIONS_PER_TURN,
                                         &request->arena, &walk->list)) {
            tour_pause(tour, list_visit, NULL);
            return;
        }
        walk->transactions = NULL;
    }
    walk->loading = walk->loading || shard_opens_leader(shard, STRING(TRANSACTION_TOPIC));
    walk->coordinator = 0;
    tour_next(tour);
}

static void list_finish(struct tour *tour)
{
    struct list_walk *walk = tour->context;
    struct rpc_request *request = tour->request;
    const struct list_transactions_request *body = request->body;
    struct list_transactions_response *response = request->response;

    response->error_code = walk->loading ? ERROR_COORDINATOR_LOAD_IN_PROGRESS : ERROR_NONE;
    response->transaction_states =
        arena_need(&request->arena, (size_t)walk->list.count, sizeof(*response->transaction_states));
    for (const struct transaction_listed *row = walk->list.first; row != NULL && !walk->loading; row = row->next) {
        response->transaction_states[response->transaction_states_count++] = row->transaction;
    }
    response->unknown_state_filters =
        arena_need(&request->arena, (size_t)body->state_filters_count, sizeof(*response->unknown_state_filters));
    for (int32_t i = 0; i < body->state_filters_count; i++) {
        if (!transaction_state_is_known(body->state_filters[i])) {
            response->unknown_state_filters[response->unknown_state_filters_count++] = body->state_filters[i];
        }
    }
    if (walk->pattern != NULL) {
        topic_pattern_destroy(walk->pattern);
    }
    rpc_request_complete(request);
}

void handle_list_transactions(struct rpc_request *request)
{
    const struct list_transactions_request *body = request->body;
    struct list_transactions_response *response = request->response;
    struct list_walk *walk = arena_need(&request->arena, 1, sizeof(*walk));

    if (body->transactional_id_pattern.size > 0) {
        char problem[PROBLEM_MAX];

        walk->pattern = topic_pattern_create(body->transactional_id_pattern.data, body->transactional_id_pattern.size,
                                             problem, sizeof(problem));
        if (walk->pattern == NULL) {
            response->error_code = ERROR_INVALID_REGULAR_EXPRESSION;
            rpc_request_complete(request);
            return;
        }
        walk->list.pattern = walk->pattern;
    }
    tour_start(request, list_visit, list_finish, walk);
}
