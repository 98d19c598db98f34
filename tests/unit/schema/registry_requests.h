/* Requests with schemas to a registry in memory. In texts, an apostrophe stands for a quotation mark. */
#ifndef TESTS_REGISTRY_REQUESTS_H
#define TESTS_REGISTRY_REQUESTS_H

#include "tests/unit/schema/schemas.h"

#include "tests/support/memory_registry.h"

#include <stdio.h>

static inline char *with_quotes(struct memory_registry *registry, const char *text)
{
    char *copy = (char *)(uintptr_t)arena_copy_string(&registry->arena, string_of(text)).data;

    for (char *at = copy; (at = strchr(at, '\'')) != NULL;) {
        *at = '"';
    }
    return copy;
}

/* An object with the schema, and with the members in `more`, each of which begins with a comma. */
static inline const char *schema_object(struct memory_registry *registry, const char *type, const char *text,
                                        const char *more)
{
    struct buffer quoted = {0};
    struct json_writer json;

    json_writer_init(&json, &quoted);
    json_string(&json, string_of(with_quotes(registry, text)));
    const char *object = arena_format(&registry->arena, "{\"schemaType\":\"%s\",\"schema\":%.*s%s}", type,
                                      (int)quoted.size, (const char *)quoted.data, with_quotes(registry, more)).data;

    buffer_deinit(&quoted);
    return object;
}

static inline const struct json_value *request(struct memory_registry *registry, const char *method, const char *target,
                                               const char *body)
{
    const struct registry_request asked = {string_of(method), string_of(target), string_of(body), NULL};
    const struct string text = memory_registry_ask(registry, asked);
    struct json_value *response = NULL;
    size_t error_at = 0;

    assert_int_equal(json_read(text, &registry->arena, &response, &error_at), STATUS_OK);
    return response;
}

/* Posts to /subjects/PATH. */
static inline const struct json_value *post(struct memory_registry *registry, const char *path, const char *type,
                                            const char *text, const char *more)
{
    return request(registry, "POST", arena_format(&registry->arena, "/subjects/%s", path).data,
                   schema_object(registry, type, text, more));
}

/* The id in the response, or else its negated error code. */
static inline int id_for(struct memory_registry *registry, const char *path, const char *type, const char *text)
{
    const struct json_value *response = post(registry, path, type, text, "");

    return schema_member_int32(response, "id") - schema_member_int32(response, "error_code");
}

static inline const char *text_member(struct memory_registry *registry, const struct json_value *object,
                                      const char *name)
{
    const struct string text = schema_member_text(object, name);

    return text.data != NULL ? arena_copy_string(&registry->arena, text).data : "";
}

static inline void append_record(struct memory_registry *registry, const char *key, const char *value)
{
    const struct record record = {.key = bytes_of_string(string_of(key)), .value = bytes_of_string(string_of(value))};

    (void)memory_registry_append(registry, NULL, &record);
}

/* A version as another registry, or an earlier release, has stored it. */
static inline void store(struct memory_registry *registry, const char *subject, int version, int id, const char *type,
                         const char *text)
{
    char members[200];
    char named[200];

    snprintf(members, sizeof(members), ",'subject':'%s','version':%d,'id':%d", subject, version, id);
    snprintf(named, sizeof(named), "{'keytype':'SCHEMA','subject':'%s','version':%d,'magic':1}", subject, version);
    append_record(registry, with_quotes(registry, named), schema_object(registry, type, text, members));
}

#endif
