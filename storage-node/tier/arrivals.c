/* See arrivals.h. */
#include "storage-node/tier/arrivals.h"

#include "common/base/assert.h"

#include <string.h>

/* Merges the run at `index` into the next. */
static void arrivals_merge(struct arrivals *arrivals, uint32_t index)
{
    struct arrival *runs = arrivals->runs;

    ASSERT(index + 1 < arrivals->count && runs[index].end < runs[index + 1].end);
    runs[index + 1].first_ns = runs[index].first_ns;
    arrivals->count--;
    memmove(&runs[index], &runs[index + 1], (arrivals->count - index) * sizeof(*runs));
}

void arrivals_note(struct arrivals *arrivals, int64_t end, uint64_t now_ns)
{
    struct arrival *runs = arrivals->runs;

    if (end <= (arrivals->count > 0 ? runs[arrivals->count - 1].end : 0)) {
        return;
    }
    if (arrivals->count == ARRIVALS_MAX) {
        uint32_t closest = 0;

        for (uint32_t i = 1; i + 1 < ARRIVALS_MAX; i++) {
            if (runs[i + 1].last_ns - runs[i].first_ns < runs[closest + 1].last_ns - runs[closest].first_ns) {
                closest = i;
            }
        }
        arrivals_merge(arrivals, closest);
    }
    runs[arrivals->count++] = (struct arrival){.end = end, .first_ns = now_ns, .last_ns = now_ns};
}

uint64_t arrivals_age_ns(const struct arrivals *arrivals, int64_t offset, uint64_t now_ns)
{
    for (uint32_t i = 0; i < arrivals->count; i++) {
        if (offset < arrivals->runs[i].end) {
            return now_ns - arrivals->runs[i].first_ns;
        }
    }
    return 0;
}

int64_t arrivals_aged_end(struct arrivals *arrivals, int64_t bound, uint64_t age_ns, uint64_t now_ns)
{
    const struct arrival *runs = arrivals->runs;
    int64_t end = 0;

    while (arrivals->count > 1 && runs[1].end <= bound && now_ns - runs[1].last_ns >= age_ns) {
        arrivals_merge(arrivals, 0);
    }
    for (uint32_t i = 0; i < arrivals->count && now_ns - runs[i].last_ns >= age_ns; i++) {
        end = runs[i].end;
    }
    return end < bound ? end : bound;
}
