/* The plan of an offset reset, which the command and the HTTP API share. A lag query (lag.h) gathers its inputs; for
 * RESET_TO_TIME it needs `by_time`. */
#ifndef KAFKA_RESET_H
#define KAFKA_RESET_H

#include "common/client/lag.h"

enum reset_kind {
    RESET_TO_EARLIEST,
    RESET_TO_LATEST,
    RESET_TO_OFFSET,
    RESET_TO_TIME,   /* the first record with a timestamp of at least `value` */
    RESET_BY_SHIFT,  /* `value` offsets after the group's next record; without a commit, after the log's start */
    RESET_BEFORE_END /* `value` offsets before the end */
};

struct reset_target {
    enum reset_kind kind;
    int64_t value;
};

enum reset_clamp {
    RESET_EXACT,
    RESET_BELOW_START,     /* the wanted offset is below the log's start, which is used instead */
    RESET_ABOVE_END,       /* it is above the end, which is used instead */
    RESET_AFTER_LAST_TIME, /* no record is as late as the time, so the end is used */
};

/* If the leader has not answered, all numbers are KAFKA_UNKNOWN and the reset must not be applied. */
struct reset_plan {
    int64_t offset;
    int64_t wanted; /* before clamping; may be negative */
    enum reset_clamp clamp;
    /* The offsets in the log that the group will never read, and those that it will read again. They are unknown
     * for a commit above the end, and for a share group, whose partition leader counts them
     * (storage-node/server/share/seek_preview.h). Without a commit, nothing is repeated, and what an offset after the
     * start skips is unknown: it depends on the consumers' auto.offset.reset. */
    int64_t skipped;
    int64_t repeated;
    int64_t new_lag;
};

/* Why no undo can bring back what a reset ends, as a sentence; NULL: one can. `mirrored`: a topic is a mirror. */
static inline const char *reset_finality_text(bool share, bool mirrored)
{
    if (mirrored) {
        return "The topic is a mirror. After this reset the offsets of the group are no longer mirrored from the "
               "source, and that cannot be undone.";
    }
    return share ? "This cannot be undone: the queue forgets which jobs are finished or scheduled. Finished jobs after "
                   "the new offset run again, and jobs before it never run."
                 : NULL;
}

struct reset_plan reset_plan_of(struct reset_target target, const struct lag_position *position);
/* The `former_offset` of a request that resets the position: its committed offset plus 1, or 0 if it has none. */
static inline int64_t reset_former_offset(const struct lag_position *position)
{
    const int64_t committed = position->facts.committed;

    return committed >= 0 && committed < INT64_MAX ? committed + 1 : 0;
}

/* Explains a clamp as a clause, such as "the offset is beyond the end of the log". NULL for RESET_EXACT. Static. */
const char *reset_clamp_text(enum reset_clamp clamp);

#endif
