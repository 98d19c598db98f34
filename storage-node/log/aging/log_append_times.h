/* When a log's records were appended, for those whose timestamps would let retention delete them early. A segment ages
 * from its newest timestamp or from this time, whichever is later. Times are env_latest_ms, and may be a minute off.
 *
 * Only the first append dates a record. Followers and mirrors take their source's times, so a copy is no younger. */
#ifndef LOG_LOG_APPEND_TIMES_H
#define LOG_LOG_APPEND_TIMES_H

#include <stdint.h>

struct partition_log;

/* The time of the last such append below `end_offset`; 0: there was none. No I/O. */
int64_t partition_log_appended_ms(const struct partition_log *log, int64_t end_offset);
/* The offset from which such records were appended at `time_ms` or later; -1: none was. No I/O. */
int64_t partition_log_appended_since(const struct partition_log *log, int64_t time_ms);
/* Before partition_log_append_copy: the next records get the leader's partition_log_appended_ms. */
void partition_log_inherit_append_time(struct partition_log *log, int64_t appended_ms);
/* Before a batch with this largest timestamp is appended for the first time: it is dated now. */
void partition_log_date_append(struct partition_log *log, int64_t max_timestamp);

#endif
