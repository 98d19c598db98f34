/* See import_source.h. It uses only the routes that all registries have. Errors quote neither the URL nor a response,
 * because both may contain credentials. */
#include "cli/registry/import_source.h"

#include "common/base/url.h"
#include "common/runtime/schema/registry.h"
#include "common/schema/notes.h"

#include <stdlib.h>

/* Rows of one request for aliases. Each has a whole schema. */
#define ALIAS_PAGE 100

struct source_reader {
    struct schema_run *run;
    struct schema_source *source;
    struct buffer versions; /* of struct source_version */
    bool failed;
    bool repeats; /* the source has been read before */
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
    cli_hint("check the URL; for a login, put basic.auth.user.info=USER:PASSWORD in a file and pass -X @FILE; "
             "a CA goes into -X schema.registry.ssl.ca.location=FILE");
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

/* `target` is where the version's JSON came from. */
static void source_add_version(struct source_reader *reader, struct source_version version, struct string target)
{
    version.id = schema_member_int32(version.json, "id");
    if (version.number <= 0 || version.id <= 0 || schema_member_text(version.json, "schema").data == NULL) {
        cli_error("cannot read %s from the source: the response lacks a schema or its id", target.data);
        reader->failed = true;
    }
    buffer_append(&reader->versions, &version, sizeof(version));
}

static void source_read_version(struct source_reader *reader, struct string subject, int32_t number)
{
    struct arena *arena = &reader->run->arena;
    const struct string target =
        registry_target(arena, "/subjects", subject, arena_format(arena, "/versions/%d?deleted=true", number).data);
    const struct source_version version = {
        .subject = subject, .number = number, .json = source_get(reader, target, JSON_OBJECT, false), .deleted = true};

    if (version.json != NULL) {
        source_add_version(reader, version, target);
    }
}

static bool source_row_is(const struct json_value *row, struct string subject, int32_t number)
{
    return string_equal(schema_member_text(row, "subject"), subject) && schema_member_int32(row, "version") == number;
}

/* The routes of an alias lead to its target. Records may still have the ids of its own, earlier versions. */
static void source_read_hidden_versions(struct source_reader *reader, struct string subject)
{
    struct buffer query = {0};

    buffer_append_format(&query, "/schemas?subjectPrefix=");
    url_encode(subject, &query);
    const struct string of_live = schema_take_text(reader->run, &query);
    const struct string of_all = arena_format(&reader->run->arena, "%s&deleted=true", of_live.data);
    const struct json_value *all = source_get(reader, of_all, JSON_ARRAY, false);
    const struct json_value *live = source_get(reader, of_live, JSON_ARRAY, false);

    for (const struct json_value *row = live != NULL ? all->first : NULL; row != NULL; row = row->next) {
        const int32_t number = schema_member_int32(row, "version");
        const struct json_value *twin = live->first;

        if (source_row_is(row, subject, number)) {
            while (twin != NULL && !source_row_is(twin, subject, number)) {
                twin = twin->next;
            }
            source_add_version(
                reader,
                (struct source_version){.subject = subject, .number = number, .json = row, .deleted = twin == NULL},
                of_all);
        }
    }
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

static int source_name_order(const void *a, const void *b)
{
    return string_compare(*(const struct string *)a, *(const struct string *)b);
}

/* Whether the same request may succeed later. */
static bool is_passing_failure(int status)
{
    return status == 408 || status == 429 || (status >= 500 && status != 501);
}

/* One page of the latest versions with their aliases. NULL if the source cannot list them, or the reader has failed. */
static const struct json_value *source_get_aliases(struct source_reader *reader, size_t offset, struct arena *arena)
{
    const struct string target = arena_format(
        arena, "/schemas?aliases=true&latestOnly=true&deleted=true&limit=%d&offset=%zu", ALIAS_PAGE, offset);
    struct json_value *rows = NULL;
    struct schema_problem problem;
    struct string body;
    size_t error_at = 0;
    int status = 0;
    const bool responded = registry_fetch(reader->source, target, &status, &body, &problem) == STATUS_OK;

    if (responded && status == 200 && json_read(body, arena, &rows, &error_at) == STATUS_OK &&
        rows->kind == JSON_ARRAY) {
        return rows;
    }
    if (!responded || is_passing_failure(status)) {
        cli_error("cannot read the aliases from the source: %s",
                  responded ? arena_format(arena, "HTTP status %d", status).data : problem.text);
        cli_hint("run the import again when the source answers %s", target.data);
        reader->failed = true;
    } else if (status != 404 && !reader->repeats) { /* a registry without this route has no aliases either */
        cli_note("warning: the source does not list its aliases, so only those of subjects with versions are copied");
    }
    return NULL;
}

/* An alias has no versions, so the list of subjects lacks it. Appends a struct string for each. */
static void source_read_aliases(struct source_reader *reader, size_t subject_count, struct buffer *names)
{
    size_t count = ALIAS_PAGE;
    struct arena page;

    arena_init(&page, SIZE_MAX / 2);
    /* Some registries ignore the offset and the limit. */
    for (size_t offset = 0; count == ALIAS_PAGE && offset < subject_count; offset += ALIAS_PAGE) {
        const struct json_value *rows = source_get_aliases(reader, offset, &page);

        count = 0;
        for (const struct json_value *row = rows != NULL ? rows->first : NULL; row != NULL; row = row->next, count++) {
            for (const struct json_value *alias = registry_first(row, "aliases"); alias != NULL; alias = alias->next) {
                const struct string name = arena_copy_string(&reader->run->arena, alias->text);

                buffer_append(names, &name, sizeof(name));
            }
        }
        arena_reset(&page);
    }
    arena_deinit(&page);
}

/* The subjects and the aliases, sorted, each once. The caller frees them. Empty if the reader has failed. */
static struct buffer source_read_names(struct source_reader *reader)
{
    const struct json_value *listed = source_get(reader, STRING("/subjects?deleted=true"), JSON_ARRAY, false);
    struct buffer all = {0};
    size_t kept = 0;

    for (const struct json_value *name = listed != NULL ? listed->first : NULL; name != NULL; name = name->next) {
        buffer_append(&all, &name->text, sizeof(name->text));
    }
    source_read_aliases(reader, all.size / sizeof(struct string), &all);
    struct string *names = (void *)all.data;
    const size_t count = all.size / sizeof(*names);

    if (count > 0) {
        qsort(names, count, sizeof(*names), source_name_order);
    }
    for (size_t i = 0; i < count && !reader->failed; i++) {
        if (names[i].size == 0 || schema_subject_has_context(names[i])) {
            cli_error("cannot import the subject \"%.*s\": it is in a context, or has no name", STRING_ARGS(names[i]));
            reader->failed = true;
        } else if (kept == 0 || !string_equal(names[kept - 1], names[i])) {
            names[kept++] = names[i];
        }
    }
    all.size = reader->failed ? 0 : kept * sizeof(*names);
    return all;
}

bool source_contents_read(struct schema_run *run, struct schema_source *source, const bool *stopped,
                          struct source_contents *contents)
{
    struct source_reader reader = {.run = run, .source = source, .repeats = contents->subjects != NULL};
    struct buffer all = source_read_names(&reader);
    const struct string *names = (void *)all.data;
    const size_t count = all.size / sizeof(*names);

    *contents = (struct source_contents){.subjects = arena_need(&run->arena, count + 1, sizeof(*contents->subjects))};
    contents->subjects[contents->subject_count++].config = source_get(&reader, STRING("/config"), JSON_OBJECT, false);
    for (size_t i = 0; i < count && !reader.failed && !*stopped; i++) {
        const struct json_value *config =
            source_get(&reader, registry_target(&run->arena, "/config", names[i], ""), JSON_OBJECT, true);

        if (config != NULL && schema_member_text(config, "alias").size > 0) {
            source_read_hidden_versions(&reader, names[i]);
        } else {
            source_read_subject(&reader, names[i], config != NULL);
        }
        contents->subjects[contents->subject_count++] = (struct source_subject){.name = names[i], .config = config};
        session_sleep(run->cli->session, 0); /* the loop delivers signals */
    }
    buffer_deinit(&all);
    contents->version_count = reader.versions.size / sizeof(*contents->versions);
    contents->versions = arena_need(&run->arena, contents->version_count + 1, sizeof(*contents->versions));
    memcpy(contents->versions, buffer_bytes(&reader.versions).data, reader.versions.size);
    qsort(contents->versions, contents->version_count, sizeof(*contents->versions), source_version_order);
    buffer_deinit(&reader.versions);
    return !reader.failed && !*stopped;
}
