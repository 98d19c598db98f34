/* The times of whole copies, as `topic restore --before` takes them. */
#ifndef CLI_COPY_TIME_H
#define CLI_COPY_TIME_H

#include <stdint.h>

#define TIME_TEXT_MAX 64

/* "2026-12-24T18:30:05.250Z", or "-" if `ms` is no time. Returns `text`. */
char *copy_time_format(int64_t ms, char text[TIME_TEXT_MAX]);

#endif
