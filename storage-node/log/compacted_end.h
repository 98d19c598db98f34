/* How far a log is compacted, for the reversal of a mirror. Implemented in log_purge.c. */
#ifndef LOG_COMPACTED_END_H
#define LOG_COMPACTED_END_H

#include "common/base/attributes.h"
#include "common/base/status.h"

#include <stdint.h>

struct partition_log;

/* Records below this offset may have replaced earlier ones with the same keys, in this log or in one that it was copied
 * from. It can lie beyond the end of a copy. 0: neither was compacted. */
int64_t partition_log_compacted_end(const struct partition_log *log);
/* On a worker, for a detached log that is about to be copied from one with this greater compacted end: records that
 * durably. A full disk is no error, and leaves it in memory only. STATUS_BUSY: another directory has the name of this
 * new log. After an error the log can only be closed. */
MUST_USE enum status partition_log_inherit_compaction(struct partition_log *log, int64_t compacted_end);

#endif
