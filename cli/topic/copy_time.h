/* The times of whole copies, as `topic restore --before` takes them. */
#ifndef CLI_COPY_TIME_H
#define CLI_COPY_TIME_H

#include <stdint.h>

#define TIME_TEXT_MAX 64

/* "2026-12-24T18:30:05.250Z", or "-" if `ms` is no time. Returns `text`. */
char *copy_time_format(int64_t ms, char text[TIME_TEXT_MAX]);
/* The end of a backup's retention: "2026-12-24T18:30:05Z", but no later than the year 9999. Returns `text`. */
const char *copy_time_format_until(int64_t ms, char text[TIME_TEXT_MAX]);

#endif
