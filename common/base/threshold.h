/* Internal thresholds: sizes and counts at which code takes another path (a flush, a second turn, a worker), and that
 * are no setting because no promise depends on their value.
 *
 *     #define FLUSH_BYTES THRESHOLD("log.flush_bytes", 1024 * 1024, 100, 4000)
 *
 * In the programs this is the usual value, at the cost of one load and a predicted branch. The simulator makes it a
 * value in [least, most] in some runs, so that the code for large input runs in small worlds. The value is the same for
 * one name throughout a run, in all processes and threads, so logic that is free of I/O may use it, too.
 *
 * Like the current trace, the source is a global that is set before the first loop starts and after the last one ended.
 * A threshold is no constant expression: an array keeps its size, and the threshold limits how much of it is used. */
#ifndef BASE_THRESHOLD_H
#define BASE_THRESHOLD_H

#include "common/base/attributes.h"

#include <stddef.h>
#include <stdint.h>

/* `name` is a string literal, "area.what". The result has the type of `usual`; no argument is negative. */
#define THRESHOLD(name, usual, least, most) THRESHOLD_AS(usual, threshold_value("" name, (int64_t)(usual), least, most))
/* The mask tells the compiler that an int is not negative, so that it compares with sizes as a constant does. */
#define THRESHOLD_AS(usual, value) \
    _Generic((usual), int: (int)(value) & INT32_MAX, default: (__typeof__(usual))(value))

/* NULL in the programs. */
extern int64_t (*threshold_source)(const char *name, int64_t usual, int64_t least, int64_t most);

static inline int64_t threshold_value(const char *name, int64_t usual, int64_t least, int64_t most)
{
    return UNLIKELY(threshold_source != NULL) ? threshold_source(name, usual, least, most) : usual;
}

#endif
