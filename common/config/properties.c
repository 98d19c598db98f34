/* The .properties parser. As in Java, lines that end with a backslash are joined first. The joined line is then split
 * into its key and value, whose escapes are resolved in place: an escape is never shorter than what it stands for. */
#include "common/config/properties.h"

#include "common/base/assert.h"
#include "common/base/encoding.h"

#include <ctype.h>

#define WARNING_ITEMS_MAX 20

struct cursor {
    const uint8_t *at;
    const uint8_t *end;
    int line;
    struct config_problem *problem;
};

/* Where joined and unescaped bytes go. */
struct scratch {
    char *data;
    size_t size;
};

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\f';
}

static bool is_line_end(uint8_t c)
{
    return c == '\n' || c == '\r';
}

static void skip_blanks(struct cursor *cursor)
{
    while (cursor->at < cursor->end && is_blank(*cursor->at)) {
        cursor->at++;
    }
}

/* Past one line end: LF, CR or CR LF. */
static void skip_line_end(struct cursor *cursor)
{
    if (cursor->at < cursor->end) {
        const bool pair = *cursor->at == '\r' && cursor->end - cursor->at > 1 && cursor->at[1] == '\n';

        cursor->at += pair ? 2 : 1;
        cursor->line++;
    }
}

static void skip_line(struct cursor *cursor)
{
    while (cursor->at < cursor->end && !is_line_end(*cursor->at)) {
        cursor->at++;
    }
    skip_line_end(cursor);
}

/* Four hexadecimal digits; -1 if there are not. */
static int32_t read_hex4(struct cursor *cursor)
{
    int32_t value = 0;

    if (cursor->end - cursor->at < 4) {
        return -1;
    }
    for (int i = 0; i < 4; i++) {
        const uint8_t c = cursor->at[i];
        const int digit = c >= '0' && c <= '9'   ? c - '0'
                          : c >= 'a' && c <= 'f' ? c - 'a' + 10
                          : c >= 'A' && c <= 'F' ? c - 'A' + 10
                                                 : -1;

        if (digit < 0) {
            return -1;
        }
        value = value * 16 + digit;
    }
    cursor->at += 4;
    return value;
}

/* \uXXXX behind its 'u', or two of them for a character beyond U+FFFF. */
static enum status read_unicode(struct cursor *cursor, struct scratch *scratch)
{
    int32_t code = read_hex4(cursor);

    if (code >= 0xd800 && code < 0xdc00 && cursor->end - cursor->at >= 6 && cursor->at[0] == '\\' &&
        cursor->at[1] == 'u') {
        int32_t low;

        cursor->at += 2;
        low = read_hex4(cursor);
        code = low >= 0xdc00 && low < 0xe000 ? 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00) : -1;
    }
    if (code <= 0 || (code >= 0xd800 && code < 0xe000)) {
        return config_invalid(cursor->problem,
                              "line %d: \\u must be followed by the four hexadecimal digits of a character",
                              cursor->line);
    }
    scratch->size += utf8_encode((uint32_t)code, scratch->data + scratch->size);
    return STATUS_OK;
}

/* What a backslash begins; the cursor is behind it. A joined line never ends with a backslash that escapes nothing. */
static enum status read_escape(struct cursor *cursor, struct scratch *scratch)
{
    ASSERT(cursor->at < cursor->end);
    uint8_t c = *cursor->at++;

    switch (c) {
    case 'u':
        return read_unicode(cursor, scratch);
    case 't':
        c = '\t';
        break;
    case 'n':
        c = '\n';
        break;
    case 'r':
        c = '\r';
        break;
    case 'f':
        c = '\f';
        break;
    default:
        break;
    }
    scratch->data[scratch->size++] = (char)c;
    return STATUS_OK;
}

/* Up to the end of the joined line, for a key only up to a separator, which stays. */
static enum status read_text(struct cursor *cursor, bool key, struct arena *arena, struct scratch *scratch,
                             struct string *text)
{
    scratch->size = 0;
    while (cursor->at < cursor->end) {
        const uint8_t c = *cursor->at;

        if (key && (c == '=' || c == ':' || is_blank(c))) {
            break;
        }
        cursor->at++;
        if (c == '\\') {
            const enum status status = read_escape(cursor, scratch);

            if (status != STATUS_OK) {
                return status;
            }
        } else {
            scratch->data[scratch->size++] = (char)c;
        }
    }
    *text = arena_copy_string(arena, (struct string){scratch->data, scratch->size});
    return STATUS_OK;
}

/* A zero byte would cut a text short unnoticed. Other bytes that are not UTF-8 would break each response with them. */
static enum status check_bytes(const struct cursor *cursor, struct property *property)
{
    for (const uint8_t *at = cursor->at; at < cursor->end;) {
        const size_t length = *at != 0 ? utf8_sequence(at, (size_t)(cursor->end - at)) : 0;

        if (length == 0) {
            return config_invalid(cursor->problem, "line %d: byte 0x%02x is not valid in UTF-8 text; save the file as "
                                                   "UTF-8", cursor->line, (unsigned)*at);
        }
        property->beyond_ascii = property->beyond_ascii || length > 1;
        at += length;
    }
    return STATUS_OK;
}

/* Splits the joined line in `scratch`, which begins on `line`. */
static enum status read_property(struct scratch *scratch, int line, struct arena *arena, struct property *property,
                                 struct config_problem *problem)
{
    const uint8_t *begin = (const uint8_t *)scratch->data;
    struct cursor cursor = {.at = begin, .end = begin + scratch->size, .line = line, .problem = problem};

    *property = (struct property){.line = line};
    enum status status = check_bytes(&cursor, property);

    status = status == STATUS_OK ? read_text(&cursor, true, arena, scratch, &property->key) : status;
    if (status != STATUS_OK) {
        return status;
    }
    if (property->key.size == 0 || property->key.size > PROPERTIES_KEY_MAX) {
        return config_invalid(problem, "line %d: the key is %s", line, property->key.size == 0 ? "empty" : "too long");
    }
    skip_blanks(&cursor);
    if (cursor.at < cursor.end && (*cursor.at == '=' || *cursor.at == ':')) {
        cursor.at++;
        skip_blanks(&cursor);
    }
    return read_text(&cursor, false, arena, scratch, &property->value);
}

/* Copies the next line that is neither empty nor a comment into `scratch`, with the lines that continue it. Returns the
 * number of its first line, or 0 at the end of the text. */
static int join_line(struct cursor *cursor, struct scratch *scratch)
{
    int first = 0;
    bool continued = false;

    scratch->size = 0;
    while (cursor->at < cursor->end && (scratch->size == 0 || continued)) {
        skip_blanks(cursor);
        first = scratch->size == 0 ? cursor->line : first;
        continued = false;
        if (scratch->size > 0 || cursor->at == cursor->end || (*cursor->at != '#' && *cursor->at != '!')) {
            for (; cursor->at < cursor->end && !is_line_end(*cursor->at); cursor->at++) {
                continued = *cursor->at == '\\' && !continued;
                scratch->data[scratch->size++] = (char)*cursor->at;
            }
        }
        scratch->size -= continued ? 1 : 0;
        skip_line(cursor);
    }
    return scratch->size > 0 ? first : 0;
}

static enum status add_property(struct properties *properties, struct property property,
                                struct config_problem *problem)
{
    const struct property *earlier = properties_get(properties, property.key);

    if (earlier != NULL) {
        property.replaced_line = string_equal(earlier->value, property.value) ? earlier->replaced_line : earlier->line;
        properties->items[earlier - properties->items] = property;
        return STATUS_OK;
    }
    if (properties->count == PROPERTIES_COUNT_MAX) {
        config_problem_set(problem, "line %d: more than %d keys", property.line, PROPERTIES_COUNT_MAX);
        return STATUS_TOO_LARGE;
    }
    properties->items[properties->count++] = property;
    return STATUS_OK;
}

static enum status parse_lines(struct bytes text, struct arena *arena, struct properties *properties,
                               struct config_problem *problem)
{
    struct cursor cursor = {.at = text.data, .end = text.data + text.size, .line = 1, .problem = problem};
    struct scratch scratch = {.data = arena_need(arena, text.size + 1, 1)};
    enum status status = STATUS_OK;

    properties->items = arena_need(arena, PROPERTIES_COUNT_MAX, sizeof(*properties->items));
    for (int line; status == STATUS_OK && (line = join_line(&cursor, &scratch)) != 0;) {
        struct property property;

        status = read_property(&scratch, line, arena, &property, problem);
        status = status == STATUS_OK ? add_property(properties, property, problem) : status;
    }
    return status;
}

enum status properties_parse(struct bytes text, struct arena *arena, struct properties *properties,
                             struct config_problem *problem)
{
    *properties = (struct properties){.items = NULL};
    if (text.size > PROPERTIES_FILE_MAX) {
        config_problem_set(problem, "the file is larger than %d bytes", PROPERTIES_FILE_MAX);
        return STATUS_TOO_LARGE;
    }
    if (!text_skip_mark(&text)) {
        config_problem_set(problem, TEXT_IS_UTF16);
        return STATUS_INVALID;
    }
    return parse_lines(text.size > 0 ? text : bytes_of("", 0), arena, properties, problem);
}

const struct property *properties_get(const struct properties *properties, struct string key)
{
    for (size_t i = 0; i < properties->count; i++) {
        if (string_equal(properties->items[i].key, key)) {
            return &properties->items[i];
        }
    }
    return NULL;
}

bool properties_key_is_stray(struct string key)
{
    bool capital = false;

    for (size_t i = 0; i < key.size; i++) {
        const unsigned char c = (unsigned char)key.data[i];

        if (!isalnum(c) && c != '+' && c != '/') {
            return false;
        }
        capital = capital || isupper(c);
    }
    return capital;
}

struct config_setting property_setting(const struct property *property, const char *path, struct arena *arena)
{
    return (struct config_setting){.name = property->key.data,
                                   .value = property->value.data,
                                   .place = arena_format(arena, "%.300s: line %d", path, property->line).data,
                                   .source = CONFIG_SOURCE_FILE,
                                   .line = property->line};
}

const char *properties_warning(const struct properties *properties, const char *path, struct arena *arena)
{
    const char *text = NULL;

    for (size_t i = 0, listed = 0; i < properties->count && listed < WARNING_ITEMS_MAX; i++) {
        const struct property *property = &properties->items[i];

        if (property->replaced_line != 0) {
            text = arena_format(arena, "%s%s line %d replaces the value of %s on line %d", text != NULL ? text : path,
                                listed++ > 0 ? ";" : ":", property->line, property->key.data,
                                property->replaced_line).data;
        }
        if (property->beyond_ascii) {
            text = arena_format(arena, "%s%s line %d is read as UTF-8, but Kafka reads it as ISO 8859-1 (both read "
                                       "\\uXXXX alike)", text != NULL ? text : path, listed++ > 0 ? ";" : ":",
                                property->line).data;
        }
    }
    return text;
}
