/* Reads and writes UTC dates and times of day, such as those of log lines, with the C library's calendar. */
#ifndef TRACE_UTC_H
#define TRACE_UTC_H

#include "common/base/attributes.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The format of an ISO 8601 date. */
#define UTC_DATE "%04Y-%m-%d"

/* Reads a time in the numeric strptime `format` at *at, and advances *at past it. *ms becomes the milliseconds since
 * 1970, which is also the date if the format has none. Returns false and changes nothing if the text differs from the
 * format, a field lacks its leading zeros, or there is no such day or time. */
MUST_USE bool utc_read(const char **at, const char *format, int64_t *ms);
/* Writes the time in the strftime `format`, followed by its milliseconds as in ".250Z". Writes "-" if `ms` is no time,
 * or the text does not fit. Returns `text`. */
char *utc_write(int64_t ms, const char *format, char *text, size_t size);

#endif
