/* Partitions that a log directory's checkpoint files list although their directories are not there, because they were
 * deleted or moved by hand. A log that is opened in the place of one may have fewer records, which must be reported. */
#ifndef LOG_DIRS_MISSING_LOGS_H
#define LOG_DIRS_MISSING_LOGS_H

#include "common/base/bytes.h"
#include "common/base/map.h"
#include "common/base/uuid.h"

struct missing_log {
    char *name; /* TOPIC-N */
    struct uuid owner;  /* the topic id; zero: no checkpoint names one */
    int64_t end;        /* the log had all records below this offset */
    uint16_t directory; /* the log directory whose checkpoints list it */
};

struct missing_logs {
    struct map logs; /* by name */
};

void missing_logs_init(struct missing_logs *missing);
void missing_logs_deinit(struct missing_logs *missing);
/* Records a checkpoint entry. A directory's high watermark is noted first, without an owner. Its recovery point adds
 * the owner, but sets `end` only if there was no high watermark, because a follower may have truncated uncommitted
 * records. Among several directories, the highest offset wins. */
void missing_logs_note(struct missing_logs *missing, struct string name, uint16_t directory, struct uuid owner,
                       int64_t end);
/* Returns the end offset that the missing log of topic `owner` had; 0 if none is missing. Removes the entry, because a
 * replica that is assigned to this node again later starts empty. */
int64_t missing_logs_take(struct missing_logs *missing, struct string name, struct uuid owner);
/* Iterates in no particular order; *at starts at 0. Returns NULL at the end. */
const struct missing_log *missing_logs_next(const struct missing_logs *missing, size_t *at);

#endif
