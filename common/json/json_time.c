/* Dates and times as JSON text. The C library's calendar takes a lock, and its years end at 2^31. */
#include "common/json/json_text.h"

#define DAY_SECONDS 86400
#define SECOND_NANOS 1000000000
/* The calendar repeats every era of 400 years. Years are counted from March, so that a leap day is the last day. */
#define ERA_DAYS 146097
#define DAYS_FROM_ERA_0_TO_1970 719468

struct calendar_date {
    int64_t year;
    int64_t month; /* from 1 */
    int64_t day;   /* from 1 */
};

static int64_t floor_divide(int64_t number, int64_t divisor)
{
    return number / divisor - (number % divisor < 0 ? 1 : 0);
}

/* This function and the next follow Howard Hinnant's civil_from_days and days_from_civil (public domain). */
static struct calendar_date date_of_days(int64_t days)
{
    const int64_t era = floor_divide(days + DAYS_FROM_ERA_0_TO_1970, ERA_DAYS);
    const uint32_t of_era = (uint32_t)(days + DAYS_FROM_ERA_0_TO_1970 - era * ERA_DAYS);
    const uint32_t year = (of_era - of_era / 1460 + of_era / 36524 - of_era / 146096) / 365;
    const uint32_t of_year = of_era - (365 * year + year / 4 - year / 100);
    const uint32_t month = (5 * of_year + 2) / 153;

    return (struct calendar_date){.year = era * 400 + year + (month >= 10 ? 1 : 0),
                                  .month = (month + 2) % 12 + 1,
                                  .day = of_year - (153 * month + 2) / 5 + 1};
}

static int64_t days_of_date(struct calendar_date date)
{
    const int64_t years = date.year - (date.month <= 2 ? 1 : 0);
    const int64_t era = floor_divide(years, 400);
    const int64_t year = years - era * 400;
    const int64_t of_year = (153 * ((date.month + 9) % 12) + 2) / 5 + date.day - 1;

    return era * ERA_DAYS + 365 * year + year / 4 - year / 100 + of_year - DAYS_FROM_ERA_0_TO_1970;
}

static struct json_time negative_time(struct json_time time)
{
    return (struct json_time){.seconds = -time.seconds - (time.nanos > 0 ? 1 : 0),
                              .nanos = time.nanos > 0 ? SECOND_NANOS - time.nanos : 0};
}

/* Writes `prefix` and the `width` last digits of `number`. Returns the end. */
static inline uint8_t *put_part(uint8_t *at, char prefix, uint32_t number, int width)
{
    *at++ = (uint8_t)prefix;
    for (int i = width; i-- > 0; number /= 10) {
        at[i] = (uint8_t)('0' + number % 10);
    }
    return at + width;
}

/* Appends `prefix` unless it is 0, and then a number of at least `width` digits. */
static void append_padded(struct buffer *out, char prefix, uint64_t number, int width)
{
    if (prefix != 0) {
        json_append_char(out, prefix);
    }
    for (uint64_t power = 10; --width > 0; power *= 10) {
        if (number < power) {
            json_append_char(out, '0');
        }
    }
    json_append_uint64(out, number);
}

static void append_date(struct buffer *out, int64_t days)
{
    const struct calendar_date date = date_of_days(days);

    if (date.year < 0) {
        append_padded(out, '-', (uint64_t)-date.year, 4);
    } else {
        append_padded(out, date.year > 9999 ? '+' : 0, (uint64_t)date.year, 4);
    }
    put_part(put_part(buffer_reserve(out, 6), '-', (uint32_t)date.month, 2), '-', (uint32_t)date.day, 2);
    out->size += 6;
}

/* `time` is not negative. */
static void append_clock(struct buffer *out, char prefix, struct json_time time, int digits)
{
    const uint32_t of_hour = (uint32_t)((uint64_t)time.seconds % 3600);
    const uint32_t nanos = (uint32_t)time.nanos;

    append_padded(out, prefix, (uint64_t)time.seconds / 3600, 2);
    uint8_t *at = put_part(put_part(buffer_reserve(out, 16), ':', of_hour / 60, 2), ':', of_hour % 60, 2);

    if (digits > 3) {
        put_part(at, '.', nanos, 9);
    } else {
        put_part(at, '.', nanos / 1000000, 3);
    }
    out->size += digits > 0 ? 7 + (size_t)digits : 6;
}

void json_append_time(struct buffer *out, enum json_time_form form, struct json_time time, int digits)
{
    json_append_char(out, '"');
    if (form == JSON_TIME_OF_DAY) {
        append_clock(out, time.seconds < 0 ? '-' : 0, time.seconds < 0 ? negative_time(time) : time, digits);
    } else {
        const int64_t days = floor_divide(time.seconds, DAY_SECONDS);

        append_date(out, days);
        time.seconds -= days * DAY_SECONDS;
        if (form != JSON_TIME_DATE) {
            append_clock(out, 'T', time, digits);
        }
    }
    if (form == JSON_TIME_INSTANT) {
        json_append_char(out, 'Z');
    }
    json_append_char(out, '"');
}

/* Takes the next character if it is `c`. */
static bool take_character(struct string *text, char c)
{
    const bool found = text->size > 0 && text->data[0] == c;

    if (found) {
        *text = (struct string){text->data + 1, text->size - 1};
    }
    return found;
}

/* Takes up to `most` digits. False if there are fewer than `least`. */
static bool take_digits(struct string *text, size_t least, size_t most, int64_t *number)
{
    size_t count = 0;

    for (*number = 0; count < most && text->size > 0 && text->data[0] >= '0' && text->data[0] <= '9'; count++) {
        *number = *number * 10 + (text->data[0] - '0');
        *text = (struct string){text->data + 1, text->size - 1};
    }
    return count >= least;
}

/* Takes a colon and a number of minutes or seconds. */
static bool take_sixtieths(struct string *text, int64_t *number)
{
    return take_character(text, ':') && take_digits(text, 2, 2, number) && *number < 60;
}

static bool take_date(struct string *text, struct json_time *time)
{
    const bool negative = take_character(text, '-');
    const bool has_sign = negative || take_character(text, '+');
    struct calendar_date date;

    if (!take_digits(text, 4, has_sign ? 11 : 4, &date.year) || !take_character(text, '-') ||
        !take_digits(text, 2, 2, &date.month) || !take_character(text, '-') || !take_digits(text, 2, 2, &date.day)) {
        return false;
    }
    date.year = negative ? -date.year : date.year;
    const int64_t days = days_of_date(date);

    time->seconds += days * DAY_SECONDS;
    /* A day that the month lacks falls into another month. */
    return (date.month >= 1 && date.month <= 12 && date.day >= 1 && date.day <= 28) ||
           date_of_days(days).month == date.month;
}

static bool take_clock(struct string *text, bool within_day, struct json_time *time)
{
    int64_t hours;
    int64_t minutes;
    int64_t seconds = 0;
    int64_t nanos = 0;

    if (!take_digits(text, 2, 13, &hours) || (within_day && hours > 23) || !take_sixtieths(text, &minutes)) {
        return false;
    }
    const bool has_seconds = text->size > 0 && text->data[0] == ':';

    if (has_seconds && !take_sixtieths(text, &seconds)) {
        return false;
    }
    if (has_seconds && (take_character(text, '.') || take_character(text, ','))) {
        const size_t before = text->size;

        if (!take_digits(text, 1, 9, &nanos)) {
            return false;
        }
        for (size_t digits = before - text->size; digits < 9; digits++) {
            nanos *= 10;
        }
    }
    time->seconds += hours * 3600 + minutes * 60 + seconds;
    time->nanos = (int32_t)nanos;
    return true;
}

static bool take_offset(struct string *text, bool colon_optional, struct json_time *time)
{
    int64_t hours;
    int64_t minutes = 0;

    if (take_character(text, 'Z') || take_character(text, 'z')) {
        return true;
    }
    const bool west = take_character(text, '-');

    if (!(west || take_character(text, '+')) || !take_digits(text, 2, 2, &hours) || hours > 23) {
        return false;
    }
    const bool colon = take_character(text, ':');

    if (!(colon || colon_optional) ||
        ((colon || text->size > 0) && (!take_digits(text, 2, 2, &minutes) || minutes > 59))) {
        return false;
    }
    time->seconds += (hours * 3600 + minutes * 60) * (west ? 1 : -1);
    return true;
}

bool json_time_detect(struct string text, enum json_time_form *form, struct json_time *time)
{
    *time = (struct json_time){.seconds = 0, .nanos = 0};
    if (text.size > 2 && text.data[2] == ':') {
        *form = JSON_TIME_OF_DAY;
        return take_clock(&text, false, time) && text.size == 0;
    }
    if (!take_date(&text, time)) {
        return false;
    }
    const bool has_clock = take_character(&text, 'T') || take_character(&text, 't') || take_character(&text, ' ');

    *form = has_clock ? JSON_TIME_LOCAL : JSON_TIME_DATE;
    if (has_clock && !take_clock(&text, true, time)) {
        return false;
    }
    if (text.size == 0) {
        return true;
    }
    *form = JSON_TIME_INSTANT;
    (void)take_character(&text, ' ');
    /* Java's ZonedDateTime appends the zone's name in brackets. An id such as 2026-12-24-01 is no date with a zone. */
    return string_equal(text, STRING("UTC")) ||
           (take_offset(&text, has_clock, time) &&
            (text.size == 0 || (text.data[0] == '[' && text.data[text.size - 1] == ']')));
}

bool json_time(struct string text, enum json_time_form form, struct json_time *time)
{
    enum json_time_form found;

    if (form != JSON_TIME_OF_DAY) {
        return json_time_detect(text, &found, time) && found == form;
    }
    /* A time of day may also be a duration, with a sign and any number of hours. */
    const bool negative = take_character(&text, '-');

    *time = (struct json_time){.seconds = 0, .nanos = 0};
    const bool valid = take_clock(&text, false, time) && text.size == 0;

    *time = negative ? negative_time(*time) : *time;
    return valid;
}
