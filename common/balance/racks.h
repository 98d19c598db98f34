/* How the planner and the controller count racks. */
#ifndef BALANCE_RACKS_H
#define BALANCE_RACKS_H

#include "common/base/bytes.h"

/* The number of different racks among those of `count` nodes. A node whose rack is empty is a rack of its own. */
static inline int32_t racks_count(const struct string *racks, int32_t count)
{
    int32_t different = 0;

    for (int32_t i = 0; i < count; i++) {
        int32_t first = racks[i].size > 0 ? 0 : i;

        while (first < i && !string_equal(racks[first], racks[i])) {
            first++;
        }
        different += first == i ? 1 : 0;
    }
    return different;
}

#endif
