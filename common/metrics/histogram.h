/* How long things took, counted in buckets that grow with what they hold: four to each power of two of microseconds, so
 * a bucket's ends are at most a fourth apart. Counting is one increment; histograms of several loops are added up. */
#ifndef METRICS_HISTOGRAM_H
#define METRICS_HISTOGRAM_H

#include <stddef.h>
#include <stdint.h>

#define HISTOGRAM_OCTAVE 4 /* buckets to a power of two */
#define HISTOGRAM_BITS 27  /* the last bucket has all from 2^27 us, some two minutes */
#define HISTOGRAM_BUCKETS ((size_t)HISTOGRAM_OCTAVE * (HISTOGRAM_BITS - 1) + 1)

struct histogram {
    uint64_t counts[HISTOGRAM_BUCKETS];
    uint64_t sum_ns;
};

/* The bucket of `ns`: that which ends at E us has all up to and with E. */
static inline size_t histogram_bucket(uint64_t ns)
{
    const uint64_t us = ns > 0 ? (ns - 1) / 1000 : 0;
    size_t bits;

    if (us < HISTOGRAM_OCTAVE) {
        return (size_t)us;
    }
    bits = 63 - (size_t)__builtin_clzll(us);
    if (bits >= HISTOGRAM_BITS) {
        return HISTOGRAM_BUCKETS - 1;
    }
    return HISTOGRAM_OCTAVE * (bits - 1) + (size_t)(us >> (bits - 2) & (HISTOGRAM_OCTAVE - 1));
}

static inline void histogram_add(struct histogram *histogram, uint64_t ns)
{
    histogram->counts[histogram_bucket(ns)]++;
    histogram->sum_ns += ns;
}

void histogram_merge(struct histogram *into, const struct histogram *from);
uint64_t histogram_count(const struct histogram *histogram);
/* How many took at most 2^`bits` us; `bits` from 2 to HISTOGRAM_BITS. Exact. */
uint64_t histogram_count_to(const struct histogram *histogram, unsigned bits);
/* The end of a bucket in ns; of the last one UINT64_MAX. */
uint64_t histogram_end_ns(size_t bucket);

#endif
