/* The coordinator's side of DescribeTransactions and ListTransactions. */
#include "common/base/memory.h"
#include "common/env/agreed_time.h"
#include "common/pattern/pattern.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/transaction/transaction_private.h"

void transaction_coordinator_copy(struct transaction_coordinator *transactions, struct string id,
                                  struct transaction_copy *copy, struct transaction_wait *wait)
{
    const struct transaction *transaction = transaction_table_find(&transactions->table, id);

    wait->error = ERROR_TRANSACTIONAL_ID_NOT_FOUND;
    if (transaction != NULL && transaction->view.value.producer_id >= 0) {
        copy->value = transaction->view.value;
        copy->memory = transaction_value_copy(&copy->value);
        copy->client = own_string(transaction->client);
        wait->error = ERROR_NONE;
    }
    wait->answered(wait);
}

void transaction_copy_free(struct transaction_copy *copy)
{
    memory_free(copy->memory);
    free_string(copy->client);
}

bool transaction_state_is_known(struct string name)
{
    for (int8_t state = TRANSACTION_EMPTY; state <= TRANSACTION_STATE_LAST; state++) {
        if (string_is(name, transaction_state_name(state))) {
            return true;
        }
    }
    return false;
}

static bool is_wanted(const struct transaction_log_value *value, const struct list_transactions_request *request,
                      int64_t wall_ms)
{
    const struct string state = string_of(transaction_state_name(value->transaction_status));
    bool wanted = request->state_filters_count == 0;

    for (int32_t i = 0; i < request->state_filters_count && !wanted; i++) {
        wanted = string_equal(request->state_filters[i], state);
    }
    if (!wanted || value->producer_id < 0) {
        return false;
    }
    wanted = request->producer_id_filters_count == 0;
    for (int32_t i = 0; i < request->producer_id_filters_count && !wanted; i++) {
        wanted = request->producer_id_filters[i] == value->producer_id;
    }
    /* A transaction that has not begun has start time -1 and so passes the duration filter, as in Kafka. */
    return wanted && (request->duration_filter < 0 ||
                      wall_ms - value->transaction_start_timestamp_ms > request->duration_filter);
}

bool transaction_coordinator_list(struct transaction_coordinator *transactions,
                                  const struct list_transactions_request *request, size_t *at, size_t count,
                                  struct arena *arena, struct transaction_list *list)
{
    const int64_t wall_ms = env_latest_ms(transactions->service->env);
    const struct transaction *transaction;

    while (count > 0 && (transaction = map_next(&transactions->table.transactions, at)) != NULL) {
        const struct transaction_log_value *value = &transaction->view.value;
        struct transaction_listed *row;

        count--;
        if (!is_wanted(value, request, wall_ms) ||
            (list->pattern != NULL && !pattern_matches(list->pattern, transaction->id.data, transaction->id.size))) {
            continue;
        }
        row = arena_need(arena, 1, sizeof(*row));
        list_transactions_response_transaction_states_init(&row->transaction);
        row->transaction.transactional_id = arena_copy_string(arena, transaction->id);
        row->transaction.producer_id = value->producer_id;
        row->transaction.transaction_state = string_of(transaction_state_name(value->transaction_status));
        row->next = list->first;
        list->first = row;
        list->count++;
    }
    return count == 0;
}
