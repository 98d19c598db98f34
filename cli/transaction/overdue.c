/* See overdue.h. */
#include "cli/transaction/overdue.h"

#include "cli/client/cluster.h"

void overdue_init(struct overdue *overdue)
{
    *overdue = (struct overdue){.producers = NULL};
    arena_init(&overdue->arena, SIZE_MAX / 2);
}

void overdue_deinit(struct overdue *overdue)
{
    arena_deinit(&overdue->arena);
}

struct overdue_producer *overdue_of_producer(const struct overdue *overdue, int64_t producer_id)
{
    struct overdue_producer *producer = overdue->producers;

    while (producer != NULL && producer->producer_id != producer_id) {
        producer = producer->next;
    }
    return producer;
}

static bool overdue_sorts_before(const struct list_transactions_response_overdue *a,
                                 const struct list_transactions_response_overdue *b)
{
    const int order = string_compare(a->topic, b->topic);

    return order != 0 ? order < 0 : a->partition < b->partition;
}

void overdue_add(struct overdue *overdue, struct server *node, const struct list_transactions_response *response)
{
    overdue->truncated |= response->overdue_omitted;
    for (int32_t i = 0; i < response->overdue_count; i++) {
        const struct list_transactions_response_overdue *reported = &response->overdue[i];
        struct overdue_producer *producer = overdue_of_producer(overdue, reported->producer_id);
        struct overdue_partition *partition = arena_need(&overdue->arena, 1, sizeof(*partition));

        if (producer == NULL) {
            producer = arena_need(&overdue->arena, 1, sizeof(*producer));
            *producer = (struct overdue_producer){
                .next = overdue->producers, .producer_id = reported->producer_id, .coordinator = -1};
            overdue->producers = producer;
            overdue->count++;
        }
        struct overdue_partition **at = &producer->partitions;

        while (*at != NULL && overdue_sorts_before(&(*at)->reported, reported)) {
            at = &(*at)->next;
        }
        *partition = (struct overdue_partition){.next = *at, .leader = node, .reported = *reported};
        partition->reported.topic = arena_copy_string(&overdue->arena, reported->topic);
        *at = partition;
    }
}

/* A coordinator that is loading fails the listing of ids, but the node's report of overdue transactions is complete. */
static bool overdue_take_report(void *context, struct server *node, int32_t node_id, const void *response)
{
    (void)node_id;
    overdue_add(context, node, response);
    return true;
}

bool overdue_fetch(struct overdue *overdue, struct cli *cli)
{
    int64_t no_producer = -1; /* keeps the list of transactional ids empty */
    const struct list_transactions_request request = {.producer_id_filters = &no_producer,
                                                      .producer_id_filters_count = 1,
                                                      .duration_filter = -1,
                                                      .include_overdue = true};

    return cluster_each_node(cli, "transactions",
                             (struct kafka_call){.key = API_LIST_TRANSACTIONS, .request = &request},
                             overdue_take_report, overdue);
}

static bool overdue_take_ids(void *context, struct server *node, int32_t node_id, const void *response)
{
    struct overdue *overdue = context;
    const struct list_transactions_response *body = response;

    overdue->ids_omitted |= body->ids_omitted;
    for (int32_t i = 0; i < body->transaction_states_count; i++) {
        struct overdue_producer *producer = overdue_of_producer(overdue, body->transaction_states[i].producer_id);

        if (producer != NULL) {
            producer->id = arena_copy_string(&overdue->arena, body->transaction_states[i].transactional_id);
            producer->coordinator = node_id;
        }
    }
    return server_check(node, "list transactions", body->error_code, STRING_NULL);
}

bool overdue_find_ids(struct overdue *overdue, struct cli *cli)
{
    struct list_transactions_request request = {.duration_filter = -1, .include_overdue = true};

    if (overdue->count == 0) {
        return true;
    }
    request.producer_id_filters = arena_need(&overdue->arena, (size_t)overdue->count, sizeof(int64_t));
    for (const struct overdue_producer *producer = overdue->producers; producer != NULL; producer = producer->next) {
        request.producer_id_filters[request.producer_id_filters_count++] = producer->producer_id;
    }
    return cluster_each_node(cli, "transactions",
                             (struct kafka_call){.key = API_LIST_TRANSACTIONS, .request = &request}, overdue_take_ids,
                             overdue);
}
