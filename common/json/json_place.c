/* See json_place.h. */
#include "common/json/json_place.h"

#include <stdio.h>

struct json_place json_place_of(struct string text, size_t offset)
{
    struct json_place place;
    size_t line = 1;
    size_t column = 1;

    for (size_t i = 0; i < offset && i < text.size; i++) {
        line += text.data[i] == '\n';
        column = text.data[i] == '\n' ? 1 : column + (((uint8_t)text.data[i] & 0xc0) != 0x80);
    }
    (void)snprintf(place.text, sizeof(place.text), "line %zu, column %zu", line, column);
    return place;
}
