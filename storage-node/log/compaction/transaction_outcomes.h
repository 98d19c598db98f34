/* How the transactions of a log ended, and whose records are still there: what compaction asks before it touches them.
 *
 * Records of an aborted transaction go as if they had never been written, those of a committed one are like any other.
 * A marker may go when no record of its transaction is left in front of it. Readers who learn of an aborted transaction
 * from the index wait for its marker: the index forgets it first, and the marker goes in a later compaction. */
#ifndef LOG_TRANSACTION_OUTCOMES_H
#define LOG_TRANSACTION_OUTCOMES_H

#include "common/base/map.h"
#include "common/base/threshold.h"
#include "storage-node/log/segment/txn_index.h"

/* Aborted transactions that are remembered, 24 bytes each; plus those that were open when the last of them ended. */
#define TRANSACTION_OUTCOMES_MAX THRESHOLD("compaction.transactions", (size_t)1 << 20, 1, 8)

struct aborted_records {
    int64_t producer_id;
    int64_t first_offset; /* that of the marker: none is left */
    int64_t last_offset; /* of the marker */
};

enum transaction_outcome { TRANSACTION_COMMITTED, TRANSACTION_ABORTED, TRANSACTION_UNKNOWN };

struct transaction_outcomes {
    struct aborted_records *aborted; /* ascending by producer and offset once they are sorted */
    size_t count;
    size_t capacity;
    int64_t known_end; /* what begins below has ended: aborted if it is in the list */
    struct map left;   /* of int64_t: producers with records in front of their next marker */
};

void transaction_outcomes_init(struct transaction_outcomes *outcomes);
void transaction_outcomes_deinit(struct transaction_outcomes *outcomes);

/* Adds a segment's index, segment by segment. Beyond the limit, known_end is set and later records are unknown. False:
 * no later entry can concern a record below known_end, so the caller stops. */
bool transaction_outcomes_add(struct transaction_outcomes *outcomes, const struct txn_index_entry *entries,
                              size_t count);
/* After the last of them; before anything is asked. */
void transaction_outcomes_sort(struct transaction_outcomes *outcomes);

/* Of the transaction that the producer's record at this offset belongs to. */
enum transaction_outcome transaction_outcomes_find(const struct transaction_outcomes *outcomes, int64_t producer_id,
                                                   int64_t offset);

/* While the log is gone through from its beginning: records of a transaction, and a marker, which is told whether there
 * were any since the producer's last one. */
void transaction_outcomes_pass_records(struct transaction_outcomes *outcomes, int64_t producer_id);
bool transaction_outcomes_pass_marker(struct transaction_outcomes *outcomes, int64_t producer_id);

/* No record is left in front of this marker: the index may forget the transaction. False if it has, so that the marker
 * may go. */
bool transaction_outcomes_forget(struct transaction_outcomes *outcomes, int64_t producer_id, int64_t marker_offset);
/* Whether it may. */
bool transaction_outcomes_forgotten(const struct transaction_outcomes *outcomes, int64_t producer_id,
                                    int64_t marker_offset);

#endif
