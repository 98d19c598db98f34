/* Reading histograms: see histogram.h. */
#include "common/metrics/histogram.h"

void histogram_merge(struct histogram *into, const struct histogram *from)
{
    for (size_t i = 0; i < HISTOGRAM_BUCKETS; i++) {
        into->counts[i] += from->counts[i];
    }
    into->sum_ns += from->sum_ns;
}

static uint64_t histogram_count_below(const struct histogram *histogram, size_t end)
{
    uint64_t count = 0;

    for (size_t i = 0; i < end; i++) {
        count += histogram->counts[i];
    }
    return count;
}

uint64_t histogram_count(const struct histogram *histogram)
{
    return histogram_count_below(histogram, HISTOGRAM_BUCKETS);
}

uint64_t histogram_count_to(const struct histogram *histogram, unsigned bits)
{
    return histogram_count_below(histogram, HISTOGRAM_OCTAVE * ((size_t)bits - 1));
}

uint64_t histogram_end_ns(size_t bucket)
{
    const size_t octave = bucket / HISTOGRAM_OCTAVE;
    const uint64_t place = bucket % HISTOGRAM_OCTAVE + 1;

    if (bucket >= HISTOGRAM_BUCKETS - 1) {
        return UINT64_MAX;
    }
    return (octave == 0 ? place : (HISTOGRAM_OCTAVE + place) << (octave - 1)) * 1000;
}
