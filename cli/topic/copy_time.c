/* See copy_time.h. */
#include "cli/topic/copy_time.h"

#include "common/trace/utc.h"

#include <string.h>

#define YEAR_9999_MS INT64_C(253370764800000)

char *copy_time_format(int64_t ms, char text[TIME_TEXT_MAX])
{
    return utc_write(ms, "%Y-%m-%dT%H:%M:%S", text, TIME_TEXT_MAX);
}

const char *copy_time_format_until(int64_t ms, char text[TIME_TEXT_MAX])
{
    char *fraction = strrchr(copy_time_format(ms < YEAR_9999_MS ? ms : YEAR_9999_MS, text), '.');

    if (fraction != NULL) {
        memcpy(fraction, "Z", 2);
    }
    return text;
}
