/* Writes that a full disk or the limit of open files has refused. Clients try again and are told nothing of the cause,
 * so the node says it in its log, at once and then rarely. The directory is not offline: DescribeLogDirs has no error,
 * which tools would take for a dead disk, but says how much room there is. */
#ifndef REPLICA_REFUSED_WRITES_H
#define REPLICA_REFUSED_WRITES_H

#include "common/env/env.h"

struct refused_writes {
    uint64_t logged_ns; /* 0: never */
};

/* A write to a log that lies at `path` ended with `status`. Only causes that pass are of interest. */
void refused_writes_note(struct refused_writes *refusals, struct env *env, enum status status, const char *path);

#endif
