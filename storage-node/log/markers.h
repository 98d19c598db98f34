/* What a partition's leader has to know of earlier transaction markers before it appends another marker, or a batch
 * that was verified a while ago. Implemented in transactions.c. */
#ifndef LOG_MARKERS_H
#define LOG_MARKERS_H

#include "common/batch/control_record.h"
#include "storage-node/log/producers/producer_view.h"

struct partition_log;

/* Whether the marker may be appended now. */
enum marker_verdict partition_log_check_marker(const struct partition_log *log, const struct transaction_marker *marker,
                                               struct marker_origin origin);
/* The marker is committed: further copies of it, and markers of earlier decisions, are MARKER_DUPLICATE. This is kept
 * in memory only, until the log is reopened or truncated. */
void partition_log_marker_committed(struct partition_log *log, const struct transaction_marker *marker,
                                    struct marker_origin origin);
/* A value that changes whenever a marker of the producer is appended: the offset of its last marker, or a negative
 * number if there is none or its offset is not known. Reopening the log may change it too. */
int64_t partition_log_last_marker(const struct partition_log *log, int64_t producer_id);
/* The offset of the producer's last record in its present epoch; negative if the log knows of none. */
int64_t partition_log_producer_offset(const struct partition_log *log, int64_t producer_id);
/* Whether the log has seen a later epoch of the producer. */
bool partition_log_fences_producer(const struct partition_log *log, int64_t producer_id, int16_t producer_epoch);
/* Whether the producer has a transaction open in an epoch below `epoch`. Then fills in an abort marker for that one,
 * without a timestamp. False while damage may hide markers. */
bool partition_log_superseded_transaction(const struct partition_log *log, int64_t producer_id, int32_t epoch,
                                          struct transaction_marker *marker);

/* Calls `each` with the producer of every transaction that has records below `offset`, and no marker below
 * `high_watermark`. A producer with several such transactions is named for each. */
void partition_log_undecided(const struct partition_log *log, int64_t offset, int64_t high_watermark,
                             void (*each)(void *context, int64_t producer_id), void *context);

/* For a promoted mirror, whose records below `copied_end` come from another cluster. No coordinator ends the
 * transactions that are open and have no later record. Fills in abort markers, without timestamps, for at most
 * `capacity` of them, and returns how many there are in all if `markers` is NULL, or else how many it has filled in. */
size_t partition_log_copied_transactions(const struct partition_log *log, int64_t copied_end,
                                         struct transaction_marker *markers, size_t capacity);
/* Forgets what the records below `copied_end` say about the producers with ids below `ids_end`. Nothing may be queued.
 * Reopening the log brings that back. */
void partition_log_forget_copied(struct partition_log *log, int64_t copied_end, int64_t ids_end);

#endif
