/* Converts single values to JSON text and back, for decoders whose output is too large for the speed of json_writer.
 * The caller writes the punctuation. Each json_append_* function appends one complete JSON value. */
#ifndef JSON_JSON_TEXT_H
#define JSON_JSON_TEXT_H

#include "common/json/json.h"

/* Appends text that is JSON already, such as punctuation. `text` is not null. */
static inline void json_append_raw(struct buffer *out, struct string text)
{
    memcpy(buffer_reserve(out, text.size), text.data, text.size);
    out->size += text.size;
}

static inline void json_append_char(struct buffer *out, char c)
{
    *buffer_reserve(out, 1) = (uint8_t)c;
    out->size++;
}

/* Escapes as json_string does. Returns false, and appends nothing, if `text` is not UTF-8. */
MUST_USE bool json_append_string(struct buffer *out, struct string text);
/* A string in standard base64. */
void json_append_base64(struct buffer *out, struct bytes bytes);
void json_append_int64(struct buffer *out, int64_t number);
void json_append_uint64(struct buffer *out, uint64_t number);
/* The shortest number that reads back as the same value, or the string "NaN", "Infinity" or "-Infinity". */
void json_append_double(struct buffer *out, double number);
void json_append_float(struct buffer *out, float number);
/* Read a number or one of those three strings. False for any other value, and for a number that is out of range. */
MUST_USE bool json_double(const struct json_value *value, double *number);
MUST_USE bool json_float(const struct json_value *value, float *number);

/* The longest unscaled value of a decimal, in bytes: about 1,200 digits. Conversion takes quadratic time. */
#define JSON_DECIMAL_BYTES_MAX 512

/* The number unscaled * 10^-scale. */
struct json_decimal {
    uint8_t unscaled[JSON_DECIMAL_BYTES_MAX]; /* big-endian two's complement, as short as possible */
    size_t size;                              /* of `unscaled`, at least 1 */
    int32_t scale;
    int32_t precision; /* digits of the unscaled value; 0 for zero */
};

/* An exact number that keeps its scale: 12.30, or 123e5 for a negative or very large scale. `unscaled` is in big-endian
 * two's complement, and empty means zero. Returns false, and appends nothing, if it exceeds JSON_DECIMAL_BYTES_MAX. */
MUST_USE bool json_append_decimal(struct buffer *out, struct bytes unscaled, int32_t scale);
/* Reads a number, or a string that holds one, at `*scale`; if `scale` is NULL, at the scale at which it is written.
 * STATUS_INVALID if it is no number, STATUS_OUT_OF_RANGE if it would have to be rounded, STATUS_TOO_LARGE. */
MUST_USE enum status json_decimal(const struct json_value *value, const int32_t *scale, struct json_decimal *decimal);

/* Forms of ISO 8601, in the proleptic Gregorian calendar. Every value has a text: a year outside 0 to 9999 has a sign,
 * and a time may be negative or exceed 24 hours. */
enum json_time_form {
    JSON_TIME_DATE,    /* "2026-01-31" */
    JSON_TIME_OF_DAY,  /* "23:59:59.123" */
    JSON_TIME_LOCAL,   /* "2026-01-31T23:59:59.123" */
    JSON_TIME_INSTANT, /* "2026-01-31T23:59:59.123Z"; reading also accepts an offset such as +01:00 */
};

/* Time since 1970-01-01T00:00:00, or since midnight for JSON_TIME_OF_DAY. */
struct json_time {
    int64_t seconds; /* rounded down; its magnitude is below 2^62 */
    int32_t nanos;   /* 0 to 999,999,999 */
};

/* A string with `digits` (0 to 9) digits of the second's fraction. */
void json_append_time(struct buffer *out, enum json_time_form form, struct json_time time, int digits);
/* Like json_time_detect, but false unless `text` has this form. */
MUST_USE bool json_time(struct string text, enum json_time_form form, struct json_time *time);
/* The grammar of all times in options, filters and records. Reads any of the forms, and tells which. It also takes what
 * people and databases write: no seconds, a space before the zone, and zones such as +01, +0100 and UTC. False for more
 * than nine digits of the fraction, and for a date that does not exist. */
MUST_USE bool json_time_detect(struct string text, enum json_time_form *form, struct json_time *time);

#endif
