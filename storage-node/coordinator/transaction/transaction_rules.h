/* The rules of transactions (KIP-98, KIP-360, KIP-890): what a request means for a transactional id, given what the
 * log says of it. A decision changes nothing: it gives the value that is to be written down, and an answer for when
 * that is done. Pure.
 *
 *     EMPTY --a partition joins--> ONGOING --EndTxn, timeout, a newer producer--> PREPARE_x
 *                                     ^                                              | all markers are written
 *                                     '---------a partition joins------------- COMPLETE_x
 *
 * Producers are of two kinds. Of version 1 they keep their epoch from one transaction to the next. Of version 2 each
 * end of a transaction gives them the next epoch, so that nothing that is late can get into another transaction; the
 * leader of a partition asks for it to join. */
#ifndef COORDINATOR_TRANSACTION_RULES_H
#define COORDINATOR_TRANSACTION_RULES_H

#include "common/base/arena.h"
#include "wire/transaction_records.h"

/* As in the log. */
enum transaction_state {
    TRANSACTION_EMPTY = 0,
    TRANSACTION_ONGOING = 1,
    TRANSACTION_PREPARE_COMMIT = 2,
    TRANSACTION_PREPARE_ABORT = 3,
    TRANSACTION_COMPLETE_COMMIT = 4,
    TRANSACTION_COMPLETE_ABORT = 5,
};
#define TRANSACTION_STATE_LAST 7 /* that has a name */

/* Partitions of a topic. */
#define transaction_topic transaction_log_value_transaction_partitions

/* What is known of a transactional id. */
struct transaction_view {
    struct transaction_log_value value; /* as the log has it */
    int16_t last_epoch; /* with which its producer asked for the present one: he may ask again; -1: none */
    bool busy;          /* a change is on its way into the log */
};

struct transaction_step {
    int64_t wall_ms;
    int64_t fresh_id;    /* a producer id that nobody has; -1: there is none at hand */
    struct arena *arena; /* for what `next` shows */
    /* Effects. */
    bool write;    /* `next` is to be written down; then the answer is true */
    bool lacks_id; /* nothing was decided: ask again with a fresh id */
    struct transaction_view next;
};

/* Whose request it is. */
struct transaction_producer {
    int64_t id;
    int16_t epoch;
};

/* A producer begins, or goes on after an error with the id and epoch that he had (else -1). `present` is NULL if the
 * transactional id is unknown. On success he gets id and epoch of `next`, or of `present` if nothing is written.
 * CONCURRENT_TRANSACTIONS: the present transaction has to be ended first, which this begins. */
int16_t transaction_begin_producer(const struct transaction_view *present, struct transaction_producer producer,
                                   int32_t timeout_ms, struct transaction_step *step);
/* Partitions join the transaction, the first of them begins it. `version` is 1 or 2. */
int16_t transaction_join(const struct transaction_view *present, struct transaction_producer producer,
                         const struct transaction_topic *topics, int32_t count, int16_t version,
                         struct transaction_step *step);
/* Whether all these partitions are in the transaction: 0 or TRANSACTION_ABORTABLE. */
int16_t transaction_verify(const struct transaction_view *present, struct transaction_producer producer,
                           const struct transaction_topic *topics, int32_t count);
/* The producer ends the transaction. */
int16_t transaction_end(const struct transaction_view *present, struct transaction_producer producer, bool commit,
                        int16_t version, struct transaction_step *step);
/* With what the producer goes on, of whom the log says this. */
struct transaction_producer transaction_goes_on(const struct transaction_log_value *value);
/* An ongoing transaction is aborted and its producer fenced. */
void transaction_fence(const struct transaction_view *present, struct transaction_step *step);
/* All markers are written. */
void transaction_complete(const struct transaction_view *present, struct transaction_step *step);

/* As Kafka's tools know it. */
const char *transaction_state_name(int8_t state);
static inline bool transaction_is_ending(const struct transaction_log_value *value)
{
    return value->transaction_status == TRANSACTION_PREPARE_COMMIT ||
           value->transaction_status == TRANSACTION_PREPARE_ABORT;
}

#endif
