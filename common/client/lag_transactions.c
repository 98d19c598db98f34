/* See lag_transactions.h. The partition's leader names the producer, and one of the nodes its transactional id. */
#include "common/client/lag_transactions.h"

#include "common/wire/error.h"
#include "wire/api_keys.h"
#include "wire/describe_producers.h"
#include "wire/describe_transactions.h"
#include "wire/list_transactions.h"

struct blocked_partition {
    const struct lag_position *position;
    struct lag_transaction *transaction;
    int32_t leader;
};

struct blocked_partitions {
    struct blocked_partition items[LAG_TRANSACTIONS_MAX];
    size_t count;
};

static struct kafka_call call_to_node(int32_t id, int16_t key, const void *request)
{
    return (struct kafka_call){.route = {.kind = KAFKA_TO_SERVER, .id = id}, .key = key, .request = request};
}

/* The last stable offsets are read after the ends, so one that is below its end belongs to an open transaction. */
static void find_blocked(const struct lag_transactions_query *query, struct lag_transaction *found,
                         struct blocked_partitions *blocked, struct arena *arena)
{
    struct partition_offsets *rows = arena_need(arena, query->count + 1, sizeof(*rows));
    size_t asked = 0;

    for (size_t i = 0; i < query->count; i++) {
        if (query->positions[i].facts.end >= 0) {
            rows[asked++] = (struct partition_offsets){
                .topic = query->positions[i].topic, .partition = query->positions[i].partition, .end = KAFKA_UNKNOWN};
        }
    }
    if (asked > 0) {
        query->runner->offsets(query->runner->context, (struct offsets_options){.end = true, .read_committed = true},
                               rows, asked);
    }
    for (size_t i = 0; i < query->count; i++) {
        const struct lag_position *position = &query->positions[i];
        const struct partition_offsets *row = position->facts.end >= 0 ? rows++ : NULL;
        const int64_t stable = row != NULL ? row->end : KAFKA_UNKNOWN;

        found[i] = (struct lag_transaction){
            .stable_offset = stable,
            .blocks = stable >= 0 && stable < position->facts.end && position->facts.committed <= stable,
            .producer_id = KAFKA_UNKNOWN,
            .began_ms = KAFKA_UNKNOWN};
        if (row != NULL && row->leader != NULL && found[i].blocks && blocked->count < LAG_TRANSACTIONS_MAX &&
            (query->may_read == NULL || query->may_read(query->context, position->topic))) {
            blocked->items[blocked->count++] = (struct blocked_partition){position, &found[i], row->leader->id};
        }
    }
}

/* The producer whose open transaction holds back `stable_offset`. It begins earlier if the log's start has passed its
 * first record. */
static int64_t oldest_producer(const struct describe_producers_response *response, int64_t stable_offset)
{
    int64_t producer_id = KAFKA_UNKNOWN;
    int64_t first = stable_offset;

    if (response == NULL || response->topics_count != 1 || response->topics->partitions_count != 1) {
        return KAFKA_UNKNOWN;
    }
    for (int32_t i = 0; i < response->topics->partitions->active_producers_count; i++) {
        const struct describe_producers_response_topics_partitions_active_producers *producer =
            &response->topics->partitions->active_producers[i];

        if (producer->current_txn_start_offset >= 0 && producer->current_txn_start_offset <= first) {
            first = producer->current_txn_start_offset;
            producer_id = producer->producer_id;
        }
    }
    return producer_id;
}

/* One partition at a time, because Kafka names all of its producers. Returns how many ids were found. */
static int32_t find_producers(const struct kafka_runner *runner, struct blocked_partitions *blocked, int64_t *ids)
{
    int32_t count = 0;
    bool responds = true;

    for (size_t i = 0; i < blocked->count && responds; i++) {
        const struct blocked_partition *at = &blocked->items[i];
        int32_t partition = at->position->partition;
        struct describe_producers_request_topics topic = {
            .name = at->position->topic, .partition_indexes = &partition, .partition_indexes_count = 1};
        const struct describe_producers_request request = {
            .topics = &topic, .topics_count = 1, .open_transactions_only = true};
        struct kafka_call call = call_to_node(at->leader, API_DESCRIBE_PRODUCERS, &request);

        runner->call(runner->context, &call, 1);
        responds = call.status != STATUS_TIMEOUT;
        at->transaction->producer_id = oldest_producer(call.response, at->transaction->stable_offset);
        if (at->transaction->producer_id >= 0) {
            ids[count++] = at->transaction->producer_id;
        }
        kafka_call_deinit(&call);
    }
    return count;
}

static bool transaction_includes(const struct describe_transactions_response_transaction_states *state,
                                 const struct lag_position *position)
{
    for (int32_t t = 0; t < state->topics_count; t++) {
        for (int32_t p = 0; p < state->topics[t].partitions_count; p++) {
            if (state->topics[t].partitions[p] == position->partition &&
                string_equal(state->topics[t].topic, position->topic)) {
                return true;
            }
        }
    }
    return false;
}

static void name_transactions(const struct kafka_runner *runner, const struct kafka_call *listing,
                              struct blocked_partitions *blocked, struct arena *arena)
{
    const struct list_transactions_response *listed = listing->response;
    const int32_t count = listed != NULL ? listed->transaction_states_count : 0;
    struct describe_transactions_request request = {
        .transactional_ids = arena_need(arena, (size_t)count + 1, sizeof(struct string)),
        .transactional_ids_count = count};
    struct kafka_call call = call_to_node(listing->route.id, API_DESCRIBE_TRANSACTIONS, &request);

    for (int32_t i = 0; i < count; i++) {
        request.transactional_ids[i] = listed->transaction_states[i].transactional_id;
    }
    if (count > 0) {
        runner->call(runner->context, &call, 1);
    }
    const struct describe_transactions_response *response = call.response;

    for (int32_t i = 0; response != NULL && i < response->transaction_states_count; i++) {
        const struct describe_transactions_response_transaction_states *state = &response->transaction_states[i];
        const struct string id = arena_copy_string(arena, state->transactional_id);

        for (size_t k = 0; k < blocked->count && state->error_code == ERROR_NONE; k++) {
            struct lag_transaction *transaction = blocked->items[k].transaction;

            if (transaction->producer_id >= 0 && transaction->producer_id == state->producer_id) {
                transaction->id = id;
                transaction->began_ms = transaction_includes(state, blocked->items[k].position)
                                            ? state->transaction_start_time_ms
                                            : KAFKA_UNKNOWN;
            }
        }
    }
    kafka_call_deinit(&call);
}

struct lag_transaction *lag_transactions_find(const struct lag_transactions_query *query, struct arena *arena)
{
    struct lag_transaction *found = arena_need(arena, query->count + 1, sizeof(*found));
    struct blocked_partitions *blocked = arena_need(arena, 1, sizeof(*blocked));
    int64_t producers[LAG_TRANSACTIONS_MAX];
    struct list_transactions_request request = {.producer_id_filters = producers, .duration_filter = -1};

    find_blocked(query, found, blocked, arena);
    request.producer_id_filters_count = find_producers(query->runner, blocked, producers);
    if (request.producer_id_filters_count == 0) {
        return found;
    }
    struct kafka_call *calls = arena_need(arena, query->node_count + 1, sizeof(*calls));

    for (size_t i = 0; i < query->node_count; i++) {
        calls[i] = call_to_node(query->nodes[i], API_LIST_TRANSACTIONS, &request);
    }
    query->runner->call(query->runner->context, calls, query->node_count);
    for (size_t i = 0; i < query->node_count; i++) {
        name_transactions(query->runner, &calls[i], blocked, arena);
        kafka_call_deinit(&calls[i]);
    }
    return found;
}
