/* Whether a reader can use a field's default, and the spellings of numbers that Java's library takes. */
#include "common/json/json_deep.h"
#include "common/schema/avro/types.h"

#include <math.h>
#include <stdlib.h>

static bool default_is_integer(const struct json_value *value, enum avro_kind kind)
{
    int64_t integer;
    double number;

    if (value->kind != JSON_NUMBER) {
        return false;
    }
    if (json_integer(value, &integer) == STATUS_OK) {
        return kind == AVRO_LONG || (integer >= INT32_MIN && integer <= INT32_MAX);
    }
    /* Some generators write 0.0. */
    return json_double(value, &number) && fabs(number) <= (kind == AVRO_LONG ? 0x1p53 : INT32_MAX) &&
           number == (double)(int64_t)number;
}

static bool default_fits_type(const struct avro_type *type, const struct json_value *value, int depth, int64_t *steps);

static bool default_fits_field(const struct avro_member *field, int depth, int64_t *steps)
{
    double number;

    return field->default_value != NULL &&
           (avro_quoted_default(field, &number) || default_fits_type(field->type, field->default_value, depth, steps));
}

static bool default_fits_record(const struct avro_type *record, const struct json_value *value, int depth,
                                int64_t *steps)
{
    bool fits = true;

    for (uint32_t i = 0; fits && i < record->member_count; i++) {
        const struct avro_member *field = &record->members[i];
        const struct json_value *given = value->first;

        while (given != NULL && --*steps >= 0 && !string_equal(given->name, field->name)) {
            given = given->next;
        }
        fits = given != NULL ? default_fits_type(field->type, given, depth, steps)
                             : default_fits_field(field, depth, steps);
    }
    return fits;
}

static bool default_fits_type(const struct avro_type *type, const struct json_value *value, int depth, int64_t *steps)
{
    const struct json_value *item = value->first;
    bool fits = false;

    /* A record's default can leave out a field whose own default is that record again. */
    if (--*steps < 0 || depth > JSON_DEEP_MAX) {
        return false;
    }
    switch (type->kind) {
    case AVRO_NULL: return value->kind == JSON_NULL;
    case AVRO_BOOLEAN: return value->kind == JSON_BOOL;
    case AVRO_INT:
    case AVRO_LONG: return default_is_integer(value, type->kind);
    case AVRO_FLOAT:
    case AVRO_DOUBLE: return value->kind == JSON_NUMBER;
    case AVRO_ENUM: return value->kind == JSON_STRING && avro_find_member(type, value->text) != NULL;
    case AVRO_RECORD: return value->kind == JSON_OBJECT && default_fits_record(type, value, depth + 1, steps);
    case AVRO_ARRAY:
    case AVRO_MAP:
        fits = value->kind == (type->kind == AVRO_ARRAY ? JSON_ARRAY : JSON_OBJECT);
        for (; fits && item != NULL; item = item->next) {
            fits = default_fits_type(type->items, item, depth + 1, steps);
        }
        return fits;
    case AVRO_UNION: /* since Avro 1.12, any branch will do */
        for (uint32_t i = 0; !fits && i < type->member_count; i++) {
            fits = default_fits_type(type->members[i].type, value, depth, steps);
        }
        return fits;
    default: return value->kind == JSON_STRING;
    }
}

bool avro_default_is_usable(const struct avro_member *field, int64_t *steps)
{
    return default_fits_field(field, 0, steps);
}

bool avro_has_quoted_default(const struct avro_member *field)
{
    return (field->type->kind == AVRO_FLOAT || field->type->kind == AVRO_DOUBLE) && field->default_value != NULL &&
           field->default_value->kind == JSON_STRING;
}

bool avro_quoted_default(const struct avro_member *field, double *number)
{
    char text[64] = {0};
    char *end;

    if (!avro_has_quoted_default(field) || field->default_value->text.size >= sizeof(text)) {
        return false;
    }
    memcpy(text, field->default_value->text.data, field->default_value->text.size);
    *number = strtod(text, &end);
    const char *word = text + strspn(text, " +-");

    /* Unlike strtod, Java knows one spelling of each. */
    return end != text && end[strspn(end, "fFdD ")] == 0 &&
           (isfinite(*number) || strcmp(word, "Infinity") == 0 || strcmp(word, "NaN") == 0);
}
