/* See overdue_transactions.h. */
#include "storage-node/server/transaction/overdue_transactions.h"

#include "common/base/integers.h"
#include "storage-node/replica/set/replica_stalls.h"
#include "storage-node/server/shard/shard.h"

/* The margin is transaction.max.timeout.ms once more, within these bounds. It allows for a coordinator that moves when
 * the timeout expires. The upper bound is the margin of Kafka's metric PartitionsWithLateTransactionsCount. */
#define OVERDUE_MARGIN_MIN_MS 10000
#define OVERDUE_MARGIN_MAX_MS 300000

struct overdue_search {
    int64_t limit_ms;
    size_t count_max;
    void (*visit)(void *context, const struct overdue_transaction *transaction);
    void *context;
    const struct stall_report *stall;
};

static void overdue_visit_producer(void *context, const struct producer_view *producer)
{
    const struct overdue_search *search = context;

    if (producer->txn_first_offset < search->stall->transactions_end) {
        search->visit(search->context,
                      &(struct overdue_transaction){.partition = search->stall->partition,
                                                    .producer = producer,
                                                    .open_ms = (int64_t)(search->stall->transaction_ns / NS_PER_MS)});
    }
}

static void overdue_visit_partition(void *context, const struct stall_report *stall)
{
    struct overdue_search *search = context;

    if ((int64_t)(stall->transaction_ns / NS_PER_MS) > search->limit_ms) {
        search->stall = stall;
        (void)partition_log_open_producers(stall->partition->log, search->count_max, overdue_visit_producer, search);
    }
}

void overdue_transactions_each(struct shard *shard, size_t count_max,
                               void (*visit)(void *context, const struct overdue_transaction *transaction),
                               void *context)
{
    const int64_t timeout_ms = shard->transactions.timeout_max_ms;
    struct overdue_search search = {
        .limit_ms = timeout_ms + int64_max(OVERDUE_MARGIN_MIN_MS, int64_min(timeout_ms, OVERDUE_MARGIN_MAX_MS)),
        .count_max = count_max,
        .visit = visit,
        .context = context};

    replica_stalls_each(&shard->replicas, overdue_visit_partition, &search);
}
