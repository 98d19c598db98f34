/* Gives up the damaged records of a log that has no intact replica (docs/damage.md). The caller holds the lock of the
 * log directory, and the log is `settled`: a write-ahead log could not be replayed into a rewritten segment. */
#ifndef LOG_LOG_SALVAGE_H
#define LOG_LOG_SALVAGE_H

#include "storage-node/log/offline/log_inspection.h"

/* After the name of a segment's original .log, and followed by a number. */
#define SALVAGE_ORIGINAL ".original."

/* What becomes of a transaction that is open where a damaged range begins, and whose marker may have been in it. */
enum salvage_outcome {
    SALVAGE_COMMITTED,      /* it was not aborted in the range, and the producer's next marker commits it */
    SALVAGE_ABORTED,        /* likewise, but that marker aborts it */
    SALVAGE_OPEN,           /* likewise, but no marker follows */
    SALVAGE_ABORT_RESTORED, /* the .txnindex lists its marker, which is written again */
    SALVAGE_DISCARDED,      /* it may have been aborted in the range, so its records before the range are lost too */
};

struct salvaged_transaction {
    int64_t producer_id;
    int64_t first_offset;
    int64_t end_offset; /* of the restored marker; otherwise the first offset of the range */
    int16_t producer_epoch;
    enum salvage_outcome outcome;
};

struct log_salvage {
    const struct log_inspection *log;   /* borrowed */
    struct inspected_segment *segments; /* one for each of log->segments; their damaged ranges will be lost */
    struct salvaged_transaction *transactions;
    size_t transaction_count;
    bool needed; /* a segment or an aborted transaction index is damaged, or a salvage was interrupted */
};

/* Reads the whole log and changes nothing. Call log_salvage_deinit after a failure too. */
MUST_USE enum status log_salvage_plan(struct log_salvage *salvage, const struct log_inspection *log);
/* Carries the plan out, once. After a failure or a crash each segment is either the old or the new one, and a new plan
 * does the rest. TOO_LARGE: a segment and the missing ones after it span more than 2^31 offsets. */
MUST_USE enum status log_salvage_apply(struct log_salvage *salvage);
void log_salvage_deinit(struct log_salvage *salvage);

#endif
