/* Copies a log to another log directory, possibly on another disk, while it is in use. replica/replica_move.c drives
 * it:
 *
 *     log_copy_note (loop)  --segment sizes-->  log_copy_run (worker)      repeated until little is left
 *     the log is detached   ----------------->  log_copy_finish (worker)   the log now uses the new directory
 *
 * The copy assumes that batches are only appended and that segments are only deleted whole. The log must therefore not
 * be compacted meanwhile, and after a truncation the copy must start over. The new directory has a "-future" name until
 * it is complete. From then until the old directory is retired it contains .millrace_moved, so that after a crash the
 * node knows which of two directories with the same name is current. */
#ifndef LOG_LOG_COPY_H
#define LOG_LOG_COPY_H

#include "common/base/attributes.h"
#include "common/base/status.h"
#include "common/base/uuid.h"

#include <stdbool.h>

struct disk;
struct log_copy;
struct partition_log;

#define LOG_MOVED_NAME ".millrace_moved"

/* `directory` is the partition's future path; `unique` goes into the temporary name. Creates nothing on disk yet. */
struct log_copy *log_copy_create(struct disk *disk, const char *directory, struct uuid unique);
/* Frees the copy. Deletes its directory, unless the copy is finished or log_copy_leave was called. May block. */
void log_copy_destroy(struct log_copy *copy);

/* Records the log's current segments and their sizes. Call on the log's loop while log_copy_run is not running. False:
 * a compaction is in progress; try again later. */
MUST_USE bool log_copy_note(struct log_copy *copy, struct partition_log *log);
/* Makes log_copy_destroy leave the "-future" directory, so that the next start knows that the move is still wanted. */
void log_copy_leave(struct log_copy *copy);
/* The bytes and the offsets that remain to be copied, as of the last log_copy_note. */
uint64_t log_copy_left(const struct log_copy *copy);
int64_t log_copy_lag(const struct log_copy *copy);
/* The bytes copied so far. */
uint64_t log_copy_size(const struct log_copy *copy);
/* On a worker: copies, adding the number of bytes to *copied, until that reaches `bytes_max` or nothing is left. */
MUST_USE enum status log_copy_run(struct log_copy *copy, uint64_t bytes_max, uint64_t *copied);
/* On a worker, with the log detached: copies the remainder durably and switches the log to the new directory. The
 * caller then calls log_copy_retire. On failure the log stays in the old directory, where it is offline if it could not
 * be synced. */
MUST_USE enum status log_copy_finish(struct log_copy *copy, struct partition_log *log);
/* On a worker, with the log still detached: retires the old directory durably, and then deletes .millrace_moved. Fails
 * if the new name is not durable or the old one cannot be freed; the marker then stays, and the move is valid. */
MUST_USE enum status log_copy_retire(struct log_copy *copy);
/* The path to which log_copy_retire renamed the old directory, which the caller deletes; else NULL. Borrowed. */
const char *log_copy_retired(const struct log_copy *copy);

#endif
