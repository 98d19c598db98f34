/* A log whose first or last records are gone (docs/decisions/0071-damage.md). All calls belong to the log's loop. */
#ifndef LOG_LOST_RECORDS_H
#define LOG_LOST_RECORDS_H

#include "storage-node/log/partition_log.h"

/* The offset after the records that are known to be missing at the start of the log; without any, the log start offset.
 * Corrupt or unreadable records are not missing. Constant time for an intact log. */
int64_t partition_log_first_present(const struct partition_log *log);
/* Whether a suspect segment is being verified, so that more records may soon be found missing. */
bool partition_log_checks_suspect(const struct partition_log *log);
/* Call before the log start rises. If the first records are missing, recovery will keep their segments should they be
 * put back. */
void partition_log_note_skipped_head(struct partition_log *log);
/* Writes an empty batch that takes the log end offset up to `end`. Fails like partition_log_flush. */
MUST_USE enum status partition_log_skip_to(struct partition_log *log, int64_t end, int32_t leader_epoch);

#endif
