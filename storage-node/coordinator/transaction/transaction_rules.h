/* The transaction state machine (KIP-98, KIP-360, KIP-890), as pure functions that transaction_coordinator.c calls.
 * Each decides a request from the committed state of the transactional id and changes nothing: it yields the value to
 * write to the log, and the error code to return once that is committed.
 *
 *     EMPTY --partition added--> ONGOING --EndTxn, timeout, a newer producer--> PREPARE_x
 *                                   ^                                              | all markers are committed
 *                                   '----------partition added-------------- COMPLETE_x
 *
 * With transaction version 1 a producer keeps its epoch from one transaction to the next. With version 2 the end of
 * each transaction bumps the epoch, so that a delayed request cannot become part of the next transaction, and
 * partitions are added by their leaders instead of by the producer. */
#ifndef COORDINATOR_TRANSACTION_RULES_H
#define COORDINATOR_TRANSACTION_RULES_H

#include "common/base/arena.h"
#include "wire/transaction_records.h"

/* The values are those stored in __transaction_state. */
enum transaction_state {
    TRANSACTION_EMPTY = 0,
    TRANSACTION_ONGOING = 1,
    TRANSACTION_PREPARE_COMMIT = 2,
    TRANSACTION_PREPARE_ABORT = 3,
    TRANSACTION_COMPLETE_COMMIT = 4,
    TRANSACTION_COMPLETE_ABORT = 5,
};
#define TRANSACTION_STATE_LAST 7 /* the highest state that Kafka has a name for */

/* A topic and those of its partitions that are in a transaction. */
#define transaction_topic transaction_log_value_transaction_partitions

/* The state of a transactional id, as the rules see it. */
struct transaction_view {
    struct transaction_log_value value; /* the committed record */
    bool busy;                          /* a state change awaits its commit */
};

struct transaction_step {
    int64_t wall_ms;
    int64_t fresh_id;    /* an unused producer id; -1: none available */
    struct arena *arena; /* holds the partitions that `next` points to */
    /* Outputs. */
    bool write;    /* `next` must be committed before the response is sent */
    bool lacks_id; /* nothing was decided: call again with `fresh_id` set */
    struct transaction_view next;
};

/* The producer id and epoch in a request or response. */
struct transaction_producer {
    int64_t id;
    int16_t epoch;
};

/* InitProducerId. `producer` has the id and epoch of a producer that recovers from an error, else -1. `present` is NULL
 * if the transactional id is unknown. On success the producer gets the id and epoch of `next`, or of `present` if
 * nothing is written. CONCURRENT_TRANSACTIONS: the current transaction must end first; if it is ongoing, this step
 * aborts it. */
int16_t transaction_begin_producer(const struct transaction_view *present, struct transaction_producer producer,
                                   int32_t timeout_ms, struct transaction_step *step);
/* Adds partitions to the transaction; the first one begins it. `version` is the transaction version, 1 or 2. */
int16_t transaction_join(const struct transaction_view *present, struct transaction_producer producer,
                         const struct transaction_topic *topics, int32_t count, int16_t version,
                         struct transaction_step *step);
/* Returns 0 if all these partitions are in the transaction, else TRANSACTION_ABORTABLE. The producer is validated
 * first: INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED or CONCURRENT_TRANSACTIONS. */
int16_t transaction_verify(const struct transaction_view *present, struct transaction_producer producer,
                           const struct transaction_topic *topics, int32_t count);
/* EndTxn: commits or aborts the transaction. `version` is the transaction version, 1 or 2. */
int16_t transaction_end(const struct transaction_view *present, struct transaction_producer producer, bool commit,
                        int16_t version, struct transaction_step *step);
/* The id and epoch that the producer must use once `value` is committed. */
struct transaction_producer transaction_next_producer(const struct transaction_log_value *value);
/* Aborts an ongoing transaction by bumping the epoch. Unless its producer is `replaced` by another one, it may ask for
 * a new epoch and go on (KIP-588). */
void transaction_fence(const struct transaction_view *present, bool replaced, struct transaction_step *step);
/* Moves from a prepare state to its complete state, once all markers are committed. */
void transaction_complete(const struct transaction_view *present, struct transaction_step *step);

/* The state's name as Kafka's tools spell it. */
const char *transaction_state_name(int8_t state);
static inline bool transaction_is_ending(const struct transaction_log_value *value)
{
    return value->transaction_status == TRANSACTION_PREPARE_COMMIT ||
           value->transaction_status == TRANSACTION_PREPARE_ABORT;
}

#endif
