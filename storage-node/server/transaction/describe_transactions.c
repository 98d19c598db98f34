/* DescribeTransactions (KIP-664): the coordinator's state of the given transactional ids. */
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/server/shard/transaction_request.h"
#include "storage-node/server/transaction/transaction_handlers.h"
#include "wire/describe_transactions.h"

struct describe;

struct describe_row {
    struct transaction_request visit;
    struct describe *describe;
    struct describe_transactions_response_transaction_states *answer;
    struct transaction_copy copy;
};

struct describe {
    struct rpc_request *request;
    struct describe_row *rows;
    int32_t pending;
};

static void describe_release(struct rpc_request *request)
{
    const struct describe *describe = request->release_context;
    const struct describe_transactions_request *body = request->body;

    for (int32_t i = 0; i < body->transactional_ids_count; i++) {
        transaction_copy_free(&describe->rows[i].copy);
    }
}

static void row_ask(struct transaction_request *visit, struct transaction_coordinator *coordinator)
{
    struct describe_row *row = CONTAINER_OF(visit, struct describe_row, visit);

    transaction_coordinator_copy(coordinator, visit->id, &row->copy, &visit->wait);
}

static void row_fill(struct describe_row *row, struct arena *arena)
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
    answer->topics_count = count;
    answer->topics = arena_need(arena, (size_t)count, sizeof(*answer->topics));
    for (int32_t i = 0; i < count; i++) {
        const struct transaction_topic *topic = &value->transaction_partitions[i];

        answer->topics[i].topic = topic->topic;
        answer->topics[i].partitions = topic->partition_ids;
        answer->topics[i].partitions_count = topic->partition_ids_count;
    }
}

static void describe_done(struct describe *describe)
{
    describe->pending--;
    if (describe->pending == 0) {
        rpc_request_complete(describe->request);
    }
}

static void row_answered(struct transaction_request *visit)
{
    struct describe_row *row = CONTAINER_OF(visit, struct describe_row, visit);

    row->answer->error_code = visit->wait.error;
    if (visit->wait.error == ERROR_NONE) {
        row_fill(row, &row->describe->request->arena);
    }
    describe_done(row->describe);
}

void handle_describe_transactions(struct rpc_request *request)
{
    const struct describe_transactions_request *body = request->body;
    struct describe_transactions_response *response = request->response;
    struct describe *describe = arena_need(&request->arena, 1, sizeof(*describe));
    const size_t count = (size_t)body->transactional_ids_count;

    *describe = (struct describe){.request = request, .pending = 1};
    describe->rows = arena_need(&request->arena, count, sizeof(*describe->rows));
    response->transaction_states_count = body->transactional_ids_count;
    response->transaction_states = arena_need(&request->arena, count, sizeof(*response->transaction_states));
    request->release = describe_release;
    request->release_context = describe;
    for (int32_t i = 0; i < body->transactional_ids_count; i++) {
        struct describe_row *row = &describe->rows[i];

        row->describe = describe;
        row->answer = &response->transaction_states[i];
        row->answer->transactional_id = body->transactional_ids[i];
        row->visit.id = body->transactional_ids[i];
        row->visit.ask = row_ask;
        row->visit.answered = row_answered;
        describe->pending++;
        transaction_request_start(shard_of_request(request), &row->visit);
    }
    describe_done(describe);
}
