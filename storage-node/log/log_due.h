/* The due index: the scheduled records of a log (common/batch/delivery.h) in the order of (due time, offset).
 *
 * Every replica of a log with `delivery_headers` keeps one; for another log a query makes one. Workers derive it from
 * all committed batches, whenever they were written; appends and recovery know nothing of it. It lives in memory and in
 * files without a name, so it ends with the process and is built again after a start. It lists the records of aborted
 * transactions too, and no control records. */
#ifndef LOG_LOG_DUE_H
#define LOG_LOG_DUE_H

#include "storage-node/log/due/due_query.h"

struct partition_log;

/* False if the query would certainly find no key. */
bool partition_log_may_find_due(const struct partition_log *log, const struct due_query *query);
/* Finds the scheduled records that `query` describes, on a worker. It first waits until the index covers `offset_max`:
 * usually for one more job, but after a start for a pass over the whole log. The log must be attached to a loop. */
void partition_log_find_due(struct partition_log *log, struct due_query *query);
/* `done` will not be called. Allowed for a query that is not active, and after its log is gone. */
void due_query_cancel(struct due_query *query);
/* An offset, at least `floor`, below which no record from `floor` on comes after `cursor` in the order of delivery.
 * It is precise to a segment. INT64_MAX: no record does. No I/O. */
int64_t partition_log_due_after(const struct partition_log *log, int64_t floor, struct due_key cursor);

#endif
