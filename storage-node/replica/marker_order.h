/* How a transaction ended, to be written into its partitions (KIP-98), whoever leads them. A coordinator gives the
 * order, transaction/marker_sender.h carries it out. */
#ifndef REPLICA_MARKER_ORDER_H
#define REPLICA_MARKER_ORDER_H

#include "common/base/list.h"
#include "wire/transaction_records.h"

/* Embedded in its owner. */
struct marker_order {
    int64_t producer_id;
    int16_t producer_epoch;
    int16_t version; /* of the transaction */
    int32_t coordinator_epoch;
    int64_t decision_offset; /* of the prepare record in the coordinator's log */
    bool commit;
    const struct transaction_log_value_transaction_partitions *topics; /* borrowed */
    int32_t topic_count;
    /* All of them are committed. Called once, not inside the call that gave the order; never after it was taken
     * back. */
    void (*done)(struct marker_order *order);
    struct list markers; /* private to who carries it out: those that are not written yet */
};

/* The way to who carries them out, on the same loop. */
struct marker_sink {
    void (*give)(void *context, struct marker_order *order);
    void (*take_back)(void *context, struct marker_order *order); /* its coordinator has left */
    void *context;
};

#endif
