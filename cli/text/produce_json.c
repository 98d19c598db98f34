/* See produce_json.h. */
#include "cli/text/produce_json.h"

#include "cli/text/text.h"
#include "cli/text/times.h"
#include "cli/text/zone.h"
#include "common/json/json_record.h"

#include <stdio.h>
#include <strings.h>

/* What `consume -J` and the HTTP API print about a record's origin. */
static const char *const origin_names[] = {
    "topic",       "offset",      "tstype",        "broker",    "delivery_count", "header_count",  "compression",
    "transaction", "key_decoded", "value_decoded", "key_error", "value_error",    "transactional", "key_schema_id",
    "value_schema_id"};

enum field {
    FIELD_KEY,
    FIELD_VALUE,
    FIELD_KEY_SCHEMA,
    FIELD_VALUE_SCHEMA,
    FIELD_HEADERS,
    FIELD_PARTITION,
    FIELD_TIMESTAMP,
    FIELD_ENCODING,
    FIELDS
};

/* The members of a line that make its record; NULL where there is none. */
struct fields {
    const struct json_value *of[FIELDS];
    bool base64;
};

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

static struct fields find_fields(const struct json_value *object)
{
    const struct json_value *encoding = find_member(object, "encoding");
    const bool base64 = encoding != NULL && string_is(encoding->text, "base64");

    return (struct fields){
        .of = {[FIELD_KEY] = find_member(object, "key"),
               [FIELD_VALUE] = find_either(object, "value", "payload"),
               [FIELD_KEY_SCHEMA] = find_member(object, "key_schema"),
               [FIELD_VALUE_SCHEMA] = find_member(object, "value_schema"),
               [FIELD_HEADERS] = find_member(object, "headers"),
               [FIELD_PARTITION] = find_member(object, "partition"),
               [FIELD_TIMESTAMP] = find_either(object, "timestamp", "ts"),
               [FIELD_ENCODING] = base64 || (encoding != NULL && string_is(encoding->text, "utf8")) ? encoding : NULL},
        .base64 = base64};
}

/* Lists unknown members, and those that lose against another of the same meaning. */
static void list_ignored(const struct json_value *object, const struct fields *fields, struct produce_record *record)
{
    for (const struct json_value *member = object->first; member != NULL; member = member->next) {
        bool known = false;

        for (size_t i = 0; i < FIELDS; i++) {
            known = known || member == fields->of[i];
        }
        for (size_t i = 0; i < ARRAY_COUNT(origin_names); i++) {
            known = known || name_is(member->name, origin_names[i]);
        }
        if (!known && record->ignored_count < PRODUCE_IGNORED_MAX) {
            record->ignored[record->ignored_count++] = member->name;
        }
    }
}

/* Appends the headers to those that the record already has. */
static enum status add_headers(const struct fields *fields, struct arena *arena, struct record_draft *draft,
                               const char **why)
{
    const struct json_value *list = fields->of[FIELD_HEADERS];
    struct record_header *headers = arena_alloc_array(arena, PRODUCE_HEADERS_MAX, sizeof(*headers));
    bool valid = list->kind == JSON_NULL || list->kind == JSON_OBJECT || list->kind == JSON_ARRAY;

    if (headers == NULL) {
        *why = "the record is too large";
        return STATUS_INVALID;
    }
    for (size_t i = 0; i < draft->header_count; i++) {
        headers[i] = draft->headers[i];
    }
    draft->headers = headers;
    for (const struct json_value *at = list->first; valid && at != NULL; draft->header_count++) {
        struct record_header *header = &headers[draft->header_count];
        const struct json_value *value;

        valid = draft->header_count < PRODUCE_HEADERS_MAX &&
                json_record_header(list, &at, arena, &header->key, &value) &&
                json_record_data(value, fields->base64, arena, &header->value) != STATUS_INVALID;
    }
    if (!valid) {
        *why = "headers must be {\"name\": \"value\"}, [\"name\", \"value\"] or "
               "[{\"key\": \"name\", \"value\": \"value\"}]";
    }
    return valid ? STATUS_OK : STATUS_INVALID;
}

/* The HTTP API omits the headers that exceed its limits, and then counts more than it lists. */
static bool lacks_headers(const struct json_value *object, size_t listed)
{
    const struct json_value *member = json_find(object, "header_count");
    int64_t count;

    return member != NULL && json_integer(member, &count) == STATUS_OK && count > (int64_t)listed;
}

/* Milliseconds since 1970, or a time as people write it. */
static bool read_time(const struct json_value *value, int64_t *ms, bool *zone_assumed)
{
    char text[64];

    if (value->kind != JSON_STRING) {
        return json_integer(value, ms) == STATUS_OK && *ms >= TIMESTAMP_NONE;
    }
    snprintf(text, sizeof(text), "%.*s", STRING_ARGS(value->text));
    *zone_assumed = time_lacks_zone(text);
    return value->text.size < sizeof(text) && (time_parse(text, ms) || (integer_parse(text, ms) && *ms >= 0));
}

static enum status read_place(const struct fields *fields, struct produce_record *record, const char **why)
{
    const struct json_value *member = fields->of[FIELD_PARTITION];
    int64_t number;

    if (member != NULL && member->kind != JSON_NULL) {
        if (json_integer(member, &number) != STATUS_OK || number < 0 || number > INT32_MAX) {
            *why = "partition is not a valid partition number";
            return STATUS_INVALID;
        }
        record->partition = (int32_t)number;
    }
    member = fields->of[FIELD_TIMESTAMP];
    if (member != NULL && member->kind != JSON_NULL &&
        !read_time(member, &record->draft.timestamp, &record->zone_assumed)) {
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
static enum status check_absence(const struct fields *fields, const struct produce_record *record, struct arena *arena,
                                 const char **why)
{
    if (record->ignored_count > 0) {
        *why = explain(arena, "--json expects exported records, but this has \"%.*s\" and no value (null for a "
                              "tombstone); to send each line as it is, leave --json out", record->ignored[0]);
        return STATUS_INVALID;
    }
    if (fields->of[FIELD_KEY] == NULL && fields->of[FIELD_HEADERS] == NULL) {
        *why = "the record has neither key nor value";
        return STATUS_INVALID;
    }
    return STATUS_OK;
}

static bool read_schema(const struct json_value *object, struct produce_schema *schema)
{
    const struct json_value *id = json_find(object, "id");
    const struct json_value *guid = json_find(object, "guid");
    const struct json_value *name = json_find(object, "name");
    const struct json_value *in_header = json_find(object, "in_header");
    int64_t number = SCHEMA_ID_NONE;

    *schema = (struct produce_schema){.message = name != NULL && name->kind == JSON_STRING ? name->text : STRING_NULL,
                                      .named = true,
                                      .in_header = guid != NULL || (in_header != NULL && in_header->truth)};
    if (guid != NULL) {
        return guid->kind == JSON_STRING && schema_guid_parse(guid->text, &schema->key.guid);
    }
    if (id != NULL && (json_integer(id, &number) != STATUS_OK || number < 1 || number > INT32_MAX)) {
        return false;
    }
    schema->key.id = (int32_t)number;
    return object->kind == JSON_OBJECT;
}

static enum status read_part(const struct fields *fields, enum record_part part, struct arena *arena,
                             struct produce_record *record, const char **why)
{
    const bool key = part == RECORD_KEY;
    const struct json_value *member = fields->of[key ? FIELD_KEY : FIELD_VALUE];
    const struct json_value *schema = fields->of[key ? FIELD_KEY_SCHEMA : FIELD_VALUE_SCHEMA];

    if (member == NULL) {
        return STATUS_OK;
    }
    record->json[part] = member->source;
    if (schema != NULL && schema->kind != JSON_NULL) {
        *why = key ? "key_schema must be like {\"id\": 7}" : "value_schema must be like {\"id\": 7}";
        return read_schema(schema, &record->schemas[part]) ? STATUS_OK : STATUS_INVALID;
    }
    if (json_record_data(member, fields->base64, arena, key ? &record->draft.key : &record->draft.value) ==
        STATUS_INVALID) {
        *why = key ? "key is not valid base64, or is truncated" : "value is not valid base64, or is truncated";
        return STATUS_INVALID;
    }
    return STATUS_OK;
}

static enum status read_record(const struct json_value *object, struct arena *arena, struct produce_record *record,
                               const char **why)
{
    const struct fields fields = find_fields(object);
    struct record_draft *draft = &record->draft;
    const size_t common_headers = draft->header_count;

    list_ignored(object, &fields, record);
    if (read_part(&fields, RECORD_KEY, arena, record, why) != STATUS_OK ||
        read_part(&fields, RECORD_VALUE, arena, record, why) != STATUS_OK ||
        (fields.of[FIELD_VALUE] == NULL && check_absence(&fields, record, arena, why) != STATUS_OK) ||
        read_place(&fields, record, why) != STATUS_OK ||
        (fields.of[FIELD_HEADERS] != NULL && add_headers(&fields, arena, draft, why) != STATUS_OK)) {
        return STATUS_INVALID;
    }
    if (fields.of[FIELD_HEADERS] != NULL && lacks_headers(object, draft->header_count - common_headers)) {
        *why = "the headers are truncated: header_count is higher than their number";
        return STATUS_INVALID;
    }
    return STATUS_OK;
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
    return read_record(object, arena, record, why);
}
