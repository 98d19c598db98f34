/* Reads UTC dates and times of day, such as those of log lines, with the C library's calendar. */
#ifndef TRACE_UTC_H
#define TRACE_UTC_H

#include "common/base/attributes.h"

#include <stdbool.h>
#include <stdint.h>

/* The format of an ISO 8601 date. */
#define UTC_DATE "%04Y-%m-%d"

/* Reads a time in the numeric strptime `format` at *at, and advances *at past it. *ms becomes the milliseconds since
 * 1970, which is also the date if the format has none. Returns false and changes nothing if the text differs from the
 * format, a field lacks its leading zeros, or there is no such day or time. */
MUST_USE bool utc_read(const char **at, const char *format, int64_t *ms);

#endif
