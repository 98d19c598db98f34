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
    bool committed;     /* a high watermark says so, and not only a recovery point */
    uint16_t directory; /* the log directory whose checkpoints list it */
};

/* `missing` is a map of struct missing_log, by name. This frees the map and its entries. */
void missing_logs_deinit(struct map *missing);
/* Records a checkpoint entry. A directory's high watermark is noted first, without an owner. Its recovery point adds
 * the owner, but sets `end` only if there was no high watermark, because a follower may have truncated uncommitted
 * records. Among several directories, the highest offset wins. */
void missing_logs_note(struct map *missing, struct string name, uint16_t directory, struct uuid owner, int64_t end);
/* Returns the end offset that the missing log of topic `owner` had; 0 if none is missing. Removes the entry, because a
 * replica that is assigned to this node again later starts empty. Sets `*committed` as in struct missing_log. */
int64_t missing_logs_take(struct map *missing, struct string name, struct uuid owner, bool *committed);

#endif
