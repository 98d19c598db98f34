/* Cuts the batches of a backup down to those of a removal, which ends before the backup does. No I/O. */
#ifndef BACKUP_REMOVAL_RANGE_H
#define BACKUP_REMOVAL_RANGE_H

#include "common/base/buffer.h"
#include "common/base/status.h"
#include "common/batch/control_record.h"

/* Leaves only the records below `end` in `batches`, which are whole. If there were others, the last batch that stays
 * ends exactly at `end`. CORRUPT: that batch cannot be decoded. */
MUST_USE enum status removal_range_cut(struct buffer *batches, int64_t end);

/* The search for the outcomes of the transactions that are open at the end of a removal. */
struct outcome_search {
    struct transaction_marker *open; /* only `producer_id` is read; that of a decided one is overwritten */
    size_t open_count;
    int64_t from;         /* the backup's batches below this offset are passed over; moves past those of each call */
    int64_t log_end;      /* the markers get the offsets from here on, ... */
    int32_t leader_epoch; /* ... and this epoch */
};

/* Appends to `markers` the first marker of each open transaction in `batches`. */
void removal_range_find_outcomes(struct outcome_search *search, struct bytes batches, struct buffer *markers);

#endif
