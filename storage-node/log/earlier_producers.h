/* The producers' last batches before a log's first segment.
 *
 * A tiered partition still has the records that its local log has deleted, so a retry of one must be recognized. A
 * .snapshot is not enough for that: a roll may skip it, and a new replica has none. A tiered log therefore makes
 * OFFSET.producers durable before the segment at OFFSET becomes its first, and a follower that restarts its log gets
 * the file from the leader. The file has the format of a snapshot (producer_snapshot_encode_before). It lacks the
 * transactions that were open at OFFSET, so it is read only for the first segment, and only if no snapshot applies.
 *
 * If the disk is full and the reserve does not help, the order is reversed, since only deleting can make room. */
#ifndef LOG_EARLIER_PRODUCERS_H
#define LOG_EARLIER_PRODUCERS_H

#include "common/base/attributes.h"
#include "common/base/buffer.h"
#include "common/base/status.h"

#include <stdbool.h>
#include <stdint.h>

struct partition_log;

/* Whether the log is empty, starts above offset 0, and has no record of the producers before that. */
bool partition_log_lacks_producers(const struct partition_log *log);
/* Whether the log is tiered, has rebuilt its producers from batches that start above offset 0, and has not grown since:
 * a crash came before the file, or the file is damaged. Such a log writes neither that file nor a snapshot, because the
 * next start would take either for complete. */
bool partition_log_forgot_producers(const struct partition_log *log);
/* For such a log, while it is detached: adds the earlier producers from a leader's or a manifest's `contents`, unless
 * those are corrupt. Maintenance writes the file later, because the disk may still be full. */
void partition_log_recall_producers(struct partition_log *log, struct bytes contents);
/* With `keep` the log writes that file even if its config is not tiered: a follower's metadata may be behind. */
void partition_log_keep_producers(struct partition_log *log, bool keep);
/* Appends at most `size_max` bytes for a follower whose log starts at `offset`. If more would be needed, the oldest
 * batches are left out. The cost is linear in the number of producers. */
void partition_log_encode_earlier_producers(const struct partition_log *log, int64_t offset, size_t size_max,
                                            struct buffer *out);
/* On a worker, for a detached log that was just restarted above offset 0: stores the leader's `contents` durably, and
 * loads them. If they are corrupt or the disk is full, the result is OK and the log still lacks its producers. After an
 * error it can only be closed. */
MUST_USE enum status partition_log_adopt_producers(struct partition_log *log, struct bytes contents);

#endif
