/* Exponential back-off. */
#ifndef BASE_BACKOFF_H
#define BASE_BACKOFF_H

#include <stdint.h>

/* The delay that follows `previous`: twice as long, or `min` if `previous` is 0, and never more than `max`. All are in
 * the same unit, which the caller chooses. */
static inline uint64_t backoff_next(uint64_t previous, uint64_t min, uint64_t max)
{
    const uint64_t next = previous > 0 ? previous * 2 : min;

    return next < max ? next : max;
}

#endif
