/* Formats a message into a fixed buffer without hiding that it was too long. */
#ifndef BASE_FORMAT_H
#define BASE_FORMAT_H

#include "common/base/attributes.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* Ends a full buffer with "..." and a null byte, after a whole UTF-8 character. Returns the length of the result.
 * `size` is at least 4. */
static inline size_t format_mark_truncated(char *text, size_t size)
{
    size_t end = size - sizeof("...");

    while (end > 0 && ((unsigned char)text[end] & 0xc0U) == 0x80) {
        end--;
    }
    memcpy(text + end, "...", sizeof("..."));
    return end + strlen("...");
}

/* Like vsnprintf, but a text that does not fit is marked in that way. */
PRINTF_LIKE(3, 0) static inline void format_message(char *text, size_t size, const char *format, va_list arguments)
{
    if (vsnprintf(text, size, format, arguments) >= (int)size) {
        (void)format_mark_truncated(text, size);
    }
}

/* The same for snprintf. */
PRINTF_LIKE(3, 4) static inline void format_marked(char *text, size_t size, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    format_message(text, size, format, arguments);
    va_end(arguments);
}

#endif
