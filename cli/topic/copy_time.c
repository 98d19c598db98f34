/* See copy_time.h. */
#include "cli/topic/copy_time.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#define YEAR_9999_MS INT64_C(253370764800000)

char *copy_time_format(int64_t ms, char text[TIME_TEXT_MAX])
{
    const time_t seconds = (time_t)(ms / 1000);
    struct tm utc;
    const size_t size =
        ms >= 0 && gmtime_r(&seconds, &utc) != NULL ? strftime(text, TIME_TEXT_MAX, "%Y-%m-%dT%H:%M:%S", &utc) : 0;

    if (size > 0) {
        (void)snprintf(text + size, TIME_TEXT_MAX - size, ".%03dZ", (int)(ms % 1000));
    } else {
        (void)snprintf(text, TIME_TEXT_MAX, "-");
    }
    return text;
}

const char *copy_time_format_until(int64_t ms, char text[TIME_TEXT_MAX])
{
    char *fraction = strrchr(copy_time_format(ms < YEAR_9999_MS ? ms : YEAR_9999_MS, text), '.');

    if (fraction != NULL) {
        memcpy(fraction, "Z", 2);
    }
    return text;
}
