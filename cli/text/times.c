/* See times.h. */
#include "cli/text/times.h"

#include "common/base/duration.h"
#include "common/trace/utc.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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

static bool take(const char **at, char c)
{
    if (**at != c) {
        return false;
    }
    (*at)++;
    return true;
}

/* "HH:MM", then perhaps ":SS" and a fraction, of which milliseconds count. */
static bool take_clock(const char **at, int64_t *ms)
{
    int64_t minutes_ms;
    int64_t seconds_ms = 0;
    int64_t unit = 100;

    if (!utc_read(at, "%H:%M", &minutes_ms) || (take(at, ':') && !utc_read(at, "%S", &seconds_ms))) {
        return false;
    }
    *ms += minutes_ms + seconds_ms;
    if (take(at, '.') || take(at, ',')) {
        for (; **at >= '0' && **at <= '9'; (*at)++, unit /= 10) {
            *ms += (**at - '0') * unit;
        }
    }
    return true;
}

/* "Z", " UTC", "+HH:MM", "+HHMM", "+HH", or nothing. */
static bool take_zone(const char **at, int64_t *ms)
{
    const int64_t sign = **at == '-' ? -1 : 1;
    int64_t hours_ms;
    int64_t minutes_ms = 0;

    *at += strcmp(*at, " UTC") == 0 ? strlen(*at) : 0;
    *at += strspn(*at, " ") == 1 && ((*at)[1] == '+' || (*at)[1] == '-') ? 1 : 0; /* as date and git print it */
    if (**at == '\0' || take(at, 'Z')) {
        return true;
    }
    if ((!take(at, '+') && !take(at, '-')) || !utc_read(at, "%H", &hours_ms)) {
        return false;
    }
    (void)take(at, ':');
    if (**at != '\0' && !utc_read(at, "%M", &minutes_ms)) {
        return false;
    }
    *ms -= sign * (hours_ms + minutes_ms);
    return true;
}

bool time_parse(const char *text, int64_t *ms)
{
    if (!utc_read(&text, UTC_DATE, ms) || *ms < 0) {
        return false;
    }
    if ((take(&text, 'T') || take(&text, ' ')) && !take_clock(&text, ms)) {
        return false;
    }
    return take_zone(&text, ms) && *text == '\0' && *ms >= 0;
}
