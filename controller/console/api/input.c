/* Reads a request's query and body; see request.h. */
#include "controller/console/api/request.h"

#include <inttypes.h>

static const struct {
    const char *begin, *between, *end;
} JOINTS[] = {[JOIN_LIST] = {"", ",", ""}, [JOIN_FILTERS] = {"(", ") and (", ")"}};

bool decimal_parse(struct string text, int64_t *number)
{
    *number = 0;
    for (size_t i = 0; i < text.size; i++) {
        const int digit = text.data[i] - '0';

        if (digit < 0 || digit > 9 || *number > (INT64_MAX - digit) / 10) {
            return false;
        }
        *number = *number * 10 + digit;
    }
    return text.size > 0;
}

static struct string check_text(struct request *request, struct string text, const char *name, size_t size_max,
                                enum presence presence)
{
    if (presence == REQUIRED && text.size == 0) {
        (void)request_invalid(request, "%s is required.", name);
        return STRING("");
    }
    if (text.size > size_max) {
        (void)request_invalid(request, "%s is longer than %zu bytes.", name, size_max);
        return STRING("");
    }
    return text;
}

static int64_t check_integer(struct request *request, bool parsed, int64_t number, const char *name,
                             struct bounds bounds)
{
    if (!parsed || number < bounds.min || number > bounds.max) {
        (void)request_invalid(request, "%s must be an integer from %" PRId64 " to %" PRId64 ".", name, bounds.min,
                              bounds.max);
        return bounds.absent;
    }
    return number;
}

static int check_word(struct request *request, struct string text, const char *name, const char *const *words)
{
    struct string list = STRING("");

    for (int i = 0; text.data != NULL && words[i] != NULL; i++) {
        if (string_is(text, words[i])) {
            return i;
        }
        list = arena_format(request->arena, "%s%s%s", list.data, i > 0 ? ", " : "", words[i]);
    }
    if (text.data != NULL) {
        (void)request_invalid(request, "%s must be one of %s.", name, list.data);
    }
    return 0;
}

static struct string query_single(struct request *request, const char *name)
{
    const struct string first = http_request_argument_bytes(request->http, name, 0);
    struct string other = first;

    for (size_t i = 1; other.data != NULL; i++) {
        if (!string_equal(other, first)) {
            (void)request_invalid(request, "%s is repeated with another value; it takes only one.", name);
            break;
        }
        other = http_request_argument_bytes(request->http, name, i);
    }
    return first;
}

struct string query_joined(struct request *request, const char *name, size_t size_max, enum query_join join)
{
    struct string all = http_request_argument_bytes(request->http, name, 0);
    struct buffer text;
    size_t count = 0;

    buffer_init(&text);
    for (size_t i = 0;; i++) {
        const struct string value = http_request_argument_bytes(request->http, name, i);

        if (value.data == NULL) {
            break;
        }
        if (value.size > 0) {
            buffer_append_format(&text, "%s", count++ > 0 ? JOINTS[join].between : JOINTS[join].begin);
            buffer_append(&text, value.data, value.size);
            all = value;
        }
    }
    if (count > 1) {
        buffer_append_format(&text, "%s", JOINTS[join].end);
        all = arena_copy_string(request->arena, (struct string){(const char *)text.data, text.size});
    }
    buffer_deinit(&text);
    return check_text(request, all, name, size_max, OPTIONAL);
}

struct string query_text(struct request *request, const char *name, size_t size_max, enum presence presence)
{
    return check_text(request, query_single(request, name), name, size_max, presence);
}

int64_t query_integer(struct request *request, const char *name, struct bounds bounds)
{
    const struct string text = query_single(request, name);
    int64_t number;
    const bool parsed = decimal_parse(text, &number);

    return text.data == NULL ? bounds.absent : check_integer(request, parsed, number, name, bounds);
}

int query_word(struct request *request, const char *name, const char *const *words)
{
    return check_word(request, query_single(request, name), name, words);
}

struct string value_text(struct request *request, const struct json_value *value, const char *name, size_t size_max,
                         enum presence presence)
{
    if (value == NULL || (value->kind == JSON_NULL && presence == NULLABLE)) {
        return check_text(request, STRING_NULL, name, size_max, presence);
    }
    if (value->kind != JSON_STRING) {
        (void)request_invalid(request, "%s must be a string.", name);
        return STRING("");
    }
    return check_text(request, value->text.size > 0 ? value->text : STRING(""), name, size_max, presence);
}

int64_t value_integer(struct request *request, const struct json_value *value, const char *name, struct bounds bounds,
                      enum presence presence)
{
    int64_t number = 0;
    const bool parsed = value != NULL && json_integer(value, &number) == STATUS_OK;

    if (value == NULL ? presence == OPTIONAL : presence == NULLABLE && value->kind == JSON_NULL) {
        return bounds.absent;
    }
    return check_integer(request, parsed, number, name, bounds);
}

size_t value_count(struct request *request, const struct json_value *value, const char *name, enum json_kind kind,
                   size_t count_max)
{
    size_t count = 0;

    if (value == NULL) {
        return 0;
    }
    for (const struct json_value *child = value->first; value->kind == kind && child != NULL; child = child->next) {
        count++;
    }
    if (value->kind != kind || count > count_max) {
        (void)request_invalid(request, "%s must be an %s of at most %zu items.", name,
                              kind == JSON_ARRAY ? "array" : "object", count_max);
        return 0;
    }
    return count;
}

static bool is_listed(const char *names, struct string name)
{
    for (size_t size; (size = strcspn(names, " ")) > 0; names += size + strspn(names + size, " ")) {
        if (string_equal((struct string){names, size}, name)) {
            return true;
        }
    }
    return false;
}

bool value_has_only(struct request *request, const struct json_value *value, const char *names)
{
    if (value->kind != JSON_OBJECT) {
        return request_invalid(request, "An object is expected, with these members: %s.", names);
    }
    for (const struct json_value *member = value->first; member != NULL; member = member->next) {
        if (!is_listed(names, member->name)) {
            return request_invalid(request, "Only these members are known: %s; not \"%.*s\".", names,
                                   STRING_ARGS(member->name));
        }
    }
    return true;
}

struct string body_text(struct request *request, const char *name, size_t size_max, enum presence presence)
{
    return value_text(request, json_find(request->body, name), name, size_max, presence);
}

int64_t body_integer(struct request *request, const char *name, struct bounds bounds, enum presence presence)
{
    return value_integer(request, json_find(request->body, name), name, bounds, presence);
}

int body_word(struct request *request, const char *name, const char *const *words, enum presence presence)
{
    return check_word(request, body_text(request, name, TEXT_MAX, presence), name, words);
}

bool body_flag(struct request *request, const char *name)
{
    const struct json_value *value = json_find(request->body, name);

    if (value != NULL && value->kind != JSON_BOOL) {
        return request_invalid(request, "%s must be true or false.", name);
    }
    return value != NULL && value->truth;
}
