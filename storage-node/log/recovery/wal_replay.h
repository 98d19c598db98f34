/* Replays the write-ahead log of a log directory after a crash, before any of its partitions is opened. It works on
 * any file system, also on one where the log is not used any more. */
#ifndef LOG_WAL_REPLAY_H
#define LOG_WAL_REPLAY_H

#include "common/env/disk.h"

struct wal_replay_result {
    uint32_t files;
    uint64_t bytes; /* written to segments */
    /* Synced frames are unreadable or gone, so acknowledged records may be missing. Every partition that used the
     * log has been marked, so that its recovery verifies the affected segment and reports a possible loss. */
    bool damaged;
};

/* Writes all entries that have a permit to their segments, syncs those, and removes the log's files. Blocks. After a
 * failure, such as IO or NO_SPACE, no partition may be opened; the files are still there for the next attempt.
 * `others`, unless NULL, are log directories to which an operator may have moved partitions; they end with NULL. */
MUST_USE enum status wal_replay(struct disk *disk, const char *directory, const char *const *others,
                                struct wal_replay_result *result);
/* Whether the directory has a file of a write-ahead log. Blocks. */
bool wal_exists(struct disk *disk, const char *directory);

/* Removes the log's files, durably and without a replay: for a directory that was shut down cleanly. It has any only if
 * an earlier release has used it since they were written, and has not honoured their permits. Blocks. */
MUST_USE enum status wal_discard(struct disk *disk, const char *directory);

#endif
