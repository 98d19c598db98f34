/* Rows of readers. */
#include "controller/machine/observers.h"

#include "common/base/memory.h"

void observers_init(struct observers *observers)
{
    map_init(&observers->rows);
}

void observers_deinit(struct observers *observers)
{
    struct observer *row;
    size_t at = 0;

    while ((row = map_next(&observers->rows, &at)) != NULL) {
        memory_free(row);
    }
    map_deinit(&observers->rows);
}

static bool observer_is(const void *row, const void *id)
{
    return ((const struct observer *)row)->id == *(const int32_t *)id;
}

struct observer *observers_find(const struct observers *observers, int32_t id)
{
    return map_find(&observers->rows, hash_u64((uint32_t)id), observer_is, &id);
}

void observers_note(struct observers *observers, int32_t id, int64_t offset, int64_t end_offset, int64_t now_ms)
{
    struct observer *row = observers_find(observers, id);

    if (row == NULL) {
        if (observers->rows.count >= OBSERVERS_MAX) {
            return;
        }
        row = memory_alloc(sizeof(*row));
        *row = (struct observer){.id = id, .caught_up_ms = -1};
        map_insert(&observers->rows, hash_u64((uint32_t)id), row);
    }
    row->end_offset = offset;
    row->fetch_ms = now_ms;
    if (offset >= end_offset) {
        row->caught_up_ms = now_ms;
    }
}
