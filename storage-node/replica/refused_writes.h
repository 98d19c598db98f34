/* Logs writes that fail because the disk is full or the open file limit is reached. Clients retry without learning the
 * cause, so the node logs it: at the first failure, then at long intervals. The log directory stays online.
 * DescribeLogDirs reports its free space but no error, which tools would take for a failed disk. */
#ifndef REPLICA_REFUSED_WRITES_H
#define REPLICA_REFUSED_WRITES_H

#include "common/env/env.h"

struct refused_writes {
    uint64_t logged_ns; /* monotonic time of the last log line; 0: none yet */
};

/* Notes that a write to the log at `path` ended with `status`. Ignores all but NO_SPACE and NO_DESCRIPTORS. */
void refused_writes_note(struct refused_writes *refusals, struct env *env, enum status status, const char *path);

#endif
