/* Formats a message into a fixed buffer without hiding that it was too long. */
#ifndef BASE_FORMAT_H
#define BASE_FORMAT_H

#include "common/base/attributes.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* Like vsnprintf, but a text that does not fit ends in "...", after a whole UTF-8 character. `size` is at least 4. */
PRINTF_LIKE(3, 0) static inline void format_message(char *text, size_t size, const char *format, va_list arguments)
{
    if (vsnprintf(text, size, format, arguments) >= (int)size) {
        size_t end = size - sizeof("...");

        while (end > 0 && ((unsigned char)text[end] & 0xc0U) == 0x80) {
            end--;
        }
        memcpy(text + end, "...", sizeof("..."));
    }
}

#endif
