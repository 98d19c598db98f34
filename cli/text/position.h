/* Where to read from: in kcat's words (its -o), in Kafka's, as a time (times.h), or how long ago that was.
 *
 *     beginning, earliest   end, latest   123 (an offset)   -123 (that many before the end)
 *     1h (from an hour ago)   2026-12-24T18:30 (from this time)   s@1700000000000 (the same in ms)
 *     e@... (up to this time, in any of the three ways) */
#ifndef CLI_POSITION_H
#define CLI_POSITION_H

#include "common/base/attributes.h"
#include "common/base/status.h"

#include <stdbool.h>
#include <stdint.h>

enum position_kind {
    POSITION_BEGINNING,
    POSITION_END,
    POSITION_OFFSET, /* value: the offset */
    POSITION_TAIL,   /* value: how many before the end */
    POSITION_TIME,   /* value: ms since 1970 */
};

struct position {
    enum position_kind kind;
    int64_t value;
    bool stop; /* e@: where to stop, not where to start */
};

/* `now_ms`: wall clock, for durations. INVALID: not in this language. */
MUST_USE enum status position_parse(const char *text, int64_t now_ms, struct position *position);
/* A position that can only be a time: `now`, how long ago, a date, or milliseconds since 1970. False if it is none. */
MUST_USE bool moment_parse(const char *text, int64_t now_ms, int64_t *moment_ms);

/* Whether a time has ten digits, as `date +%s` prints them. The note's argument is the position's text. */
bool position_resembles_seconds(const struct position *position);
#define SECONDS_NOTE "warning: %s is a time in 1970; a number counts milliseconds, not seconds"

#endif
