/* See utc.h. */
#include "common/trace/utc.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

bool utc_read(const char **at, const char *format, int64_t *ms)
{
    struct tm fields = {.tm_year = 70, .tm_mday = 1};
    const char *end = strptime(*at, format, &fields);
    char printed[64];

    /* strptime also accepts blanks and fields of one digit, so the text must equal what strftime prints. */
    if (end == NULL || strftime(printed, sizeof(printed), format, &fields) != (size_t)(end - *at) ||
        memcmp(printed, *at, (size_t)(end - *at)) != 0 || fields.tm_sec > 60) {
        return false;
    }
    /* timegm turns 30 February into a day of March. The seconds are added afterwards, because a leap second would
     * change the day too. */
    const int day = fields.tm_mday;
    const int seconds = fields.tm_sec;

    fields.tm_sec = 0;
    const int64_t minute = timegm(&fields);

    if (fields.tm_mday != day) {
        return false;
    }
    *ms = (minute + seconds) * 1000;
    *at = end;
    return true;
}

char *utc_write(int64_t ms, const char *format, char *text, size_t size)
{
    const time_t seconds = (time_t)(ms / 1000);
    struct tm utc;
    const size_t length = ms >= 0 && gmtime_r(&seconds, &utc) != NULL ? strftime(text, size, format, &utc) : 0;

    (void)(length > 0 ? snprintf(text + length, size - length, ".%03dZ", (int)(ms % 1000)) : snprintf(text, size, "-"));
    return text;
}
