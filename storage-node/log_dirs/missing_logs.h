/* Partitions that checkpoints of a log directory speak of although they do not lie there: somebody has deleted or moved
 * their directories, and what is opened in their place may have fewer records. */
#ifndef LOG_DIRS_MISSING_LOGS_H
#define LOG_DIRS_MISSING_LOGS_H

#include "common/base/bytes.h"
#include "common/base/map.h"
#include "common/base/uuid.h"

struct missing_log {
    char *name; /* TOPIC-N */
    struct uuid owner;  /* zero: no checkpoint says whose it was */
    int64_t end;        /* it had all below */
    uint16_t directory; /* whose checkpoints say so */
};

struct missing_logs {
    struct map logs; /* by name */
};

void missing_logs_init(struct missing_logs *missing);
void missing_logs_deinit(struct missing_logs *missing);
/* What was committed comes first, without an owner; what was kept adds one, and counts where nothing was committed: a
 * follower may have given up what it had beyond that. Of several directories the one that had most is right. */
void missing_logs_note(struct missing_logs *missing, struct string name, uint16_t directory, struct uuid owner,
                       int64_t end);
/* How far the log of this topic came; 0: nothing is missing. Told once, since whoever comes back later begins anew. */
int64_t missing_logs_take(struct missing_logs *missing, struct string name, struct uuid owner);
/* The next one, in no order; `at` is 0 in the beginning. NULL: there are no more. */
const struct missing_log *missing_logs_next(const struct missing_logs *missing, size_t *at);

#endif
