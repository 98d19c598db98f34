/* The types through which a log's owner sees producer state: the verdicts on batches and markers, and active
 * producers. */
#ifndef LOG_PRODUCER_VIEW_H
#define LOG_PRODUCER_VIEW_H

#include "common/base/threshold.h"

#include <stdbool.h>
#include <stdint.h>

/* The result of checking a batch against the producer state (KIP-98, KIP-360). */
enum append_verdict {
    APPEND_OK,
    /* A retry of one of the producer's last five batches. It is not stored again; the result has its original
     * offsets. */
    APPEND_DUPLICATE,
    APPEND_OUT_OF_ORDER,     /* OUT_OF_ORDER_SEQUENCE_NUMBER */
    APPEND_STALE_EPOCH,      /* INVALID_PRODUCER_EPOCH */
    APPEND_IN_TRANSACTION,   /* INVALID_TXN_STATE: a non-transactional batch while the producer's transaction is open */
    APPEND_UNKNOWN_PRODUCER, /* UNKNOWN_PRODUCER_ID: not used while KIP-360 semantics accept any first sequence */
    /* The log is offline, or cannot track another producer: KAFKA_STORAGE_ERROR, which clients retry. */
    APPEND_FAILED
};

/* What a WriteTxnMarkers request says about a marker besides what is stored. */
struct marker_origin {
    int8_t transaction_version; /* from 2 on the marker's epoch is greater than that of the records that it ends */
    int64_t decision_offset;    /* of the prepare record in __transaction_state; -1: not known */
    bool from_client;           /* an administrator's abort: it may repeat the producer's epochs, but not raise them */
};

enum marker_verdict {
    MARKER_ACCEPTED,
    MARKER_DUPLICATE,        /* this marker or a later one is committed: success, but nothing is appended */
    MARKER_STALE_EPOCH,      /* INVALID_PRODUCER_EPOCH: its transaction has ended, and a later one may be open */
    MARKER_STALE_COORDINATOR /* TRANSACTION_COORDINATOR_FENCED */
};

/* Producers that one call examines, in about 0.1 ms. The work is split because there may be 250,000. */
#define PRODUCERS_PER_STEP THRESHOLD("producers.per_look", 1024, 1, 4)

/* Active producers, for DescribeProducers. */
struct producer_view {
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t last_sequence;
    int64_t last_timestamp_ms;
    int64_t last_offset;
    int32_t coordinator_epoch;
    int64_t txn_first_offset; /* -1: no open transaction */
};

#endif
