/* See produce_json.h. */
#include "cli/text/produce_json.h"

#include "cli/text/text.h"
#include "cli/text/times.h"
#include "common/base/base64.h"
#include "common/json/json.h"

#include <stdio.h>
#include <strings.h>

/* The members that a record may have. `consume -J` prints those from "topic" on, which are ignored here. */
static const char *const known_names[] = {"key",       "value", "payload", "headers", "partition",
                                          "timestamp", "ts",    "topic",   "offset",  "tstype",
                                          "broker"};

static struct string trim(struct string name)
{
    while (name.size > 0 && name.data[0] == ' ') {
        name.data++;
        name.size--;
    }
    while (name.size > 0 && name.data[name.size - 1] == ' ') {
        name.size--;
    }
    return name;
}

static bool name_is(struct string name, const char *known)
{
    const struct string trimmed = trim(name);

    return trimmed.size == strlen(known) && strncasecmp(trimmed.data, known, trimmed.size) == 0;
}

/* The last member of this name, the exact one if there is one. */
static const struct json_value *find_member(const struct json_value *object, const char *name)
{
    const struct json_value *found = json_find(object, name);

    for (const struct json_value *member = object->first; found == NULL && member != NULL; member = member->next) {
        found = name_is(member->name, name) ? member : NULL;
    }
    return found;
}

static const struct json_value *find_either(const struct json_value *object, const char *name, const char *other)
{
    const struct json_value *found = find_member(object, name);

    return found != NULL ? found : find_member(object, other);
}

static const struct json_value *find_unknown(const struct json_value *object)
{
    for (const struct json_value *member = object->first; member != NULL; member = member->next) {
        bool known = false;

        for (size_t i = 0; i < ARRAY_COUNT(known_names); i++) {
            known = known || name_is(member->name, known_names[i]);
        }
        if (!known) {
            return member;
        }
    }
    return NULL;
}

/* The bytes that a JSON value stands for. */
static enum status value_bytes(const struct json_value *value, struct arena *arena, struct bytes *bytes)
{
    const struct json_value *base64 = json_find(value, "base64");

    if (value->kind == JSON_NULL) {
        *bytes = BYTES_NULL;
    } else if (value->kind == JSON_STRING) {
        *bytes = bytes_of_string(value->text);
    } else if (base64 != NULL && value->first->next == NULL) {
        return base64->kind == JSON_STRING ? base64_read(base64->text, arena, bytes) : STATUS_INVALID;
    } else {
        *bytes = bytes_of_string(value->source);
    }
    return STATUS_OK;
}

static enum status read_headers(const struct json_value *value, struct arena *arena, struct record_header *headers,
                                size_t *count)
{
    const struct json_value *child = value->first;

    if (value->kind == JSON_NULL) {
        return STATUS_OK;
    }
    if (value->kind != JSON_OBJECT && value->kind != JSON_ARRAY) {
        return STATUS_INVALID;
    }
    while (child != NULL) {
        if (*count == PRODUCE_HEADERS_MAX) {
            return STATUS_TOO_LARGE;
        }
        struct record_header *header = &headers[*count];

        header->key = child->name;
        if (value->kind == JSON_ARRAY) {
            if (child->kind != JSON_STRING || child->next == NULL) {
                return STATUS_INVALID;
            }
            header->key = child->text;
            child = child->next;
        }
        if (value_bytes(child, arena, &header->value) != STATUS_OK) {
            return STATUS_INVALID;
        }
        (*count)++;
        child = child->next;
    }
    return STATUS_OK;
}

/* Appends the headers to those that the record already has. */
static enum status add_headers(const struct json_value *value, struct arena *arena, struct record_draft *draft,
                               const char **why)
{
    struct record_header *headers = arena_alloc_array(arena, PRODUCE_HEADERS_MAX, sizeof(*headers));

    if (headers == NULL) {
        *why = "the record is too large";
        return STATUS_INVALID;
    }
    for (size_t i = 0; i < draft->header_count; i++) {
        headers[i] = draft->headers[i];
    }
    draft->headers = headers;
    if (read_headers(value, arena, headers, &draft->header_count) != STATUS_OK) {
        *why = "headers must be {\"name\": \"value\"} or [\"name\", \"value\"]";
        return STATUS_INVALID;
    }
    return STATUS_OK;
}

/* Milliseconds since 1970, or a time as people write it. */
static bool read_time(const struct json_value *value, int64_t *ms)
{
    char text[64];

    if (value->kind != JSON_STRING) {
        return json_integer(value, ms) == STATUS_OK && *ms >= TIMESTAMP_NONE;
    }
    snprintf(text, sizeof(text), "%.*s", STRING_ARGS(value->text));
    return value->text.size < sizeof(text) && (time_parse(text, ms) || (integer_parse(text, ms) && *ms >= 0));
}

static enum status read_place(const struct json_value *object, struct produce_record *record, const char **why)
{
    const struct json_value *member = find_member(object, "partition");
    int64_t number;

    if (member != NULL && member->kind != JSON_NULL) {
        if (json_integer(member, &number) != STATUS_OK || number < 0 || number > INT32_MAX) {
            *why = "partition is not a valid partition number";
            return STATUS_INVALID;
        }
        record->partition = (int32_t)number;
    }
    member = find_either(object, "timestamp", "ts");
    if (member != NULL && member->kind != JSON_NULL && !read_time(member, &record->draft.timestamp)) {
        *why = "timestamp is neither a number of milliseconds nor a time like 2026-12-24T18:30Z";
        return STATUS_INVALID;
    }
    return STATUS_OK;
}

/* `format` has one "%.*s", for `text`. */
static const char *explain(struct arena *arena, const char *format, struct string text)
{
    const size_t size = strlen(format) + text.size + 1;
    char *explained = arena_alloc(arena, size);

    if (explained == NULL) {
        return "the record is too large";
    }
    snprintf(explained, size, format, STRING_ARGS(text));
    return explained;
}

/* A record without a value is a tombstone, so the value may be omitted only if no member is unknown (misspelt). */
static enum status check_absence(const struct json_value *object, struct arena *arena, const char **why)
{
    const struct json_value *unknown = find_unknown(object);

    if (unknown == NULL && (find_member(object, "key") != NULL || find_member(object, "headers") != NULL)) {
        return STATUS_OK;
    }
    *why = unknown == NULL ? "the record has neither key nor value"
                           : explain(arena,
                                     "no value, and \"%.*s\" is not a known field; a tombstone needs a null value",
                                     unknown->name);
    return STATUS_INVALID;
}

enum status produce_json_read(struct bytes text, struct arena *arena, struct produce_record *record, const char **why)
{
    struct json_value *object;
    size_t error_at;

    const struct string line = {(const char *)text.data, text.size};
    const enum status parsed = json_read(line, arena, &object, &error_at);

    if (parsed == STATUS_TOO_LARGE) {
        *why = "the JSON is too large or nested too deeply; pass the value as a string";
        return STATUS_INVALID;
    }
    if (parsed != STATUS_OK) {
        const struct string rest = {line.data + error_at, line.size - error_at < 20 ? line.size - error_at : 20};

        *why = rest.size > 0 ? explain(arena, "invalid JSON at: %.*s", rest)
                             : "the JSON object does not end on this line";
        return STATUS_INVALID;
    }
    if (object->kind != JSON_OBJECT) {
        *why = "not a JSON object";
        return STATUS_INVALID;
    }
    const struct json_value *key = find_member(object, "key");
    const struct json_value *value = find_either(object, "value", "payload");
    const struct json_value *headers = find_member(object, "headers");

    if (key != NULL && value_bytes(key, arena, &record->draft.key) != STATUS_OK) {
        *why = "key is not valid base64";
        return STATUS_INVALID;
    }
    if (value == NULL && check_absence(object, arena, why) != STATUS_OK) {
        return STATUS_INVALID;
    }
    if (value != NULL && value_bytes(value, arena, &record->draft.value) != STATUS_OK) {
        *why = "value is not valid base64";
        return STATUS_INVALID;
    }
    const enum status status = read_place(object, record, why);

    return status == STATUS_OK && headers != NULL ? add_headers(headers, arena, &record->draft, why) : status;
}
