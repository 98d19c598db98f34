/* Helpers for short lists of node ids, such as replica lists and ISRs, with at most METADATA_REPLICAS_MAX entries. */
#ifndef STATE_IDS_H
#define STATE_IDS_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

static inline bool ids_have(const int32_t *ids, int32_t count, int32_t id)
{
    for (int32_t i = 0; i < count; i++) {
        if (ids[i] == id) {
            return true;
        }
    }
    return false;
}

/* Removes `id` from the list and returns the new count. */
static inline int16_t ids_without(int32_t *ids, int16_t count, int32_t id)
{
    int16_t kept = 0;

    for (int16_t i = 0; i < count; i++) {
        if (ids[i] != id) {
            ids[kept++] = ids[i];
        }
    }
    return kept;
}

static inline bool ids_equal(const int32_t *a, int32_t a_count, const int32_t *b, int32_t b_count)
{
    return a_count == b_count && (a_count == 0 || memcmp(a, b, (size_t)a_count * sizeof(*a)) == 0);
}

#endif
