/* See copy_time.h. */
#include "cli/topic/copy_time.h"

#include <stdio.h>
#include <time.h>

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
