/* Avro's logical types: which are valid, and their conversion to JSON and back. */
#include "common/base/varint.h"
#include "common/schema/avro/types.h"

#include <inttypes.h>

#define SECONDS_PER_DAY 86400
#define NANOS_PER_SECOND 1000000000
#define DURATION_PARTS 3

static const char *const DURATION_NAMES[DURATION_PARTS] = {"months", "days", "milliseconds"};

static int64_t units_per_second(const struct avro_logical *logical)
{
    return logical->digits == 3 ? 1000 : logical->digits == 6 ? 1000000 : NANOS_PER_SECOND;
}

static inline struct json_time time_of_units(int64_t number, int64_t units)
{
    const int64_t rest = number % units;

    return (struct json_time){.seconds = number / units - (rest < 0 ? 1 : 0),
                              .nanos = (int32_t)((rest < 0 ? rest + units : rest) * (NANOS_PER_SECOND / units))};
}

static void print_time(const struct avro_logical *logical, int64_t number, struct buffer *out)
{
    /* Constant divisors become multiplications. Only a date has no fraction. */
    const struct json_time time = logical->digits == 3   ? time_of_units(number, 1000)
                                  : logical->digits == 6 ? time_of_units(number, 1000000)
                                  : logical->digits == 9 ? time_of_units(number, NANOS_PER_SECOND)
                                                         : time_of_units(number * SECONDS_PER_DAY, 1);

    json_append_time(out, (enum json_time_form)logical->form, time, logical->digits);
}

static bool read_time(struct avro_walk *walk, const struct avro_logical *logical, struct string text, int64_t *number)
{
    static const char *const examples[] = {[JSON_TIME_DATE] = "2026-01-31",
                                           [JSON_TIME_OF_DAY] = "23:59:59",
                                           [JSON_TIME_LOCAL] = "2026-01-31T23:59:59",
                                           [JSON_TIME_INSTANT] = "2026-01-31T23:59:59Z"};
    const int64_t units = units_per_second(logical);
    const int64_t unit_nanos = NANOS_PER_SECOND / units;
    struct json_time time;

    if (!json_time(text, (enum json_time_form)logical->form, &time)) {
        return avro_fail(walk, STATUS_INVALID, "expected a %s such as \"%s\"", logical->name, examples[logical->form]);
    }
    if (logical->form == JSON_TIME_DATE) {
        *number = time.seconds / SECONDS_PER_DAY;
        return true;
    }
    if (time.nanos % unit_nanos != 0) {
        return avro_fail(walk, STATUS_INVALID, "a %s has only %d decimal places", logical->name, logical->digits);
    }
    /* Both terms get the same sign, or the product could overflow although the sum does not. */
    const int64_t borrowed = time.seconds < 0 ? 1 : 0;

    if (__builtin_mul_overflow(time.seconds + borrowed, units, number) ||
        __builtin_add_overflow(*number, time.nanos / unit_nanos - borrowed * units, number)) {
        return avro_fail(walk, STATUS_INVALID, "the value is out of range for a %s", logical->name);
    }
    return true;
}

static bool decimal_too_long(struct avro_walk *walk)
{
    return avro_fail(walk, STATUS_TOO_LARGE, "the decimal is longer than %d bytes", JSON_DECIMAL_BYTES_MAX);
}

static bool print_decimal(struct avro_walk *walk, const struct avro_type *type, struct bytes bytes)
{
    return json_append_decimal(walk->out, bytes, type->scale) || decimal_too_long(walk);
}

static bool read_number(struct avro_walk *walk, const struct json_value *value, const int32_t *scale,
                        struct json_decimal *decimal)
{
    const enum status status = json_decimal(value, scale, decimal);

    if (status == STATUS_OUT_OF_RANGE && scale != NULL) {
        return avro_fail(walk, STATUS_INVALID, "the decimal has only %d decimal places", *scale);
    }
    if (status == STATUS_TOO_LARGE) {
        return decimal_too_long(walk);
    }
    return status == STATUS_OK || avro_fail(walk, STATUS_INVALID, "expected a decimal number");
}

static bool read_decimal(struct avro_walk *walk, const struct avro_type *type, const struct json_value *value,
                         struct buffer *bytes)
{
    struct json_decimal decimal;

    if (!read_number(walk, value, &type->scale, &decimal)) {
        return false;
    }
    if (decimal.precision > type->precision) {
        return avro_fail(walk, STATUS_INVALID, "the decimal exceeds its precision of %d digits", type->precision);
    }
    for (size_t size = decimal.size; size < type->size; size++) {
        buffer_append(bytes, decimal.unscaled[0] >= 0x80 ? "\xff" : "\0", 1);
    }
    buffer_append(bytes, decimal.unscaled, decimal.size);
    return true;
}

/* A big-decimal's bytes hold the unscaled value as Avro bytes, and then the scale as an Avro int. */
static bool print_big_decimal(struct avro_walk *walk, const struct avro_type *type UNUSED, struct bytes bytes)
{
    const uint8_t *end = bytes.data + bytes.size;
    uint64_t length = 0;
    uint64_t scale = 0;
    const size_t used = varint_read(bytes.data, end, 32, &length);
    const size_t size = (size_t)zigzag_decode(length);

    if (used == 0 || size >= bytes.size - used ||
        varint_read(bytes.data + used + size, end, 32, &scale) != bytes.size - used - size) {
        return avro_fail(walk, STATUS_INVALID, "the bytes are not a big-decimal");
    }
    return json_append_decimal(walk->out, bytes_of(bytes.data + used, size), (int32_t)zigzag_decode(scale)) ||
           decimal_too_long(walk);
}

static bool read_big_decimal(struct avro_walk *walk, const struct avro_type *type UNUSED,
                             const struct json_value *value, struct buffer *bytes)
{
    struct json_decimal decimal;

    if (!read_number(walk, value, NULL, &decimal)) {
        return false;
    }
    avro_append_long(bytes, (int64_t)decimal.size);
    buffer_append(bytes, decimal.unscaled, decimal.size);
    avro_append_long(bytes, decimal.scale);
    return true;
}

static bool print_uuid(struct avro_walk *walk, const struct avro_type *type UNUSED, struct bytes bytes)
{
    char text[SCHEMA_GUID_TEXT_SIZE + 1];
    struct uuid uuid;

    memcpy(uuid.data, bytes.data, sizeof(uuid.data));
    return json_append_string(walk->out, string_of(schema_guid_format(uuid, text)));
}

static bool read_uuid(struct avro_walk *walk, const struct avro_type *type UNUSED, const struct json_value *value,
                      struct buffer *bytes)
{
    struct uuid uuid;

    if (!schema_guid_parse(value->text, &uuid)) {
        return avro_fail(walk, STATUS_INVALID, "expected a UUID such as \"123e4567-e89b-12d3-a456-426614174000\"");
    }
    buffer_append(bytes, uuid.data, sizeof(uuid.data));
    return true;
}

static bool print_duration(struct avro_walk *walk, const struct avro_type *type UNUSED, struct bytes bytes)
{
    if (!avro_descend(walk)) {
        return false;
    }
    for (size_t i = 0; i < DURATION_PARTS; i++) {
        buffer_append_format(walk->out, "%c\"%s\":%" PRIu32, i == 0 ? '{' : ',', DURATION_NAMES[i],
                             (uint32_t)avro_load_little(bytes.data + 4 * i, 4));
    }
    json_append_char(walk->out, '}');
    walk->depth--;
    return true;
}

static bool read_duration(struct avro_walk *walk, const struct avro_type *type UNUSED, const struct json_value *value,
                          struct buffer *bytes)
{
    size_t members = 0;

    for (const struct json_value *member = value->first; member != NULL && members <= DURATION_PARTS;
         member = member->next) {
        members++;
    }
    for (size_t i = 0; i < DURATION_PARTS; i++) {
        const struct json_value *part = members == DURATION_PARTS ? json_find(value, DURATION_NAMES[i]) : NULL;
        int64_t number;

        if (part == NULL || json_integer(part, &number) != STATUS_OK || number < 0 || number > UINT32_MAX) {
            return avro_fail(walk, STATUS_INVALID, "expected a duration such as {\"months\":1,\"days\":2,"
                                                   "\"milliseconds\":3}");
        }
        avro_append_little(bytes, (uint64_t)number, 4);
    }
    return true;
}

#define TIME_TYPE(text, underlying, time_form, fraction) \
    {.name = (text), .kind = (underlying), .json_kind = JSON_STRING, .form = (time_form), .digits = (fraction), \
     .print_integer = print_time, .read_integer = read_time}
#define BYTES_TYPE(text, underlying, fixed_size, shown, suffix) \
    {.name = (text), .kind = (underlying), .json_kind = (shown), .size = (fixed_size), .print_bytes = print_##suffix, \
     .read_bytes = read_##suffix}

/* A uuid whose underlying type is a string needs no conversion. */
static const struct avro_logical LOGICAL_TYPES[] = {
    TIME_TYPE("date", AVRO_INT, JSON_TIME_DATE, 0),
    TIME_TYPE("time-millis", AVRO_INT, JSON_TIME_OF_DAY, 3),
    TIME_TYPE("time-micros", AVRO_LONG, JSON_TIME_OF_DAY, 6),
    TIME_TYPE("timestamp-millis", AVRO_LONG, JSON_TIME_INSTANT, 3),
    TIME_TYPE("timestamp-micros", AVRO_LONG, JSON_TIME_INSTANT, 6),
    TIME_TYPE("timestamp-nanos", AVRO_LONG, JSON_TIME_INSTANT, 9),
    TIME_TYPE("local-timestamp-millis", AVRO_LONG, JSON_TIME_LOCAL, 3),
    TIME_TYPE("local-timestamp-micros", AVRO_LONG, JSON_TIME_LOCAL, 6),
    TIME_TYPE("local-timestamp-nanos", AVRO_LONG, JSON_TIME_LOCAL, 9),
    TIME_TYPE("io.debezium.time.Date", AVRO_INT, JSON_TIME_DATE, 0),
    TIME_TYPE("io.debezium.time.Time", AVRO_INT, JSON_TIME_OF_DAY, 3),
    TIME_TYPE("io.debezium.time.MicroTime", AVRO_LONG, JSON_TIME_OF_DAY, 6),
    TIME_TYPE("io.debezium.time.NanoTime", AVRO_LONG, JSON_TIME_OF_DAY, 9),
    TIME_TYPE("io.debezium.time.Timestamp", AVRO_LONG, JSON_TIME_LOCAL, 3),
    TIME_TYPE("io.debezium.time.MicroTimestamp", AVRO_LONG, JSON_TIME_LOCAL, 6),
    TIME_TYPE("io.debezium.time.NanoTimestamp", AVRO_LONG, JSON_TIME_LOCAL, 9),
    BYTES_TYPE("decimal", AVRO_BYTES, 0, JSON_NUMBER, decimal),
    BYTES_TYPE("decimal", AVRO_FIXED, 0, JSON_NUMBER, decimal),
    BYTES_TYPE("big-decimal", AVRO_BYTES, 0, JSON_NUMBER, big_decimal),
    BYTES_TYPE("uuid", AVRO_FIXED, 16, JSON_STRING, uuid),
    BYTES_TYPE("duration", AVRO_FIXED, 12, JSON_OBJECT, duration),
};

static bool set_decimal(struct avro_type *type, const struct json_value *definition)
{
    const struct json_value *given_precision = json_find(definition, "precision");
    const struct json_value *given_scale = json_find(definition, "scale");
    /* Each bit other than the sign holds log10(2) digits. */
    const int64_t precision_max =
        type->kind == AVRO_FIXED ? (8 * (int64_t)type->size - 1) * 301029995 / 1000000000 : INT32_MAX;
    int64_t precision;
    int64_t scale = 0;

    if (given_precision == NULL || json_integer(given_precision, &precision) != STATUS_OK ||
        (given_scale != NULL && json_integer(given_scale, &scale) != STATUS_OK) || precision < 1 ||
        precision > precision_max || scale < 0 || scale > precision || type->size > JSON_DECIMAL_BYTES_MAX) {
        return false;
    }
    type->precision = (int32_t)precision;
    type->scale = (int32_t)scale;
    return true;
}

void avro_set_logical(struct avro_type *type, const struct json_value *definition)
{
    const struct json_value *name = json_find(definition, "logicalType");
    const struct avro_logical **found = name != NULL ? &type->logical : &type->marked;

    name = name != NULL ? name : json_find(definition, "connect.name"); /* where Debezium names its types */
    for (size_t i = 0; i < ARRAY_COUNT(LOGICAL_TYPES) && name != NULL; i++) {
        const struct avro_logical *logical = &LOGICAL_TYPES[i];

        if (string_is(name->text, logical->name) && logical->kind == type->kind &&
            (logical->size == 0 || logical->size == type->size) &&
            (logical->print_bytes != print_decimal || set_decimal(type, definition))) {
            *found = logical;
        }
    }
}
