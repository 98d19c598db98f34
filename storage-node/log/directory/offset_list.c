/* See offset_list.h. */
#include "storage-node/log/directory/offset_list.h"

#include "common/base/memory.h"

#include <stdlib.h>

void offset_list_add(struct offset_list *list, int64_t offset)
{
    MEMORY_GROW(list->offsets, list->capacity, list->count + 1);
    list->offsets[list->count++] = offset;
}

static int offset_compare(const void *a, const void *b)
{
    const int64_t left = *(const int64_t *)a;
    const int64_t right = *(const int64_t *)b;

    return (left > right) - (left < right);
}

void offset_list_sort(struct offset_list *list)
{
    if (list->count > 1) {
        qsort(list->offsets, list->count, sizeof(*list->offsets), offset_compare);
    }
}

bool offset_list_has(const struct offset_list *list, int64_t offset)
{
    return list->count > 0 &&
           bsearch(&offset, list->offsets, list->count, sizeof(*list->offsets), offset_compare) != NULL;
}

void offset_list_free(struct offset_list *list)
{
    memory_free(list->offsets);
}
