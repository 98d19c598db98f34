/* ListTransactions (KIP-664, KIP-994, KIP-1152): the transactions that this node coordinates. Visits every loop. */
#include "common/base/threshold.h"
#include "common/pattern/pattern.h"
#include "common/wire/error.h"
#include "storage-node/server/shard/coordinator_route.h"
#include "storage-node/server/shard/scatter.h"
#include "storage-node/server/transaction/overdue_transactions.h"
#include "storage-node/server/transaction/transaction_handlers.h"

/* Transactions examined per loop iteration. */
#define TRANSACTIONS_PER_TURN THRESHOLD("transactions.listed_per_turn", 1000, 1, 2)
#define PROBLEM_MAX 256
/* Overdue transactions in one response. */
#define OVERDUE_MAX 1000

struct list_walk {
    struct coordinator_listing listing;
    struct transaction_list list;
    struct pattern *pattern; /* owns list.pattern; NULL: none */
};

static bool list_some(struct coordinator_listing *listing, struct rpc_request *request, void *coordinator,
                      size_t *cursor)
{
    return transaction_coordinator_list(coordinator, request->body, cursor, TRANSACTIONS_PER_TURN, &request->arena,
                                        &CONTAINER_OF(listing, struct list_walk, listing)->list);
}

static void list_finish(struct coordinator_listing *listing, struct rpc_request *request)
{
    const struct list_walk *walk = CONTAINER_OF(listing, struct list_walk, listing);
    const struct list_transactions_request *body = request->body;
    struct list_transactions_response *response = request->response;

    response->error_code = listing->incomplete ? ERROR_COORDINATOR_LOAD_IN_PROGRESS : ERROR_NONE;
    response->transaction_states =
        arena_need(&request->arena, (size_t)walk->list.count, sizeof(*response->transaction_states));
    for (const struct transaction_listed *row = walk->list.first; row != NULL && !listing->incomplete;
         row = row->next) {
        if (rpc_is_allowed(request, ACL_DESCRIBE, ACL_TRANSACTIONAL_ID, row->transaction.transactional_id)) {
            response->transaction_states[response->transaction_states_count++] = row->transaction;
        } else {
            response->ids_omitted = body->include_overdue;
        }
    }
    response->unknown_state_filters =
        arena_need(&request->arena, (size_t)body->state_filters_count, sizeof(*response->unknown_state_filters));
    for (int32_t i = 0; i < body->state_filters_count; i++) {
        if (!transaction_state_is_known(body->state_filters[i])) {
            response->unknown_state_filters[response->unknown_state_filters_count++] = body->state_filters[i];
        }
    }
    pattern_destroy(walk->pattern);
    rpc_request_complete(request);
}

/* It needs Read on the topic, like DescribeProducers, which shows the same. */
static void list_add_overdue(void *context, const struct overdue_transaction *transaction)
{
    struct rpc_request *request = context;
    struct list_transactions_response *response = request->response;
    const struct string topic = string_of(transaction->partition->topic->name);

    if (response->overdue_count == OVERDUE_MAX) {
        response->overdue_omitted = true;
    } else if (rpc_is_allowed(request, ACL_READ, ACL_TOPIC, topic)) {
        if (response->overdue_count == 0) {
            response->overdue = arena_need(&request->arena, OVERDUE_MAX, sizeof(*response->overdue));
        }
        response->overdue[response->overdue_count++] =
            (struct list_transactions_response_overdue){.topic = arena_copy_string(&request->arena, topic),
                                                        .partition = transaction->partition->index,
                                                        .producer_id = transaction->producer->producer_id,
                                                        .producer_epoch = transaction->producer->producer_epoch,
                                                        .coordinator_epoch = transaction->producer->coordinator_epoch,
                                                        .open_ms = transaction->open_ms};
    }
}

static bool lacks_coordinator(const struct image *image)
{
    const struct topic_image *topic = image_topic_by_name(image, coordinator_topic(COORDINATOR_KEY_TRANSACTION));
    struct partition_image partition;

    for (int32_t i = 0; topic != NULL && topic_image_partition(topic, i, &partition); i++) {
        if (partition.leader < 0) {
            return true;
        }
    }
    return false;
}

static void list_visit_overdue(struct shard *shard, struct scatter *scatter)
{
    struct list_transactions_response *response = scatter->request->response;

    response->ids_omitted = response->ids_omitted || lacks_coordinator(shard->image);
    overdue_transactions_each(shard, OVERDUE_MAX + 1, list_add_overdue, scatter->request);
    scatter_next(scatter);
}

static void list_coordinators(struct scatter *scatter)
{
    coordinator_listing_start(scatter->context, scatter->request);
}

void handle_list_transactions(struct rpc_request *request)
{
    const struct list_transactions_request *body = request->body;
    struct list_transactions_response *response = request->response;
    struct list_walk *walk = arena_need(&request->arena, 1, sizeof(*walk));

    if (body->transactional_id_pattern.size > 0) {
        char problem[PROBLEM_MAX];

        walk->pattern = pattern_create(body->transactional_id_pattern.data, body->transactional_id_pattern.size,
                                       problem, sizeof(problem));
        if (walk->pattern == NULL) {
            response->error_code = ERROR_INVALID_REGULAR_EXPRESSION;
            rpc_request_complete(request);
            return;
        }
        walk->list.pattern = walk->pattern;
    }
    walk->listing =
        (struct coordinator_listing){.type = COORDINATOR_KEY_TRANSACTION, .list = list_some, .finish = list_finish};
    if (body->include_overdue) {
        shard_scatter_all(request, list_visit_overdue, list_coordinators, &walk->listing);
    } else {
        coordinator_listing_start(&walk->listing, request);
    }
}
