/* Transactions that have been open in a partition for longer than any producer's timeout allows. Their coordinator has
 * ended or forgotten them (KIP-664), or cannot write their markers, and read_committed consumers wait at them. */
#ifndef TRANSACTION_OVERDUE_TRANSACTIONS_H
#define TRANSACTION_OVERDUE_TRANSACTIONS_H

#include "storage-node/log/producers/producer_view.h"

#include <stddef.h>
#include <stdint.h>

struct partition;
struct shard;

/* Borrowed for the call that receives it. */
struct overdue_transaction {
    const struct partition *partition;
    const struct producer_view *producer;
    int64_t open_ms; /* at least */
};

/* Visits those in the partitions that the shard leads, at most the oldest `count_max` of each. On the shard's loop. */
void overdue_transactions_each(struct shard *shard, size_t count_max,
                               void (*visit)(void *context, const struct overdue_transaction *transaction),
                               void *context);

#endif
