/* Helpers for short lists of ids: node ids, as in replica lists and ISRs, and the ids of a node's log directories. */
#ifndef BASE_IDS_H
#define BASE_IDS_H

#include "common/base/arena.h"
#include "common/base/uuid.h"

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
    int16_t remaining = 0;

    for (int16_t i = 0; i < count; i++) {
        if (ids[i] != id) {
            ids[remaining++] = ids[i];
        }
    }
    return remaining;
}

static inline bool ids_equal(const int32_t *a, int32_t a_count, const int32_t *b, int32_t b_count)
{
    return a_count == b_count && (a_count == 0 || memcmp(a, b, (size_t)a_count * sizeof(*a)) == 0);
}

/* A copy of the list in `arena`; not NULL even if the list is empty. */
static inline int32_t *ids_copy(struct arena *arena, const int32_t *ids, int32_t count)
{
    int32_t *copy = arena_need(arena, (size_t)count, sizeof(*copy));

    if (count > 0) {
        memcpy(copy, ids, (size_t)count * sizeof(*copy));
    }
    return copy;
}

static inline bool uuids_have(const struct uuid *ids, int32_t count, struct uuid id)
{
    for (int32_t i = 0; i < count; i++) {
        if (uuid_equal(ids[i], id)) {
            return true;
        }
    }
    return false;
}

#endif
