/* The errors of a pass, and the JSON form of a schema. */
#include "common/schema/registry/pass.h"

#include "common/json/json_verbatim.h"

#include <stdarg.h>
#include <stdio.h>

#define MESSAGE_SIZE 8192

void registry_response_fail(struct registry_response *response, int code, struct string message)
{
    struct json_writer json;

    response->status = (unsigned)(code >= 1000 ? code / 100 : code);
    buffer_clear(&response->body);
    json_writer_init(&json, &response->body);
    json_begin_object(&json);
    json_member_number(&json, "error_code", code);
    json_member_string(&json, "message", message);
    json_end_object(&json);
}

bool pass_is_stopped(const struct pass *pass)
{
    return pass->error != 0 || pass->exchange->tasks.size > 0;
}

bool pass_fail(struct pass *pass, enum registry_error error, const char *format, ...)
{
    va_list arguments;

    if (pass_is_stopped(pass)) {
        return false;
    }
    char *message = arena_need(pass->arena, MESSAGE_SIZE, 1);

    va_start(arguments, format);
    (void)vsnprintf(message, MESSAGE_SIZE, format, arguments);
    va_end(arguments);
    pass->error = (int)error;
    pass->message = string_of(message);
    pass->exchange->response.reports_absence |= error >= REGISTRY_NO_SUBJECT && error <= REGISTRY_NO_MODE;
    return false;
}

const struct json_value *registry_member(const struct json_value *object, const char *name)
{
    const struct json_value *member = object != NULL ? json_find(object, name) : NULL;

    return member != NULL && member->kind != JSON_NULL ? member : NULL;
}

const struct json_value *pass_parse(const struct pass *pass, struct string json)
{
    struct json_value *value = NULL;
    size_t error_at = 0;

    return json.size > 0 && json_read(json, pass->arena, &value, &error_at) == STATUS_OK ? value : NULL;
}

void registry_write_contents(struct json_writer *json, const struct schema_entry *entry, struct string text)
{
    if (entry->definition.reference_count > 0) {
        schema_references_write(&entry->definition, json);
    }
    if (entry->metadata.data != NULL) {
        json_name(json, "metadata");
        json_verbatim(json, entry->metadata);
    }
    if (entry->rules.data != NULL) {
        json_name(json, "ruleSet");
        json_verbatim(json, entry->rules);
    }
    json_member_string(json, "schema", text);
}

struct string pass_format(struct pass *pass, const struct schema_entry *entry)
{
    const struct string format = pass_parameter(pass, "format", 0);
    struct analysis_question question = {.kind = ANALYSIS_PRINT};

    if (entry->definition.type == SCHEMA_PROTOBUF && string_is(format, "serialized")) {
        question.form =
            records_keep_entries_in_place(pass, entry) ? SCHEMA_FORM_SERIALIZED_IN_PLACE : SCHEMA_FORM_SERIALIZED;
    } else if (entry->definition.type == SCHEMA_AVRO && string_is(format, "resolved")) {
        question.form = SCHEMA_FORM_RESOLVED;
    } else {
        return entry->definition.text;
    }
    const struct analysis *printed = pass_analyze(pass, question, entry, NULL);

    if (printed != NULL && printed->status != STATUS_OK) {
        pass_fail(pass, REGISTRY_INVALID_SCHEMA, "Schema %d cannot be returned in this format: %.*s.",
                  entry->definition.id, STRING_ARGS(printed->text));
    }
    return printed != NULL ? printed->text : STRING("");
}

static void response_write_aliases(struct pass *pass, struct string subject)
{
    bool begun = false;

    for (const struct subject_alias *alias = pass->aliases; alias != NULL; alias = alias->next) {
        if (!string_equal(alias->target, subject)) {
            continue;
        }
        if (!begun) {
            json_name(&pass->json, "aliases");
            json_begin_array(&pass->json);
        }
        begun = true;
        json_string(&pass->json, alias->name);
    }
    if (begun) {
        json_end_array(&pass->json);
    }
}

void pass_write_schema(struct pass *pass, const struct schema_entry *entry, const struct schema_version *version)
{
    struct json_writer *json = &pass->json;
    char guid[SCHEMA_GUID_TEXT_SIZE + 1];

    json_begin_object(json);
    if (version != NULL) {
        json_member_string(json, "subject", version->subject);
        json_member_number(json, "version", version->version);
        json_member_number(json, "id", entry->definition.id);
        response_write_aliases(pass, version->subject);
    }
    if (!uuid_is_zero(entry->definition.guid)) {
        json_member_text(json, "guid", schema_guid_format(entry->definition.guid, guid));
    }
    json_member_text(json, "schemaType", schema_type_name(entry->definition.type));
    registry_write_contents(json, entry, pass_format(pass, entry));
    if (version != NULL && version->deleted) {
        json_member_bool(json, "deleted", true);
    }
    /* Ours: tells the command and the console that a context gives this id to another schema. */
    const struct schema_note *note;

    for (size_t at = 0; (note = schema_notes_next_in_context(schema_table_notes(pass->table), &at)) != NULL;) {
        if (note->id == entry->definition.id) {
            json_member_bool(json, "ambiguous", true);
            break;
        }
    }
    if (version == NULL && pass_flag(pass, "fetchMaxId")) {
        json_member_number(json, "maxId", schema_table_highest_id(pass->table));
    }
    json_end_object(json);
}
