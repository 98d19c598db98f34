/* The line and the column of a place in a JSON text, for error messages. */
#ifndef JSON_PLACE_H
#define JSON_PLACE_H

#include "common/base/bytes.h"

struct json_place {
    char text[64];
};

/* "line 3, column 14" for the byte at `offset`, which may be the text's size. Both count from 1, and a column counts
 * characters of UTF-8, as editors do. */
struct json_place json_place_of(struct string text, size_t offset);

#endif
