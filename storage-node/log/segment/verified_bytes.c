/* See verified_bytes.h. */
#include "storage-node/log/segment/verified_bytes.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"

#include <string.h>

#define VERIFIED_RANGES_MAX THRESHOLD("log.verified_ranges", 1024U, 1, 3)

struct verified_ranges *verified_ranges_ref(struct verified_bytes *bytes)
{
    if (bytes->ranges == NULL) {
        bytes->ranges = memory_alloc(sizeof(*bytes->ranges));
        *bytes->ranges = (struct verified_ranges){.references = 1};
    }
    __atomic_add_fetch(&bytes->ranges->references, 1, __ATOMIC_RELAXED);
    return bytes->ranges;
}

void verified_ranges_unref(struct verified_ranges *ranges)
{
    if (ranges != NULL && __atomic_sub_fetch(&ranges->references, 1, __ATOMIC_ACQ_REL) == 0) {
        memory_free(ranges->items);
        memory_free(ranges);
    }
}

void verified_ranges_add(struct verified_ranges *ranges, struct verified_range range)
{
    uint32_t first = 0;

    ASSERT(range.start <= range.end);
    if (range.start == range.end) {
        return;
    }
    if (ranges->count > VERIFIED_RANGES_MAX) {
        ranges->count = 0;
    }
    ranges->items = memory_resize(ranges->items, ranges->count + 1, sizeof(range));
    while (first < ranges->count && ranges->items[first].end < range.start) {
        first++;
    }
    uint32_t after = first;

    for (; after < ranges->count && ranges->items[after].start <= range.end; after++) {
        const struct verified_range other = ranges->items[after];
        const uint32_t start = other.start < range.start ? other.start : range.start;

        range = other.end > range.end ? other : range;
        range.start = start;
    }
    memmove(ranges->items + first + 1, ranges->items + after, (ranges->count - after) * sizeof(range));
    ranges->items[first] = range;
    ranges->count = first + 1 + (ranges->count - after);
}

const struct verified_range *verified_ranges_from(const struct verified_ranges *ranges, uint32_t position)
{
    const uint32_t count = ranges != NULL ? ranges->count : 0;
    uint32_t low = 0;

    for (uint32_t high = count; low < high;) {
        const uint32_t middle = low + ((high - low) / 2);

        if (ranges->items[middle].end <= position) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < count ? &ranges->items[low] : NULL;
}

void verified_bytes_reset(struct verified_bytes *bytes)
{
    verified_ranges_unref(bytes->ranges);
    *bytes = (struct verified_bytes){0};
}
