/* The transactions that partition leaders report as overdue: open for longer than any timeout allows. One is hanging
 * (KIP-664) unless its coordinator is still working on it. */
#ifndef CLI_TRANSACTION_OVERDUE_H
#define CLI_TRANSACTION_OVERDUE_H

#include "cli/client/session.h"
#include "wire/list_transactions.h"

struct overdue_partition {
    struct overdue_partition *next;
    struct server *leader;
    struct list_transactions_response_overdue reported;
};

struct overdue_producer {
    struct overdue_producer *next;
    int64_t producer_id;
    struct overdue_partition *partitions; /* at least one */
    /* Set by overdue_find_ids. */
    struct string id;    /* null: no coordinator has the producer, or the user may not describe its transactional id */
    int32_t coordinator; /* -1 without `id` */
};

struct overdue {
    struct arena arena; /* holds the lists and their strings */
    struct overdue_producer *producers;
    int32_t count;
    bool truncated;   /* a node has more */
    bool ids_omitted; /* set by overdue_find_ids: a producer without `id` may have one */
};

void overdue_init(struct overdue *overdue);
void overdue_deinit(struct overdue *overdue);
/* Copies what a node has reported in a response to a request with `include_overdue`. */
void overdue_add(struct overdue *overdue, struct server *node, const struct list_transactions_response *response);
/* Asks all nodes, and adds their reports. False after an error line. */
bool overdue_fetch(struct overdue *overdue, struct cli *cli);
/* Asks all nodes for the transactional ids of the producers, if there are any. False after an error line. */
bool overdue_find_ids(struct overdue *overdue, struct cli *cli);
/* NULL: the producer has no overdue transaction. */
struct overdue_producer *overdue_of_producer(const struct overdue *overdue, int64_t producer_id);

#endif
