/* DescribeTransactions (KIP-664): the coordinator's state of the given transactional ids. */
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/server/shard/transaction_request.h"
#include "storage-node/server/transaction/transaction_handlers.h"
#include "wire/describe_transactions.h"

struct describe_row {
    struct transaction_request operation;
    struct describe_transactions_response_transaction_states *answer;
    struct transaction_copy copy;
};

static void describe_release(struct rpc_request *request)
{
    struct describe_row *rows = request->release_context;
    const struct describe_transactions_request *body = request->body;

    for (int32_t i = 0; i < body->transactional_ids_count; i++) {
        transaction_copy_free(&rows[i].copy);
    }
}

static void row_ask(struct transaction_request *operation, struct transaction_coordinator *coordinator)
{
    struct describe_row *row = CONTAINER_OF(operation, struct describe_row, operation);

    transaction_coordinator_copy(coordinator, operation->id, &row->copy, &operation->wait);
}

static void row_fill(struct describe_row *row, struct rpc_request *request)
{
    const struct transaction_log_value *value = &row->copy.value;
    struct describe_transactions_response_transaction_states *answer = row->answer;
    const int32_t count = value->transaction_partitions_count > 0 ? value->transaction_partitions_count : 0;

    answer->transaction_state = string_of(transaction_state_name(value->transaction_status));
    answer->transaction_timeout_ms = value->transaction_timeout_ms;
    answer->transaction_start_time_ms = value->transaction_start_timestamp_ms;
    answer->producer_id = value->producer_id;
    answer->producer_epoch = value->producer_epoch;
    answer->client = row->copy.client;
    answer->topics = arena_need(&request->arena, (size_t)count, sizeof(*answer->topics));
    for (int32_t i = 0; i < count; i++) {
        const struct transaction_topic *topic = &value->transaction_partitions[i];

        if (rpc_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, topic->topic)) {
            answer->topics[answer->topics_count++] = (struct describe_transactions_response_transaction_states_topics){
                .topic = topic->topic,
                .partitions = topic->partition_ids,
                .partitions_count = topic->partition_ids_count};
        }
    }
}

static void row_answered(struct transaction_request *operation)
{
    struct describe_row *row = CONTAINER_OF(operation, struct describe_row, operation);

    row->answer->error_code = operation->wait.error;
    if (operation->wait.error == ERROR_NONE) {
        row_fill(row, operation->request);
    }
}

void handle_describe_transactions(struct rpc_request *request)
{
    const struct describe_transactions_request *body = request->body;
    struct describe_transactions_response *response = request->response;
    const size_t count = (size_t)body->transactional_ids_count;
    struct describe_row *rows = arena_need(&request->arena, count, sizeof(*rows));
    struct transaction_request *first = NULL;
    struct transaction_request **last = &first;

    response->transaction_states_count = body->transactional_ids_count;
    response->transaction_states = arena_need(&request->arena, count, sizeof(*response->transaction_states));
    request->release = describe_release;
    request->release_context = rows;
    for (int32_t i = 0; i < body->transactional_ids_count; i++) {
        struct describe_row *row = &rows[i];

        row->answer = &response->transaction_states[i];
        row->answer->transactional_id = body->transactional_ids[i];
        row->operation.id = body->transactional_ids[i];
        row->operation.ask = row_ask;
        row->operation.answered = row_answered;
        if (rpc_authorize(request, ACL_DESCRIBE, ACL_TRANSACTIONAL_ID, row->operation.id)) {
            *last = &row->operation;
            last = &row->operation.next;
        } else {
            row->answer->error_code = ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
        }
    }
    transaction_request_start(request, first);
}
