/* The outcomes of a log's transactions, and which of them still have records. Compaction consults this before it
 * removes transactional records or markers.
 *
 * Aborted records are removed as if they had never been written; committed records are compacted like any others. A
 * marker may be removed once no record of its transaction precedes it. A consumer that learns of an aborted transaction
 * from the index discards the producer's records until it sees the marker, so the index entry is removed first and the
 * marker only in a later compaction. */
#ifndef LOG_TRANSACTION_OUTCOMES_H
#define LOG_TRANSACTION_OUTCOMES_H

#include "common/base/map.h"
#include "common/base/threshold.h"
#include "storage-node/log/segment/txn_index.h"

/* The most aborted transactions that are tracked, at 24 bytes each, plus those that were open when the last of them
 * ended. */
#define TRANSACTION_OUTCOMES_MAX THRESHOLD("compaction.transactions", (size_t)1 << 20, 1, 8)

struct aborted_records {
    int64_t producer_id;
    int64_t first_offset; /* equal to last_offset: no record is left */
    int64_t last_offset; /* of the marker */
};

enum transaction_outcome { TRANSACTION_COMMITTED, TRANSACTION_ABORTED, TRANSACTION_UNKNOWN };

struct transaction_outcomes {
    struct aborted_records *aborted; /* ascending by producer and offset after transaction_outcomes_sort */
    size_t count;
    size_t capacity;
    int64_t known_end; /* a transaction that begins below is aborted if it is listed, and otherwise committed */
    struct map left;   /* of int64_t: producers with records since their last marker */
};

void transaction_outcomes_init(struct transaction_outcomes *outcomes);
void transaction_outcomes_deinit(struct transaction_outcomes *outcomes);

/* Adds a segment's index, segment by segment. Beyond the limit, known_end is set and later records are unknown. False:
 * no later entry can concern a record below known_end, so the caller stops. */
bool transaction_outcomes_add(struct transaction_outcomes *outcomes, const struct txn_index_entry *entries,
                              size_t count);
/* Call after the last transaction_outcomes_add and before any look-up. */
void transaction_outcomes_sort(struct transaction_outcomes *outcomes);

/* The outcome of the transaction that the producer's record at `offset` belongs to. */
enum transaction_outcome transaction_outcomes_find(const struct transaction_outcomes *outcomes, int64_t producer_id,
                                                   int64_t offset);

/* Call these for each transactional batch with records and for each marker, in order from the start of the log. The
 * second returns whether the producer has had records since its previous marker. */
void transaction_outcomes_pass_records(struct transaction_outcomes *outcomes, int64_t producer_id);
bool transaction_outcomes_pass_marker(struct transaction_outcomes *outcomes, int64_t producer_id);

/* Notes that no record precedes this marker any more, so that its index entry can be removed. True: the marker must
 * stay for now, because the index still lists its transaction or may do so. */
bool transaction_outcomes_forget(struct transaction_outcomes *outcomes, int64_t producer_id, int64_t marker_offset);
/* Whether transaction_outcomes_forget has released the index entry of the transaction with this marker. */
bool transaction_outcomes_forgotten(const struct transaction_outcomes *outcomes, int64_t producer_id,
                                    int64_t marker_offset);

#endif
