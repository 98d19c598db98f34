/* A request to write a transaction's commit or abort marker to each of its partitions (KIP-98), on whichever nodes lead
 * them. The transaction coordinator issues it, and coordinator/transaction/marker_sender.h executes it. */
#ifndef REPLICA_MARKER_ORDER_H
#define REPLICA_MARKER_ORDER_H

#include "common/base/list.h"
#include "wire/transaction_records.h"

/* Embedded in its owner. */
struct marker_order {
    int64_t producer_id;
    int16_t producer_epoch;
    int16_t version; /* the transaction version */
    int32_t coordinator_epoch;
    int64_t decision_offset; /* of the prepare record in the coordinator's log */
    bool commit;
    const struct transaction_log_value_transaction_partitions *topics; /* borrowed */
    int32_t topic_count;
    /* Called once, when all markers are committed. Never called from within `give`, or after `cancel`. */
    void (*done)(struct marker_order *order);
    struct list markers; /* private to the sink: the markers that are not written yet */
};

/* The interface through which a coordinator reaches the marker sender of its own loop. */
struct marker_sink {
    void (*give)(void *context, struct marker_order *order);
    void (*cancel)(void *context, struct marker_order *order); /* cancels: the coordinator has resigned */
    void *context;
};

#endif
