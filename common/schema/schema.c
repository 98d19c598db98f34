/* See schema.h. */
#include "common/schema/schema.h"

#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

static const char *const SCHEMA_TYPE_NAMES[] = {"AVRO", "PROTOBUF", "JSON", "UNKNOWN"};
static const char GUID_DIGITS[] = "0123456789abcdef";

const char *schema_type_name(enum schema_type type)
{
    return SCHEMA_TYPE_NAMES[type];
}

enum schema_type schema_type_parse(struct string name)
{
    for (enum schema_type type = SCHEMA_AVRO; type < SCHEMA_UNKNOWN; type++) {
        if (name.size == strlen(SCHEMA_TYPE_NAMES[type]) &&
            strncasecmp(name.data, SCHEMA_TYPE_NAMES[type], name.size) == 0) {
            return type;
        }
    }
    return SCHEMA_UNKNOWN;
}

enum status schema_fail(struct schema_problem *problem, enum status status, const char *format, ...)
{
    struct schema_problem formatted = {0};
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(formatted.text, sizeof(formatted.text), format, arguments);
    va_end(arguments);
    *problem = formatted;
    return status;
}

static bool guid_has_dash_before(size_t byte)
{
    return byte == 4 || byte == 6 || byte == 8 || byte == 10;
}

char *schema_guid_format(struct uuid guid, char text[SCHEMA_GUID_TEXT_SIZE + 1])
{
    char *at = text;

    for (size_t i = 0; i < sizeof(guid.data); i++) {
        if (guid_has_dash_before(i)) {
            *at++ = '-';
        }
        *at++ = GUID_DIGITS[guid.data[i] >> 4];
        *at++ = GUID_DIGITS[guid.data[i] & 15];
    }
    *at = '\0';
    return text;
}

bool schema_guid_parse(struct string text, struct uuid *guid)
{
    struct uuid parsed = UUID_ZERO;
    const char *at = text.data;

    if (text.size != SCHEMA_GUID_TEXT_SIZE) {
        return false;
    }
    for (size_t i = 0; i < sizeof(parsed.data); i++) {
        if (guid_has_dash_before(i) && *at++ != '-') {
            return false;
        }
        for (int half = 0; half < 2; half++, at++) {
            const char *digit = strchr(GUID_DIGITS, *at >= 'A' && *at <= 'F' ? *at - 'A' + 'a' : *at);

            if (digit == NULL || *digit == '\0') {
                return false;
            }
            parsed.data[i] = (uint8_t)(parsed.data[i] << 4 | (digit - GUID_DIGITS));
        }
    }
    *guid = parsed;
    return true;
}

const char *schema_key_describe(const struct schema_key *key, struct schema_problem *name)
{
    char guid[SCHEMA_GUID_TEXT_SIZE + 1];

    if (key->subject.data != NULL && key->version == SCHEMA_VERSION_LATEST) {
        schema_fail(name, STATUS_OK, "the subject %.*s", STRING_ARGS(key->subject));
    } else if (key->subject.data != NULL) {
        schema_fail(name, STATUS_OK, "version %d of the subject %.*s", key->version, STRING_ARGS(key->subject));
    } else if (key->id != SCHEMA_ID_NONE) {
        schema_fail(name, STATUS_OK, "schema %d", key->id);
    } else {
        schema_fail(name, STATUS_OK, "schema %s", schema_guid_format(key->guid, guid));
    }
    return name->text;
}

struct string schema_member_text(const struct json_value *object, const char *name)
{
    const struct json_value *member = json_find(object, name);

    return member != NULL && member->kind == JSON_STRING ? member->text : STRING_NULL;
}

int32_t schema_member_int32(const struct json_value *object, const char *name)
{
    const struct json_value *member = json_find(object, name);
    int64_t number = 0;

    if (member == NULL || json_integer(member, &number) != STATUS_OK || number < INT32_MIN || number > INT32_MAX) {
        return 0;
    }
    return (int32_t)number;
}

bool schema_name_split(struct string name, char separator, struct string suffix, struct string *stem)
{
    if (suffix.size == 0 || name.size < suffix.size + 2) {
        return false;
    }
    *stem = (struct string){name.data, name.size - suffix.size - 1};
    return name.data[stem->size] == separator && memcmp(name.data + stem->size + 1, suffix.data, suffix.size) == 0;
}

struct string schema_blank_comments(struct string text, struct arena *arena)
{
    char *copy = NULL;
    bool quoted = false;

    for (size_t i = 0; i + 1 < text.size; i++) {
        const char *at = text.data + i;

        if (quoted && *at == '\\') {
            i++;
        } else if (*at == '"') {
            quoted = !quoted;
        } else if (!quoted && *at == '/' && (at[1] == '/' || at[1] == '*')) {
            const struct string close = at[1] == '/' ? STRING("\n") : STRING("*/");
            const char *end = memmem(at + 2, text.size - i - 2, close.data, close.size);
            const size_t size = end != NULL ? (size_t)(end - at) + close.size : text.size - i;

            if (copy == NULL && (copy = arena_alloc(arena, text.size)) != NULL) {
                memcpy(copy, text.data, text.size);
            }
            if (copy == NULL || (end == NULL && at[1] == '*')) {
                break;
            }
            for (size_t k = i; k < i + size; k++) {
                copy[k] = copy[k] == '\n' ? '\n' : ' '; /* errors name lines */
            }
            i += size - 1;
        }
    }
    return copy != NULL ? (struct string){copy, text.size} : text;
}

/* A rule without a kind or a mode transforms in both directions. */
static struct string find_write_transform(const struct json_value *rules, const char *phase)
{
    const struct json_value *list = rules != NULL ? json_find(rules, phase) : NULL;

    for (const struct json_value *rule = list != NULL ? list->first : NULL; rule != NULL; rule = rule->next) {
        const struct json_value *disabled = json_find(rule, "disabled");
        const struct string name = schema_member_text(rule, "name");

        if ((disabled == NULL || !disabled->truth) && !string_is(schema_member_text(rule, "kind"), "CONDITION") &&
            !string_is(schema_member_text(rule, "mode"), "READ")) {
            return name.data != NULL ? name : STRING("");
        }
    }
    return STRING_NULL;
}

static enum status read_references(const struct json_value *list, struct arena *arena,
                                   struct schema_definition *definition, struct schema_problem *problem)
{
    size_t count = 0;

    if (list == NULL || list->kind == JSON_NULL) {
        return STATUS_OK;
    }
    if (list->kind != JSON_ARRAY) {
        return schema_fail(problem, STATUS_INVALID, "\"references\" is not an array");
    }
    for (const struct json_value *item = list->first; item != NULL; item = item->next) {
        count++;
    }
    definition->references = arena_alloc_array(arena, count, sizeof(struct schema_reference));
    if (definition->references == NULL) {
        return schema_fail(problem, STATUS_TOO_LARGE, "there are too many references");
    }
    for (const struct json_value *item = list->first; item != NULL; item = item->next) {
        const struct schema_reference reference = {.name = schema_member_text(item, "name"),
                                                   .subject = schema_member_text(item, "subject"),
                                                   .version = schema_member_int32(item, "version")};

        if (reference.name.data == NULL || reference.subject.data == NULL || reference.version == 0 ||
            reference.version < SCHEMA_VERSION_LATEST) {
            return schema_fail(problem, STATUS_INVALID, "a reference lacks its name, subject or version");
        }
        definition->references[definition->reference_count++] = reference;
    }
    return STATUS_OK;
}

enum status schema_definition_read(const struct json_value *object, struct arena *arena,
                                   struct schema_definition *definition, struct schema_problem *problem)
{
    const struct string type = schema_member_text(object, "schemaType");
    const int32_t id = schema_member_int32(object, "id");

    *definition = (struct schema_definition){.text = schema_member_text(object, "schema"),
                                             .id = id > 0 ? id : SCHEMA_ID_NONE,
                                             .type = type.size > 0 ? schema_type_parse(type) : SCHEMA_AVRO};
    definition->ambiguous = json_find(object, "ambiguous") != NULL;
    schema_guid_parse(schema_member_text(object, "guid"), &definition->guid);
    if (definition->text.data == NULL) {
        return schema_fail(problem, STATUS_INVALID, "the member \"schema\" is missing");
    }
    definition->rule = find_write_transform(json_find(object, "ruleSet"), "encodingRules");
    definition->rule_encodes = definition->rule.data != NULL;
    if (!definition->rule_encodes) {
        definition->rule = find_write_transform(json_find(object, "ruleSet"), "domainRules");
    }
    return read_references(json_find(object, "references"), arena, definition, problem);
}

void schema_references_write(const struct schema_definition *definition, struct json_writer *json)
{
    json_name(json, "references");
    json_begin_array(json);
    for (size_t i = 0; i < definition->reference_count; i++) {
        json_begin_object(json);
        json_member_string(json, "name", definition->references[i].name);
        json_member_string(json, "subject", definition->references[i].subject);
        json_member_number(json, "version", definition->references[i].version);
        json_end_object(json);
    }
    json_end_array(json);
}

void schema_definition_write(const struct schema_definition *definition, struct buffer *out)
{
    char guid[SCHEMA_GUID_TEXT_SIZE + 1];
    struct json_writer json;

    json_writer_init(&json, out);
    json_begin_object(&json);
    json_member_number(&json, "id", definition->id);
    json_member_text(&json, "guid", schema_guid_format(definition->guid, guid));
    json_member_text(&json, "schemaType", schema_type_name(definition->type));
    json_member_string(&json, "schema", definition->text);
    schema_references_write(definition, &json);
    if (definition->ambiguous) {
        json_member_bool(&json, "ambiguous", true);
    }
    if (definition->rule.data != NULL) {
        json_name(&json, "ruleSet");
        json_begin_object(&json);
        json_name(&json, definition->rule_encodes ? "encodingRules" : "domainRules");
        json_begin_array(&json);
        json_begin_object(&json);
        json_member_string(&json, "name", definition->rule);
        json_end_object(&json);
        json_end_array(&json);
        json_end_object(&json);
    }
    json_end_object(&json);
}

size_t schema_definition_size(const struct schema_definition *definition)
{
    size_t size = definition->text.size + definition->rule.size;

    for (size_t i = 0; i < definition->reference_count; i++) {
        size += sizeof(struct schema_reference) + definition->references[i].name.size +
                definition->references[i].subject.size;
    }
    return size;
}

struct string schema_text_move(struct string text, char **to)
{
    if (text.data == NULL) {
        return text;
    }
    memcpy(*to, text.data, text.size);
    *to += text.size;
    return (struct string){*to - text.size, text.size};
}

void schema_definition_move(struct schema_definition *definition, void *memory)
{
    struct schema_reference *references = memory;
    char *to = (char *)(references + definition->reference_count);

    for (size_t i = 0; i < definition->reference_count; i++) {
        references[i] = definition->references[i];
        references[i].name = schema_text_move(references[i].name, &to);
        references[i].subject = schema_text_move(references[i].subject, &to);
    }
    definition->references = references;
    definition->text = schema_text_move(definition->text, &to);
    definition->rule = schema_text_move(definition->rule, &to);
}
