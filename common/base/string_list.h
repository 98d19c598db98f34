/* Lists that are separated by commas. They can hold numbers and the names of topics, but not those of groups, users or
 * clients, which may contain a comma. */
#ifndef BASE_STRING_LIST_H
#define BASE_STRING_LIST_H

#include "common/base/bytes.h"

static inline bool string_list_has(struct string list, struct string item)
{
    for (size_t begin = 0, end = 0; begin < list.size; begin = end + 1) {
        for (end = begin; end < list.size && list.data[end] != ',';) {
            end++;
        }
        if (string_equal((struct string){list.data + begin, end - begin}, item)) {
            return true;
        }
    }
    return false;
}

#endif
