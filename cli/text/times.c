/* See times.h. */
#include "cli/text/times.h"

#include "common/base/duration.h"
#include "common/json/json_text.h"

#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>

#define MINUTE_MS 60000
#define HOUR_MS 3600000
#define DAY_MS 86400000

static const struct {
    const char *unit;
    int64_t ms;
} units[] = {{"ms", 1}, {"s", 1000}, {"m", MINUTE_MS}, {"h", HOUR_MS}, {"d", DAY_MS}};

char *duration_format(int64_t ms, char text[DURATION_TEXT_MAX])
{
    size_t unit = ARRAY_COUNT(units) - 1;

    while (unit > 0 && (ms == 0 || ms % units[unit].ms != 0)) {
        unit--;
    }
    snprintf(text, DURATION_TEXT_MAX, "%" PRId64 "%s", ms / units[unit].ms, units[unit].unit);
    return text;
}

char *duration_round_seconds(int64_t seconds, char text[DURATION_TEXT_MAX])
{
    if (seconds < 0) {
        (void)snprintf(text, DURATION_TEXT_MAX, "-");
    } else if (seconds < 120) {
        (void)snprintf(text, DURATION_TEXT_MAX, "%" PRId64 " s", seconds);
    } else if (seconds < 7200) {
        (void)snprintf(text, DURATION_TEXT_MAX, "%" PRId64 " min", seconds / 60);
    } else {
        (void)snprintf(text, DURATION_TEXT_MAX, "%.1f h", (double)seconds / 3600);
    }
    return text;
}

char *duration_round(int64_t ms, char text[DURATION_TEXT_MAX])
{
    if (ms < 0 || ms >= 10000) {
        return duration_round_seconds(ms < 0 ? ms : ms / 1000, text);
    }
    (void)snprintf(text, DURATION_TEXT_MAX, "%.1f s", (double)ms / 1000);
    return text;
}

bool duration_parse(const char *text, int64_t *ms)
{
    return text[0] >= '0' && text[0] <= '9' && duration_read(string_of(text), 1000, ms);
}

bool time_parse(const char *text, int64_t *ms)
{
    enum json_time_form form;
    struct json_time time;

    return json_time_detect(string_of(text), &form, &time) && form != JSON_TIME_OF_DAY && time.seconds >= 0 &&
           !ckd_mul(ms, time.seconds, 1000) && !ckd_add(ms, *ms, time.nanos / 1000000);
}
