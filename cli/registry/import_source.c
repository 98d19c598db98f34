/* See import_source.h. It uses only the routes that all registries have. Errors quote neither the URL nor a response,
 * because both may contain credentials. */
#include "cli/registry/import_source.h"

#include "common/runtime/schema/registry.h"
#include "common/schema/notes.h"

#include <stdlib.h>

struct source_reader {
    struct schema_run *run;
    struct schema_source *source;
    struct buffer versions; /* of struct source_version */
    bool failed;
};

/* NULL if the reader has failed, now or before, or if something `optional` is absent. */
static const struct json_value *source_get(struct source_reader *reader, struct string target, enum json_kind kind,
                                           bool optional)
{
    struct arena *arena = &reader->run->arena;
    struct json_value *json = NULL;
    struct schema_problem problem;
    struct string body;
    size_t error_at = 0;
    int status = 0;

    if (reader->failed) {
        return NULL;
    }
    if (registry_fetch(reader->source, target, &status, &body, &problem) == STATUS_OK) {
        if (status == 404 && optional) {
            return NULL;
        }
        if (status == 200 && json_read(arena_copy_string(arena, body), arena, &json, &error_at) == STATUS_OK &&
            json->kind == kind) {
            return json;
        }
        (void)schema_fail(&problem, STATUS_INVALID, "unexpected response with the HTTP status %d", status);
    }
    cli_error("cannot read %s from the source: %s", target.data, problem.text);
    cli_hint("check the URL; credentials go into -X basic.auth.user.info=USER:PASSWORD, and a CA into "
             "-X schema.registry.ssl.ca.location=FILE");
    reader->failed = true;
    return NULL;
}

static int source_version_order(const void *a, const void *b)
{
    const struct source_version *left = a;
    const struct source_version *right = b;
    const int order = string_compare(left->subject, right->subject);

    return order != 0 ? order : (left->number > right->number) - (left->number < right->number);
}

struct source_version *source_contents_find(const struct source_contents *contents, struct string subject,
                                            int32_t number)
{
    const struct source_version key = {.subject = subject, .number = number};

    return subject.data == NULL
               ? NULL
               : bsearch(&key, contents->versions, contents->version_count, sizeof(key), source_version_order);
}

/* 0 unless it is the number of a version. */
static int32_t source_number(const struct json_value *value)
{
    int64_t number = 0;

    return json_integer(value, &number) == STATUS_OK && number > 0 && number <= INT32_MAX ? (int32_t)number : 0;
}

static void source_read_version(struct source_reader *reader, struct string subject, int32_t number)
{
    struct arena *arena = &reader->run->arena;
    const struct string target =
        registry_target(arena, "/subjects", subject, arena_format(arena, "/versions/%d?deleted=true", number).data);
    struct source_version version = {
        .subject = subject, .number = number, .json = source_get(reader, target, JSON_OBJECT, false), .deleted = true};

    if (version.json == NULL) {
        return;
    }
    version.id = schema_member_int32(version.json, "id");
    if (number == 0 || version.id <= 0 || schema_member_text(version.json, "schema").data == NULL) {
        cli_error("cannot read %s from the source: the response lacks a schema or its id", target.data);
        reader->failed = true;
    }
    buffer_append(&reader->versions, &version, sizeof(version));
}

/* Not every registry marks a deleted version, so those count as deleted that the plain list lacks. */
static void source_read_subject(struct source_reader *reader, struct string subject, bool has_config)
{
    struct arena *arena = &reader->run->arena;
    const size_t start = reader->versions.size;
    const struct json_value *all =
        source_get(reader, registry_target(arena, "/subjects", subject, "/versions?deleted=true"), JSON_ARRAY, true);
    const struct json_value *live =
        source_get(reader, registry_target(arena, "/subjects", subject, "/versions"), JSON_ARRAY, true);

    for (const struct json_value *each = all != NULL ? all->first : NULL; each != NULL; each = each->next) {
        source_read_version(reader, subject, source_number(each));
    }
    /* A registry may list a subject that has no versions, but behind a proxy that decodes %2F they would be lost. */
    if (all == NULL && !has_config && memchr(subject.data, '/', subject.size) != NULL && !reader->failed) {
        cli_error("the source lists the subject %.*s, but does not find its versions", STRING_ARGS(subject));
        reader->failed = true;
    } else if (all == NULL && !has_config && !reader->failed) {
        cli_line("warning: the source lists this subject, but no version of it: ", subject);
    }
    if (live == NULL || reader->versions.size == start) {
        return;
    }
    const struct source_contents own = {.versions = (void *)(reader->versions.data + start),
                                        .version_count = (reader->versions.size - start) / sizeof(*own.versions)};

    qsort(own.versions, own.version_count, sizeof(*own.versions), source_version_order);
    for (const struct json_value *each = live->first; each != NULL; each = each->next) {
        struct source_version *version = source_contents_find(&own, subject, source_number(each));

        if (version != NULL) {
            version->deleted = false;
        }
    }
}

bool source_contents_read(struct schema_run *run, struct schema_source *source, const bool *stopped,
                          struct source_contents *contents)
{
    struct source_reader reader = {.run = run, .source = source};
    const struct json_value *names = source_get(&reader, STRING("/subjects?deleted=true"), JSON_ARRAY, false);
    const struct json_value *first = names != NULL ? names->first : NULL;
    size_t count = 1;

    for (const struct json_value *name = first; name != NULL; name = name->next, count++) {
        if (name->text.size == 0 || schema_subject_has_context(name->text)) {
            cli_error("cannot import the subject %.*s: it is in a context, or has no name", STRING_ARGS(name->source));
            return false;
        }
    }
    *contents = (struct source_contents){.subjects = arena_need(&run->arena, count, sizeof(*contents->subjects))};
    contents->subjects[contents->subject_count++].config = source_get(&reader, STRING("/config"), JSON_OBJECT, false);
    for (const struct json_value *name = first; name != NULL && !reader.failed && !*stopped; name = name->next) {
        const struct json_value *config =
            source_get(&reader, registry_target(&run->arena, "/config", name->text, ""), JSON_OBJECT, true);

        source_read_subject(&reader, name->text, config != NULL);
        contents->subjects[contents->subject_count++] = (struct source_subject){.name = name->text, .config = config};
        session_sleep(run->cli->session, 0); /* the loop delivers signals */
    }
    contents->version_count = reader.versions.size / sizeof(*contents->versions);
    contents->versions = arena_need(&run->arena, contents->version_count + 1, sizeof(*contents->versions));
    memcpy(contents->versions, buffer_bytes(&reader.versions).data, reader.versions.size);
    qsort(contents->versions, contents->version_count, sizeof(*contents->versions), source_version_order);
    buffer_deinit(&reader.versions);
    return !reader.failed && !*stopped;
}
