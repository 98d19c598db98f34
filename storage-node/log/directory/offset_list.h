/* The offsets in the names of a directory's files. */
#ifndef LOG_OFFSET_LIST_H
#define LOG_OFFSET_LIST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Empty when zeroed. */
struct offset_list {
    int64_t *offsets;
    size_t count;
    size_t capacity;
};

void offset_list_add(struct offset_list *list, int64_t offset);
void offset_list_sort(struct offset_list *list);
bool offset_list_has(const struct offset_list *list, int64_t offset); /* of a sorted one */
void offset_list_free(struct offset_list *list);

#endif
