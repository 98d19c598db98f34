/* Reads a request's path and query. A path is split before it is decoded, because a subject may contain a slash. */
#include "common/schema/registry/pass.h"

#include "common/base/url.h"
#include "common/json/json_text.h"

#include <ctype.h>
#include <strings.h>

#define DEFAULT_CONTEXT STRING(":.:")
#define INT32_DIGITS_MAX 10

/* Removes the next part that is not empty from *rest. Empty at the end. */
static struct string target_next(struct string *rest, char separator)
{
    while (rest->size > 0 && rest->data[0] == separator) {
        *rest = (struct string){rest->data + 1, rest->size - 1};
    }
    const char *end = memchr(rest->data, separator, rest->size);
    const struct string part = {rest->data, end != NULL ? (size_t)(end - rest->data) : rest->size};

    *rest = (struct string){rest->data + part.size, rest->size - part.size};
    return part;
}

bool pass_match(struct pass *pass, struct string path, const char *pattern)
{
    struct string rest = string_of(pattern);
    struct string subject = STRING_NULL;
    struct string number = STRING_NULL;
    struct string wanted;

    do {
        const struct string segment = target_next(&path, '/');

        wanted = target_next(&rest, '/');
        if (segment.size > 0 && string_is(wanted, "$")) {
            subject = segment;
        } else if (segment.size > 0 && string_is(wanted, "#")) {
            number = segment;
        } else if (!string_equal(segment, wanted)) {
            return false;
        }
    } while (wanted.size > 0);
    pass->subject = subject.data != NULL ? url_decode(pass->arena, subject, false) : subject;
    pass->number = number.data != NULL ? url_decode(pass->arena, number, false) : number;
    return true;
}

struct string pass_parameter(const struct pass *pass, const char *name, size_t index)
{
    for (struct string rest = pass->query; rest.size > 0;) {
        struct string value = target_next(&rest, '&');

        if (string_is(target_next(&value, '='), name) && value.size > 0 && index-- == 0) {
            return url_decode(pass->arena, (struct string){value.data + 1, value.size - 1}, true);
        }
    }
    return STRING_NULL;
}

bool pass_flag(const struct pass *pass, const char *name)
{
    const struct string value = pass_parameter(pass, name, 0);

    return value.data != NULL && strcasecmp(value.data, "true") == 0;
}

bool registry_parse_int32(struct string text, int32_t *number)
{
    const size_t sign = text.size > 0 && text.data[0] == '-';
    int64_t value = 0;

    if (text.size == sign || text.size > sign + INT32_DIGITS_MAX) {
        return false;
    }
    for (size_t i = sign; i < text.size; i++) {
        if (!isdigit((uint8_t)text.data[i])) {
            return false;
        }
        value = (value * 10) + (text.data[i] - '0');
    }
    *number = value <= INT32_MAX ? (int32_t)(sign ? -value : value) : 0;
    return value <= INT32_MAX;
}

struct string pass_check_subject(struct pass *pass, struct string subject)
{
    struct buffer escaped = {0};

    if (string_starts_with(subject, DEFAULT_CONTEXT)) {
        subject = (struct string){subject.data + DEFAULT_CONTEXT.size, subject.size - DEFAULT_CONTEXT.size};
    }
    if (schema_table_newest(pass->table, subject) != NULL) {
        return subject; /* another registry may have had other rules */
    }
    bool valid = subject.size > 0 && subject.size <= REGISTRY_SUBJECT_MAX && json_append_string(&escaped, subject) &&
                 !string_is(subject, "__GLOBAL") && !string_is(subject, "__EMPTY");

    buffer_deinit(&escaped);
    for (size_t i = 0; i < subject.size && valid; i++) {
        valid = (uint8_t)subject.data[i] >= ' ' && subject.data[i] != '\x7f';
    }
    if (schema_subject_has_context(subject)) {
        pass_fail(pass, REGISTRY_INVALID_SUBJECT, "Contexts are not supported: use a subject without the prefix ':.'.");
    } else if (!valid) {
        pass_fail(pass, REGISTRY_INVALID_SUBJECT,
                  "The specified subject is not valid: it must be 1 to %d bytes of UTF-8 without control characters, "
                  "and neither __GLOBAL nor __EMPTY.", REGISTRY_SUBJECT_MAX);
    }
    return subject;
}
