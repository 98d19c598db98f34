/* Compares one value with a filter's literal. JSON has no types for times and durations, so a string's form tells. */
#include "common/schema/codec/filter_private.h"

/* March 1973. From there to the year 5138, a number's magnitude tells its unit. */
#define EPOCH_SECONDS_MIN INT64_C(100000000)
#define EPOCH_NANOS 1000000000
#define UTC_MINUTE_SIZE (sizeof("2026-03-01T08:00") - 1)

/* Whole seconds, milliseconds, microseconds or nanoseconds since 1970. */
static bool read_epoch(struct string text, struct json_time *time)
{
    int64_t per_second = 1;
    int64_t number = 0;

    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9' || number >= INT64_MAX / 10) {
            return false;
        }
        number = number * 10 + (text.data[i] - '0');
    }
    if (number < EPOCH_SECONDS_MIN) {
        return false;
    }
    while (per_second < EPOCH_NANOS && number / per_second >= 1000 * EPOCH_SECONDS_MIN) {
        per_second *= 1000;
    }
    *time = (struct json_time){number / per_second, (int32_t)(number % per_second * (EPOCH_NANOS / per_second))};
    return true;
}

/* Protobuf's form: 1.500s. */
static bool read_seconds(struct string text, struct exact_number *seconds)
{
    return text.size > 1 && text.data[text.size - 1] == 's' &&
           exact_number_read((struct string){text.data, text.size - 1}, seconds);
}

/* Null unless one kind of separator divides what precedes the point into groups of three. */
static struct string remove_separators(struct string text, struct arena *arena)
{
    const char *point = memchr(text.data, '.', text.size);
    const size_t whole = point != NULL ? (size_t)(point - text.data) : text.size;
    const size_t first = text.size > 0 && text.data[0] == '-' ? 1 : 0;
    size_t size = 0;

    if (whole < first + 5 || text.data[whole - 4] == '\0' || strchr(",_' ", text.data[whole - 4]) == NULL) {
        return STRING_NULL;
    }
    char *digits = arena_need(arena, text.size, 1);

    for (size_t i = 0; i < text.size; i++) {
        if (i < first || i >= whole || (whole - i) % 4 != 0) {
            digits[size++] = text.data[i];
        } else if (i == first || text.data[i] != text.data[whole - 4]) {
            return STRING_NULL;
        }
    }
    return (struct string){digits, size};
}

static bool is_boolean_word(struct string word)
{
    return string_is(word, "true") || string_is(word, "false");
}

static bool looks_like_utc(struct string text)
{
    return text.size > UTC_MINUTE_SIZE && text.data[text.size - 1] == 'Z' && text.data[4] == '-' &&
           text.data[10] == 'T' && text.data[13] == ':';
}

static struct string print_utc_minute(struct json_time time, struct arena *arena)
{
    struct buffer json = {0};

    json_append_time(&json, JSON_TIME_INSTANT, time, 0);
    const struct string text = arena_copy_string(arena, (struct string){(const char *)json.data + 1, json.size - 2});

    buffer_deinit(&json);
    return looks_like_utc(text) ? (struct string){text.data, UTC_MINUTE_SIZE} : STRING_NULL;
}

void filter_literal_read(struct filter_literal *literal, struct arena *arena)
{
    literal->ungrouped = remove_separators(literal->text, arena);
    const struct string digits = literal->ungrouped.data != NULL ? literal->ungrouped : literal->text;

    literal->is_number = exact_number_read(digits, &literal->number);
    literal->is_duration = !literal->is_number && read_seconds(literal->text, &literal->number);
    literal->is_epoch = literal->is_number && read_epoch(digits, &literal->time);
    literal->is_time = !literal->is_number && json_time_detect(literal->text, &literal->form, &literal->time);
    if (literal->is_epoch || (literal->is_time && literal->form != JSON_TIME_OF_DAY)) {
        literal->utc_minute = print_utc_minute(literal->time, arena);
    }
    literal->kind = JSON_STRING;
    if (literal->quoted || literal->ungrouped.data != NULL) {
        return;
    }
    if (literal->is_number) {
        literal->kind = JSON_NUMBER;
    } else if (is_boolean_word(literal->text)) {
        literal->kind = JSON_BOOL;
    } else if (string_is(literal->text, "null")) {
        literal->kind = JSON_NULL;
    }
}

static bool satisfies(const struct comparison *comparison, int order)
{
    if (order == 0) {
        return (comparison->outcomes & IF_EQUAL) != 0;
    }
    return (comparison->outcomes & (order < 0 ? IF_LESS : IF_GREATER)) != 0;
}

static bool time_satisfies(const struct comparison *comparison, struct json_time time)
{
    const struct json_time other = comparison->literal.time;

    if (time.seconds != other.seconds) {
        return satisfies(comparison, time.seconds < other.seconds ? -1 : 1);
    }
    return satisfies(comparison, time.nanos - other.nanos);
}

static bool compare_time(const struct comparison *comparison, struct json_time time, enum json_time_form form,
                         uint32_t *findings)
{
    const struct filter_literal *literal = &comparison->literal;
    const enum json_time_form other = literal->is_time ? literal->form : JSON_TIME_INSTANT;

    if (!(literal->is_time || literal->is_epoch) || (form == JSON_TIME_OF_DAY) != (other == JSON_TIME_OF_DAY)) {
        *findings |= MET_TIME;
        return false;
    }
    if (literal->is_epoch || (form != other && (form == JSON_TIME_INSTANT || other == JSON_TIME_DATE))) {
        *findings |= MET_UTC_LITERAL;
    }
    if (form != other && other == JSON_TIME_INSTANT) {
        *findings |= MET_UTC_FIELD;
    }
    return time_satisfies(comparison, time);
}

static bool number_satisfies(const struct comparison *comparison, const struct exact_number *number, uint32_t *findings)
{
    *findings |= comparison->literal.ungrouped.data != NULL ? MET_GROUPED_LITERAL : 0;
    return satisfies(comparison, exact_number_compare(number, &comparison->literal.number));
}

/* Whether the order of bytes is probably not the one that the user means. */
static bool is_text_order_doubtful(const struct filter_literal *literal, struct string text)
{
    struct exact_number number;
    enum json_time_form form;
    struct json_time time;

    return literal->is_time || literal->is_duration || literal->is_number || exact_number_read(text, &number) ||
           read_seconds(text, &number) || json_time_detect(text, &form, &time);
}

static bool compare_string(const struct comparison *comparison, struct string text, uint32_t *findings)
{
    const struct filter_literal *literal = &comparison->literal;
    const bool numeric = literal->is_number && !literal->quoted;
    struct exact_number number;
    enum json_time_form form;
    struct json_time time;

    if ((numeric && exact_number_read(text, &number)) || (literal->is_duration && read_seconds(text, &number))) {
        return number_satisfies(comparison, &number, findings);
    }
    if ((literal->is_time || literal->is_epoch || numeric) && json_time_detect(text, &form, &time)) {
        return compare_time(comparison, time, form, findings);
    }
    if (numeric && (string_is(text, "Infinity") || string_is(text, "-Infinity"))) {
        return satisfies(comparison, text.data[0] == '-' ? -1 : 1);
    }
    /* The string "true" equals true, as "1" equals 1. */
    if (literal->kind == JSON_NUMBER || (literal->kind == JSON_BOOL && !is_boolean_word(text)) ||
        (numeric && string_is(text, "NaN"))) {
        *findings |= MET_TEXT;
        return false;
    }
    if (((comparison->outcomes & (IF_LESS | IF_GREATER)) != 0 || literal->is_time) &&
        (*findings & MET_TEXT_ORDER) == 0 && is_text_order_doubtful(literal, text)) {
        *findings |= MET_TEXT_ORDER;
    }
    return satisfies(comparison, string_compare(text, literal->text));
}

bool filter_compare(const struct comparison *comparison, struct string text, bool is_string, uint32_t *findings)
{
    const struct filter_literal *literal = &comparison->literal;
    const bool is_null = !is_string && string_equal(text, STRING("null"));
    struct exact_number number;
    struct json_time time;

    *findings |= is_null ? 0 : MET_NOT_NULL;
    if (comparison->outcomes == IF_CONTAINS) {
        return memmem(text.data, text.size, literal->text.data, literal->text.size) != NULL;
    }
    if (is_null || literal->kind == JSON_NULL) {
        return is_null && literal->kind == JSON_NULL;
    }
    /* Most times are in UTC and in another minute, so that their text decides without being parsed. */
    if (literal->utc_minute.data != NULL && looks_like_utc(text)) {
        const int order = memcmp(text.data, literal->utc_minute.data, UTC_MINUTE_SIZE);

        if (order != 0) {
            *findings |= literal->is_epoch || literal->form != JSON_TIME_INSTANT ? MET_UTC_LITERAL : 0;
            return satisfies(comparison, order);
        }
    }
    if (literal->is_time && literal->form != JSON_TIME_OF_DAY && read_epoch(text, &time)) {
        *findings |= MET_EPOCH_FIELD;
        return compare_time(comparison, time, JSON_TIME_INSTANT, findings);
    }
    if (is_string) {
        return compare_string(comparison, text, findings);
    }
    if (literal->is_number && exact_number_read(text, &number)) {
        return number_satisfies(comparison, &number, findings);
    }
    /* Some producers write NaN without quotes. */
    if (string_equal(text, literal->text) || (is_boolean_word(text) && is_boolean_word(literal->text))) {
        return satisfies(comparison, string_compare(text, literal->text));
    }
    *findings |= is_boolean_word(text) ? MET_BOOLEAN : MET_NUMBER;
    return false;
}
