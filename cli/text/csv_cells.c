/* See csv_cells.h. */
#include "cli/text/csv_cells.h"

#include "cli/text/csv_rows.h"
#include "cli/text/text.h"
#include "common/base/assert.h"
#include "common/json/json_text.h"
#include "common/schema/codec/json_scan.h"

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

#define NUMBER_SIZE_MAX 1300
#define DAY_SECONDS 86400
#define EXCEL_DIGITS_MAX 15
#define CELL_SHOWN_MAX 40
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

bool cell_has_fragile_digits(struct bytes text)
{
    if (text.size < 2) {
        return false;
    }
    const size_t sign = text.data[0] == '-' ? 1 : 0;

    for (size_t at = sign; at < text.size; at++) {
        if (text.data[at] < '0' || text.data[at] > '9') {
            return false;
        }
    }
    return text.data[0] == '0' || text.size - sign > EXCEL_DIGITS_MAX;
}

/* Whether the word may be part of a number, date or time. A month may be cut to three letters. */
static bool is_numeric_word(const uint8_t *word, size_t size)
{
    static const char *const names[] = {"am",   "pm",   "january", "february",  "march",   "april",    "may",
                                        "june", "july", "august",  "september", "october", "november", "december", "e"};

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        if ((size >= 3 || size == strlen(names[i])) && strncasecmp(names[i], (const char *)word, size) == 0) {
            return true;
        }
    }
    return false;
}

/* Whether Excel may take text such as 1E5, 1-2 or MAR1 for a number, date or time. A plain decimal and an ISO date keep
 * their meaning, and stay usable in formulas. */
static bool is_misread(struct bytes text, bool decimal_comma)
{
    size_t digits = 0;

    for (size_t at = 0, word = 0; at <= text.size; at++) {
        const bool digit = at < text.size && text.data[at] >= '0' && text.data[at] <= '9';

        if (digit || at == text.size || strchr(" .,:/%$()+-", text.data[at]) != NULL) {
            if (at > word && !is_numeric_word(text.data + word, at - word)) {
                return false;
            }
            digits += digit;
            word = at + 1;
        }
    }
    const bool decimal = digits >= 2 && digits + 1 == text.size &&
                         memchr(text.data + 1, decimal_comma ? ',' : '.', text.size - 2) != NULL;
    const bool date = digits == 8 && text.size == 10 && text.data[4] == '-' && text.data[7] == '-';

    return digits > 0 && digits < text.size && !decimal && !date;
}

bool cell_is_changed_by_excel(struct bytes text, bool decimal_comma)
{
    return cell_has_fragile_digits(text) || is_misread(text, decimal_comma);
}

bool cell_has_guard(struct bytes text)
{
    size_t at = 0;

    while (at < text.size && text.data[at] == '\'') {
        at++;
    }
    if (at == 0) {
        return false;
    }
    const struct bytes rest = bytes_of(text.data + at, text.size - at);

    return cell_resembles_formula(rest) || cell_is_changed_by_excel(rest, false) || is_misread(rest, true);
}

struct string cell_text(struct string cell)
{
    if (cell.size > 0 && cell.data[0] == '\'' && cell_has_guard(bytes_of_string(cell))) {
        return (struct string){cell.data + 1, cell.size - 1};
    }
    return cell.data != NULL ? cell : STRING("");
}

struct string cell_shortened(struct string text)
{
    size_t size = text.size < CELL_SHOWN_MAX ? text.size : CELL_SHOWN_MAX;

    while (size < text.size && (text.data[size] & 0xc0) == 0x80) {
        size++;
    }
    return (struct string){text.data, size};
}

static bool is_word(struct string text, const char *word)
{
    return strlen(word) == text.size && strncasecmp(word, text.data, text.size) == 0;
}

static bool has_kind(const struct schema_field *field, enum schema_field_kind kind)
{
    return field->kind == kind || (field->kind == SCHEMA_FIELD_ANY && (field->kinds & 1U << kind) != 0);
}

bool cell_is_empty(struct string cell, const struct schema_field *field)
{
    const bool optional = field->nullable || field->omissible;

    if (has_kind(field, SCHEMA_FIELD_STRING)) {
        return cell.data == NULL && optional;
    }
    const struct string text = csv_trim(cell);
    /* Databases write null in these ways, but NULL may also be the symbol of an enum. */
    const bool may_be_symbol = field->kind == SCHEMA_FIELD_WORD || field->kind == SCHEMA_FIELD_ANY;

    return text.size == 0 || (optional && (string_is(text, "\\N") || (!may_be_symbol && is_word(text, "NULL"))));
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

/* Whether the digits are grouped like a thousand in 1.000. `number` is JSON. */
static bool may_be_thousands(struct string number)
{
    const size_t sign = number.data[0] == '-' ? 1 : 0;
    const size_t size = number.size - sign;

    return size >= strlen("1.000") && size <= strlen("100.000") && number.data[sign] != '0' &&
           number.data[number.size - 4] == '.';
}

/* The encoders' name of a number that is not finite, or NULL. */
static const char *spell_not_finite(struct string text)
{
    const bool negative = text.data[0] == '-';
    const size_t sign = negative || text.data[0] == '+' ? 1 : 0;
    const struct string word = {text.data + sign, text.size - sign};

    if (is_word(word, "inf") || is_word(word, "infinity")) {
        return negative ? "-Infinity" : "Infinity";
    }
    return is_word(word, "nan") ? "NaN" : NULL;
}

static const char *append_number(const struct cell_reader *reader, struct string text, bool whole, struct buffer *out)
{
    char spelled[NUMBER_SIZE_MAX];
    const struct string number = spell_number(text, reader->decimal_comma ? ',' : '.', spelled);

    if (number.data != NULL && whole && may_be_thousands(number)) {
        return "may have a thousands separator; save integers without separators and decimal places";
    }
    if (number.data != NULL) {
        json_append_raw(out, number);
    } else if (!whole && spell_not_finite(text) != NULL) {
        append_text(string_of(spell_not_finite(text)), out);
    } else if (spell_number(text, reader->decimal_comma ? '.' : ',', spelled).data == NULL) {
        return is_word(text, "NULL") || string_is(text, "\\N")
                   ? "stands for null, which the field does not allow; give it a number"
                   : "is not a number that fits the field; write it without units and thousands separators, or leave "
                     "the cell empty for null";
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
        if (is_word(text, words[i])) {
            json_append_raw(out, string_of(words[i % 2]));
            return;
        }
    }
    append_text(text, out);
}

/* Whether an integer reads like 20260301080000: a date and a time to the minute, second or millisecond. */
static bool is_compact_time(struct string text)
{
    char spelled[sizeof("2026-03-01 08:00")];
    enum json_time_form form;
    struct json_time time;

    if ((text.size != 12 && text.size != 14 && text.size != 17) ||
        !(string_starts_with(text, STRING("19")) || string_starts_with(text, STRING("20")))) {
        return false;
    }
    (void)snprintf(spelled, sizeof(spelled), "%.4s-%.2s-%.2s %.2s:%.2s", text.data, text.data + 4, text.data + 6,
                   text.data + 8, text.data + 10);
    return json_time_detect(string_of(spelled), &form, &time);
}

/* Whether a valid instant is spelled as JSON Schema's date-time requires, so that it can keep its own zone. */
static bool is_rfc_3339(struct string text)
{
    return text.size >= strlen("2026-03-01T08:00:00Z") && text.data[10] == 'T' && text.data[16] == ':' &&
           memchr(text.data, ' ', text.size) == NULL &&
           (text.data[text.size - 1] == 'Z' || (text.data[text.size - 3] == ':' && text.size > 24));
}

static const char *append_time(struct cell_reader *reader, struct string text, enum schema_field_kind kind,
                               struct buffer *out)
{
    const enum json_time_form wanted = kind == SCHEMA_FIELD_DATE      ? JSON_TIME_DATE
                                       : kind == SCHEMA_FIELD_INSTANT ? JSON_TIME_INSTANT
                                                                      : JSON_TIME_LOCAL;
    enum json_time_form form;
    struct json_time time;

    if (wanted != JSON_TIME_DATE && text.size >= EPOCH_DIGITS_MIN && is_json_number(text) && !is_compact_time(text)) {
        json_append_raw(out, text);
        return NULL;
    }
    if (!json_time_detect(text, &form, &time) || form == JSON_TIME_OF_DAY ||
        (wanted == JSON_TIME_DATE &&
         (form == JSON_TIME_INSTANT || time.seconds % DAY_SECONDS != 0 || time.nanos != 0))) {
        return wanted == JSON_TIME_DATE ? "is not a date like 2026-03-01"
                                        : "is not a time like 2026-03-01 08:00:00 or 2026-03-01T09:00+01:00";
    }
    if (form == JSON_TIME_INSTANT ? wanted == JSON_TIME_LOCAL || is_rfc_3339(text) : form == wanted) {
        append_text(text, out);
    } else {
        reader->zone_assumed = reader->zone_assumed || (wanted == JSON_TIME_INSTANT && form != wanted);
        json_append_time(out, wanted, time, time.nanos != 0 ? 9 : 0);
    }
    return NULL;
}

static bool is_long(struct string text)
{
    char digits[sizeof("-9223372036854775808")];
    int64_t number;

    return snprintf(digits, sizeof(digits), "%.*s", STRING_ARGS(text)) < (int)sizeof(digits) &&
           integer_parse(digits, &number);
}

/* In a field for text and other known kinds, a cell is text unless it is JSON of one of those. */
static bool fits_other_kind(const struct schema_field *field, const struct json_value *value, struct string text)
{
    if (!has_kind(field, SCHEMA_FIELD_STRING) || (field->kinds & 1U << SCHEMA_FIELD_ANY) != 0) {
        return value->kind != JSON_STRING;
    }
    switch (value->kind) {
    case JSON_NUMBER:
        return has_kind(field, SCHEMA_FIELD_NUMBER) && (!field->whole || is_long(text));
    case JSON_BOOL:
        return has_kind(field, SCHEMA_FIELD_BOOLEAN);
    case JSON_ARRAY:
    case JSON_OBJECT:
        return has_kind(field, SCHEMA_FIELD_NESTED);
    default:
        return false;
    }
}

/* The text is parsed first, because a cell such as `1,"admin":true` would otherwise add a field. */
static bool append_json(const struct cell_reader *reader, struct string text, const struct schema_field *field,
                        struct buffer *out)
{
    struct json_value *value = NULL;
    size_t error_at = 0;

    return json_read(text, reader->scratch, &value, &error_at) == STATUS_OK && fits_other_kind(field, value, text) &&
           json_append_value(out, value);
}

const char *cell_append_json(struct cell_reader *reader, struct string cell, const struct schema_field *field,
                             struct buffer *out)
{
    const struct string text = field->kind == SCHEMA_FIELD_STRING ? cell_text(cell) : csv_trim(cell_text(cell));

    switch (text.size > 0 ? field->kind : SCHEMA_FIELD_STRING) {
    case SCHEMA_FIELD_NUMBER:
        return append_number(reader, text, field->whole, out);
    case SCHEMA_FIELD_BOOLEAN:
        append_boolean(text, out);
        return NULL;
    case SCHEMA_FIELD_DATE:
    case SCHEMA_FIELD_LOCAL_TIME:
    case SCHEMA_FIELD_INSTANT:
        return append_time(reader, text, field->kind, out);
    case SCHEMA_FIELD_NESTED:
        return append_json(reader, text, field, out) ? NULL : "is not JSON, which an array or an object needs";
    case SCHEMA_FIELD_ANY:
        if (!append_json(reader, text, field, out)) {
            append_text(cell_text(cell), out);
        }
        return NULL;
    default:
        append_text(field->kind == SCHEMA_FIELD_ANY ? cell_text(cell) : text, out);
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
