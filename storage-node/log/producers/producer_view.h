/* What a log's owner sees of the producers that write to it. */
#ifndef LOG_PRODUCER_VIEW_H
#define LOG_PRODUCER_VIEW_H

#include "common/base/threshold.h"

#include <stdbool.h>
#include <stdint.h>

/* What producer-state checks say of a batch (KIP-98, KIP-360). */
enum append_verdict {
    APPEND_OK,
    /* in the window of the last five: result holds the offsets it got then; not stored again */
    APPEND_DUPLICATE,
    APPEND_OUT_OF_ORDER,     /* OUT_OF_ORDER_SEQUENCE_NUMBER */
    /* a new producer's, and one in front of it may have been refused: LEADER_NOT_AVAILABLE, which clients repeat */
    APPEND_EARLY,
    APPEND_STALE_EPOCH,      /* INVALID_PRODUCER_EPOCH */
    APPEND_IN_TRANSACTION,   /* INVALID_TXN_STATE: the producer has begun a transaction, and this is not part of it */
    APPEND_UNKNOWN_PRODUCER, /* UNKNOWN_PRODUCER_ID: not used while KIP-360 semantics accept any first sequence */
    /* the log is offline, or has no room for another producer: KAFKA_STORAGE_ERROR, which clients repeat */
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

/* Producers that are looked at in one call, about a tenth of a millisecond: there may be 250,000. */
#define PRODUCERS_PER_LOOK THRESHOLD("producers.per_look", 1024, 1, 4)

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
