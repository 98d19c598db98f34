/* See csv_cells.h. */
#include "cli/text/csv_cells.h"

#include "cli/text/csv_rows.h"
#include "common/base/assert.h"
#include "common/json/json_text.h"
#include "common/schema/codec/json_scan.h"

#include <ctype.h>
#include <strings.h>

#define NUMBER_SIZE_MAX 1300
#define DAY_SECONDS 86400
/* A shorter integer in a column of times is more likely a count of seconds or days, or a date without its hyphens. */
#define EPOCH_DIGITS_MIN 12

bool cell_resembles_formula(struct bytes text)
{
    size_t at = 0;

    while (at < text.size && text.data[at] == '\'') {
        at++;
    }
    /* Spreadsheets may skip blanks before they look for a formula. */
    while (at < text.size && text.data[at] == ' ') {
        at++;
    }
    return at < text.size && text.data[at] != 0 && strchr("=+-@\t\r\n", text.data[at]) != NULL;
}

struct string cell_text(struct string cell)
{
    if (cell.size > 0 && cell.data[0] == '\'' && cell_resembles_formula(bytes_of_string(cell))) {
        return (struct string){cell.data + 1, cell.size - 1};
    }
    return cell.data != NULL ? cell : STRING("");
}

bool cell_is_empty(struct string cell, const struct schema_field *field)
{
    if (field->kind == SCHEMA_FIELD_STRING) {
        return cell.data == NULL && (field->nullable || field->omissible);
    }
    return csv_trim(cell).size == 0;
}

static void append_text(struct string text, struct buffer *out)
{
    const bool appended = json_append_string(out, text);

    ASSERT(appended);
}

static bool is_json_number(struct string text)
{
    struct exact_number number;

    return exact_number_read(text, &number);
}

/* Rewrites +007,50 or .5 as JSON spells it. Returns null if the text is no number with this decimal mark. */
static struct string spell_number(struct string text, char mark, char spelled[NUMBER_SIZE_MAX])
{
    size_t at = text.data[0] == '+' || text.data[0] == '-' ? 1 : 0;
    size_t size = 0;

    if (text.size + 1 > NUMBER_SIZE_MAX) {
        return STRING_NULL;
    }
    if (text.data[0] == '-') {
        spelled[size++] = '-';
    }
    while (at + 1 < text.size && text.data[at] == '0' && isdigit((unsigned char)text.data[at + 1])) {
        at++;
    }
    if (at < text.size && text.data[at] == mark) {
        spelled[size++] = '0';
    }
    for (; at < text.size; at++) {
        if (text.data[at] == '.' && mark != '.') {
            return STRING_NULL;
        }
        spelled[size++] = (char)(text.data[at] == mark ? '.' : text.data[at]);
    }
    return is_json_number((struct string){spelled, size}) ? (struct string){spelled, size} : STRING_NULL;
}

static const char *append_number(const struct cell_reader *reader, struct string text, struct buffer *out)
{
    char spelled[NUMBER_SIZE_MAX];
    const struct string number = spell_number(text, reader->decimal_comma ? ',' : '.', spelled);

    if (number.data != NULL) {
        json_append_raw(out, number);
    } else if (spell_number(text, reader->decimal_comma ? '.' : ',', spelled).data == NULL) {
        append_text(text, out);
    } else if (reader->decimal_comma) {
        return "has a point, although --decimal-comma is given; save numbers without thousands separators";
    } else {
        return "has a comma; add --decimal-comma if it is the decimal mark, or save numbers without separators";
    }
    return NULL;
}

static void append_boolean(struct string text, struct buffer *out)
{
    static const char *const words[] = {"false", "true", "no", "yes", "0", "1", "f", "t"};

    for (size_t i = 0; i < ARRAY_COUNT(words); i++) {
        if (strlen(words[i]) == text.size && strncasecmp(words[i], text.data, text.size) == 0) {
            json_append_raw(out, string_of(words[i % 2]));
            return;
        }
    }
    append_text(text, out);
}

static void append_time(struct cell_reader *reader, struct string text, enum schema_field_kind kind, struct buffer *out)
{
    const enum json_time_form wanted = kind == SCHEMA_FIELD_DATE      ? JSON_TIME_DATE
                                       : kind == SCHEMA_FIELD_INSTANT ? JSON_TIME_INSTANT
                                                                      : JSON_TIME_LOCAL;
    enum json_time_form form;
    struct json_time time;

    if (wanted != JSON_TIME_DATE && text.size >= EPOCH_DIGITS_MIN && is_json_number(text)) {
        json_append_raw(out, text);
    } else if (json_time_detect(text, &form, &time) && form != wanted &&
               (form == JSON_TIME_DATE || form == JSON_TIME_LOCAL) &&
               (wanted != JSON_TIME_DATE || (time.seconds % DAY_SECONDS == 0 && time.nanos == 0))) {
        reader->zone_assumed = reader->zone_assumed || wanted == JSON_TIME_INSTANT;
        json_append_time(out, wanted, time, wanted == JSON_TIME_DATE ? 0 : 9);
    } else {
        append_text(text, out);
    }
}

/* The text is parsed first, because a cell such as `1,"admin":true` would otherwise add a field. */
static bool append_json(const struct cell_reader *reader, struct string text, struct buffer *out)
{
    struct json_value *value = NULL;
    size_t error_at = 0;

    return json_read(text, reader->scratch, &value, &error_at) == STATUS_OK && value->kind != JSON_STRING &&
           json_append_value(out, value);
}

const char *cell_append_json(struct cell_reader *reader, struct string cell, const struct schema_field *field,
                             struct buffer *out)
{
    const struct string text = field->kind == SCHEMA_FIELD_STRING ? cell_text(cell) : csv_trim(cell_text(cell));

    switch (text.size > 0 ? field->kind : SCHEMA_FIELD_STRING) {
    case SCHEMA_FIELD_NUMBER:
        return append_number(reader, text, out);
    case SCHEMA_FIELD_BOOLEAN:
        append_boolean(text, out);
        return NULL;
    case SCHEMA_FIELD_DATE:
    case SCHEMA_FIELD_LOCAL_TIME:
    case SCHEMA_FIELD_INSTANT:
        append_time(reader, text, field->kind, out);
        return NULL;
    case SCHEMA_FIELD_NESTED:
        return append_json(reader, text, out) ? NULL : "is not JSON, which a field with an array or an object needs";
    case SCHEMA_FIELD_ANY:
        if (!append_json(reader, text, out)) {
            append_text(cell_text(cell), out);
        }
        return NULL;
    default:
        append_text(text, out);
        return NULL;
    }
}

static size_t skip_name_gaps(struct string name, size_t at)
{
    while (at < name.size && (name.data[at] == ' ' || name.data[at] == '_' || name.data[at] == '-')) {
        at++;
    }
    return at;
}

bool field_names_agree(struct string a, struct string b)
{
    size_t i = skip_name_gaps(a, 0);
    size_t k = skip_name_gaps(b, 0);

    while (i < a.size && k < b.size && tolower((unsigned char)a.data[i]) == tolower((unsigned char)b.data[k])) {
        i = skip_name_gaps(a, i + 1);
        k = skip_name_gaps(b, k + 1);
    }
    return i == a.size && k == b.size;
}

const struct schema_field *field_find(const struct schema_fields *fields, struct string name)
{
    const struct schema_field *found = NULL;
    size_t count = 0;

    for (const struct schema_field *field = fields->items; field < fields->items + fields->count; field++) {
        if (string_equal(field->name, name)) {
            return field;
        }
        if (field->name.data != NULL && field_names_agree(field->name, name)) {
            found = field;
            count++;
        }
    }
    return count == 1 ? found : NULL;
}
