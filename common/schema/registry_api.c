/* See registry_api.h. Problems never quote the body, because a proxy's error page may repeat the credentials. */
#include "common/schema/registry_api.h"

#include "common/base/url.h"

struct string registry_target(struct arena *arena, const char *root, struct string subject, const char *rest)
{
    struct buffer path = {0};

    buffer_append_format(&path, "%s%s", root, subject.data != NULL ? "/" : "");
    url_encode(subject, &path);
    const struct string target = arena_format(arena, "%.*s%s", (int)path.size, (const char *)path.data, rest);

    buffer_deinit(&path);
    return target;
}

bool registry_flag(const struct json_value *object, const char *name)
{
    const struct json_value *member = object != NULL ? json_find(object, name) : NULL;

    return member != NULL && member->truth;
}

const struct json_value *registry_first(const struct json_value *object, const char *name)
{
    const struct json_value *member = object != NULL ? json_find(object, name) : NULL;

    return member != NULL ? member->first : NULL;
}

void registry_request_path(const struct schema_key *key, struct buffer *out)
{
    char guid[SCHEMA_GUID_TEXT_SIZE + 1];

    if (key->subject.data == NULL && key->id != SCHEMA_ID_NONE) {
        buffer_append_format(out, "/schemas/ids/%d%s", key->id, key->versions ? "/versions?deleted=true" : "");
        return;
    }
    if (key->subject.data == NULL) {
        buffer_append_format(out, "/schemas/guids/%s", schema_guid_format(key->guid, guid));
        return;
    }
    buffer_append_format(out, "/subjects/");
    url_encode(key->subject, out);
    if (key->version == SCHEMA_VERSION_LATEST) {
        buffer_append_format(out, "/versions/latest");
    } else {
        /* A schema may refer to a version that was deleted softly since. */
        buffer_append_format(out, "/versions/%d?deleted=true", key->version);
    }
}

bool registry_can_name(const struct schema_key *key)
{
    return !string_is(key->subject, "") && !string_is(key->subject, ".") && !string_is(key->subject, "..");
}

static enum status read_versions(const struct json_value *list, struct arena *arena,
                                 struct schema_definition *definition, struct schema_problem *problem)
{
    size_t count = 0;

    for (const struct json_value *item = list->first; item != NULL; item = item->next) {
        count++;
    }
    *definition = (struct schema_definition){
        .text = STRING(""), .references = arena_alloc_array(arena, count, sizeof(struct schema_reference))};
    for (const struct json_value *item = list->first; item != NULL; item = item->next) {
        const struct schema_reference version = {.name = STRING(""),
                                                 .subject = schema_member_text(item, "subject"),
                                                 .version = schema_member_int32(item, "version")};

        if (definition->references == NULL || version.subject.data == NULL) {
            return schema_fail(problem, STATUS_INVALID, "the registry's list of versions is malformed or too long");
        }
        definition->references[definition->reference_count++] = version;
    }
    return STATUS_OK;
}

enum status registry_response_read(const struct schema_key *key, int http_status, struct string body,
                                   struct arena *arena, struct schema_definition *definition,
                                   struct schema_problem *problem)
{
    struct json_value *object = NULL;
    struct schema_problem name;
    size_t error_at = 0;
    const bool is_json = json_read(body, arena, &object, &error_at) == STATUS_OK;

    schema_key_describe(key, &name);
    if (http_status == 404 && is_json && schema_member_int32(object, "error_code") / 100 == 404) {
        return schema_fail(problem, STATUS_NOT_FOUND, "%s is not in the registry", name.text);
    }
    /* The message names the missing right. */
    if (http_status == 403 && is_json && schema_member_text(object, "message").size > 0) {
        const struct string message = schema_member_text(object, "message");

        return schema_fail(problem, STATUS_DENIED, "the registry denied access to %s (HTTP status 403): %.*s",
                           name.text, (int)(message.size - (message.data[message.size - 1] == '.')), message.data);
    }
    if (http_status == 401 || http_status == 403) {
        return schema_fail(problem, STATUS_DENIED, "the registry denied access to %s (HTTP status %d)", name.text,
                           http_status);
    }
    if (http_status >= 500 || http_status == 429) {
        return schema_fail(problem, STATUS_UNREACHABLE, "the registry responds with the HTTP status %d", http_status);
    }
    if (http_status != 200 || !is_json) {
        return schema_fail(problem, STATUS_INVALID,
                           "the registry's response for %s is not a schema (HTTP status %d): check the registry's URL",
                           name.text, http_status);
    }
    if (key->versions) {
        return read_versions(object, arena, definition, problem);
    }
    if (schema_definition_read(object, arena, definition, problem) != STATUS_OK) {
        return schema_fail(problem, STATUS_INVALID, "the registry's response for %s is not a schema: %s", name.text,
                           problem->text);
    }
    /* The response does not repeat the id or GUID that was asked for. */
    if (key->subject.data == NULL && key->id != SCHEMA_ID_NONE) {
        definition->id = key->id;
    } else if (key->subject.data == NULL) {
        definition->guid = key->guid;
    }
    return STATUS_OK;
}
