/* AddPartitionsToTxn: adds partitions to a transaction before its records are written to them. Up to version 3 a
 * producer sends it for one transaction. From version 4 on partition leaders send it, for many (KIP-890). */
#include "common/mirror/mirror.h"
#include "common/wire/error.h"
#include "storage-node/server/shard/transaction_request.h"
#include "storage-node/server/transaction/transaction_handlers.h"
#include "wire/add_partitions_to_txn.h"

#define SEVERAL_VERSION 4

#define topic_result add_partitions_to_txn_response_results_by_transaction_topic_results
#define partition_result add_partitions_to_txn_response_results_by_transaction_topic_results_results_by_partition

/* One transaction of the request. */
struct add_row {
    struct transaction_request operation;
    struct transaction_producer producer;
    struct transaction_topic *topics;
    int32_t topics_count;
    bool verify_only;
    struct topic_result *results; /* one for each of `topics` */
};

struct add_partitions {
    struct rpc_request *request;
    struct transaction_request **last; /* where the next operation is linked */
};

/* Sets `error` for every partition that has no error yet. */
static void row_set_error(const struct add_row *row, int16_t error)
{
    for (int32_t i = 0; i < row->topics_count; i++) {
        for (int32_t j = 0; j < row->results[i].results_by_partition_count; j++) {
            struct partition_result *result = &row->results[i].results_by_partition[j];

            result->partition_error_code =
                result->partition_error_code != ERROR_NONE ? result->partition_error_code : error;
        }
    }
}

static void row_ask(struct transaction_request *operation, struct transaction_coordinator *coordinator)
{
    const struct add_row *row = CONTAINER_OF(operation, struct add_row, operation);

    if (row->verify_only) {
        transaction_coordinator_verify(coordinator, operation->id, row->producer, row->topics, row->topics_count,
                                       &operation->wait);
    } else {
        transaction_coordinator_join(coordinator, operation->id, row->producer, row->topics, row->topics_count,
                                     operation->request->version >= SEVERAL_VERSION ? 2 : 1, &operation->wait);
    }
}

static void row_answered(struct transaction_request *operation)
{
    const bool old_client = operation->wait.error == ERROR_TRANSACTION_ABORTABLE && operation->request->version < 5;

    row_set_error(CONTAINER_OF(operation, struct add_row, operation),
                  old_client ? ERROR_INVALID_TXN_STATE : operation->wait.error);
}

/* Allocates the results. Returns false if the sender lacks a right, or a partition does not exist or is a mirror's, in
 * which case none is added. */
static bool row_resolve(struct add_row *row, struct rpc_request *request)
{
    const struct image *image = shard_of_request(request)->image;
    struct arena *arena = &request->arena;
    const bool owner = rpc_authorize(request, ACL_WRITE, ACL_TRANSACTIONAL_ID, row->operation.id);
    bool good = true;

    row->results = arena_need(arena, (size_t)row->topics_count, sizeof(*row->results));
    for (int32_t i = 0; i < row->topics_count; i++) {
        const struct transaction_topic *topic = &row->topics[i];
        const struct topic_image *found = image_topic_by_name(image, topic->topic);
        const bool writer = owner && rpc_authorize(request, ACL_WRITE, ACL_TOPIC, topic->topic);
        const enum mirror_state mirror = mirror_topic_state(image, topic->topic);
        struct topic_result *result = &row->results[i];

        result->name = topic->topic;
        result->results_by_partition_count = topic->partition_ids_count;
        result->results_by_partition =
            arena_need(arena, (size_t)topic->partition_ids_count, sizeof(*result->results_by_partition));
        for (int32_t j = 0; j < topic->partition_ids_count; j++) {
            const int32_t partition = topic->partition_ids[j];

            result->results_by_partition[j].partition_index = partition;
            if (!writer) {
                result->results_by_partition[j].partition_error_code =
                    acl_denial_error(owner ? ACL_TOPIC : ACL_TRANSACTIONAL_ID);
                good = false;
            } else if (found == NULL || partition < 0 || partition >= topic_image_partition_count(found)) {
                result->results_by_partition[j].partition_error_code = ERROR_UNKNOWN_TOPIC_OR_PARTITION;
                good = false;
            } else if (mirror_is_read_only((int8_t)mirror)) {
                /* Producers retry the first error until the promotion has ended. */
                result->results_by_partition[j].partition_error_code =
                    mirror_awaits_promotion(image, topic->topic, env_wall_ms(shard_of_request(request)->env))
                        ? ERROR_CONCURRENT_TRANSACTIONS
                        : ERROR_POLICY_VIOLATION;
                good = false;
            }
        }
    }
    return good && owner;
}

static void row_prepare(struct add_partitions *add, struct add_row *row)
{
    if (!row_resolve(row, add->request)) {
        row_set_error(row, ERROR_OPERATION_NOT_ATTEMPTED);
        return;
    }
    row->operation.fenced_version = 2;
    row->operation.retries = add->request->version < SEVERAL_VERSION; /* leaders retry by themselves */
    row->operation.ask = row_ask;
    row->operation.answered = row_answered;
    *add->last = &row->operation;
    add->last = &row->operation.next;
}

/* A macro, because the two request forms have the same fields in different generated types. */
#define ROW_TAKE_TOPICS(row, source, source_count, arena)                                               \
    do {                                                                                                \
        (row)->topics_count = (source_count);                                                           \
        (row)->topics = arena_need(arena, (size_t)(source_count), sizeof(*(row)->topics));              \
        for (int32_t i_ = 0; i_ < (source_count); i_++) {                                               \
            (row)->topics[i_] = (struct transaction_topic){.topic = (source)[i_].name,                         \
                                                    .partition_ids = (source)[i_].partitions,           \
                                                    .partition_ids_count = (source)[i_].partitions_count}; \
        }                                                                                               \
    } while (0)

static void add_one(struct add_partitions *add)
{
    const struct add_partitions_to_txn_request *body = add->request->body;
    struct add_partitions_to_txn_response *response = add->request->response;
    struct add_row *row = arena_need(&add->request->arena, 1, sizeof(*row));

    row->operation.id = body->v3_and_below_transactional_id;
    row->producer = (struct transaction_producer){.id = body->v3_and_below_producer_id,
                                                  .epoch = body->v3_and_below_producer_epoch};
    ROW_TAKE_TOPICS(row, body->v3_and_below_topics, body->v3_and_below_topics_count, &add->request->arena);
    row_prepare(add, row);
    /* The two generated result types have the same layout. */
    response->results_by_topic_v3_and_below = (void *)row->results;
    response->results_by_topic_v3_and_below_count = row->topics_count;
}

static void add_several(struct add_partitions *add)
{
    const struct add_partitions_to_txn_request *body = add->request->body;
    struct add_partitions_to_txn_response *response = add->request->response;
    struct arena *arena = &add->request->arena;
    struct add_row *rows = arena_need(arena, (size_t)body->transactions_count, sizeof(*rows));

    response->results_by_transaction_count = body->transactions_count;
    response->results_by_transaction =
        arena_need(arena, (size_t)body->transactions_count, sizeof(*response->results_by_transaction));
    for (int32_t i = 0; i < body->transactions_count; i++) {
        const struct add_partitions_to_txn_request_transactions *transaction = &body->transactions[i];
        struct add_row *row = &rows[i];

        row->operation.id = transaction->transactional_id;
        row->producer =
            (struct transaction_producer){.id = transaction->producer_id, .epoch = transaction->producer_epoch};
        row->verify_only = transaction->verify_only;
        ROW_TAKE_TOPICS(row, transaction->topics, transaction->topics_count, arena);
        row_prepare(add, row);
        response->results_by_transaction[i].transactional_id = transaction->transactional_id;
        response->results_by_transaction[i].topic_results = row->results;
        response->results_by_transaction[i].topic_results_count = row->topics_count;
    }
}

void handle_add_partitions_to_txn(struct rpc_request *request)
{
    struct transaction_request *first = NULL;
    struct add_partitions add = {.request = request, .last = &first};

    if (request->version >= SEVERAL_VERSION) {
        add_several(&add);
    } else {
        add_one(&add);
    }
    transaction_request_start(request, first);
}
