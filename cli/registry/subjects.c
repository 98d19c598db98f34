/* millrace schema ls, show and rm. */
#include "cli/client/confirm.h"
#include "cli/registry/schema_commands.h"
#include "cli/registry/schema_run.h"
#include "cli/text/text.h"
#include "common/base/url.h"
#include "common/json/json_deep.h"
#include "common/json/json_text.h"
#include "common/json/json_verbatim.h"
#include "common/schema/registry/registry.h"

#include <unistd.h>

/* A longer JSON value is spread over several lines. */
#define ONE_LINE_MAX 80

/* Writes a part of the registry's response, or `otherwise` for NULL. */
static void member_copy(struct json_writer *json, const char *name, const struct json_value *value,
                        const char *otherwise)
{
    json_name(json, name);
    json_verbatim(json, value != NULL ? value->source : string_of(otherwise));
}

static void print_subjects(struct cli *cli, const struct json_value *overview)
{
    const struct string read_only = schema_member_text(overview, "read_only");
    struct table table;

    table_init(&table, "SUBJECT TYPE VERSIONS> LATEST> ID> LEVEL");
    for (const struct json_value *row = registry_first(overview, "subjects"); row != NULL; row = row->next) {
        table_string(&table, schema_member_text(row, "subject"));
        table_string(&table, schema_member_text(row, "type"));
        table_cell(&table, "%d", schema_member_int32(row, "versions"));
        table_cell(&table, "%d", schema_member_int32(row, "latest_version"));
        table_cell(&table, "%d", schema_member_int32(row, "latest_id"));
        table_string(&table,
                     registry_flag(row, "deleted") ? STRING("(deleted)") : schema_member_text(row, "compatibility"));
    }
    cli_table_end(cli, &table);
    if (read_only.data != NULL) {
        cli_note("the registry is read-only: %.*s", STRING_ARGS(read_only));
    } else if (!string_is(schema_member_text(overview, "mode"), "READWRITE")) {
        cli_note("the registry is in the mode %.*s", STRING_ARGS(schema_member_text(overview, "mode")));
    }
    if (schema_member_int32(overview, "versions_in_contexts") > 0) {
        cli_note("subjects in contexts are not listed");
    }
}

static int run_ls(struct schema_run *run)
{
    static const char *const members[] = {"read_only", "compatibility", "mode", "versions_in_contexts", "subjects"};
    struct cli *cli = run->cli;
    struct buffer query = {0};

    buffer_append_format(&query, "?%ssubjectPrefix=", arguments_has(&cli->arguments, "deleted") ? "deleted=true&" : "");
    url_encode(run->subject, &query);
    const struct json_value *overview = schema_require(
        schema_get(run, REGISTRY_OVERVIEW, STRING_NULL, schema_take_text(run, &query).data), "list the subjects");

    if (overview != NULL && cli->json) {
        struct json_writer *json = cli_json_begin(cli);

        for (size_t i = 0; i < ARRAY_COUNT(members); i++) {
            member_copy(json, members[i], json_find(overview, members[i]), "null");
        }
        cli_json_end(cli);
    } else if (overview != NULL) {
        print_subjects(cli, overview);
    }
    return overview != NULL ? EXIT_DONE : EXIT_FAILED;
}

/* The version that the second argument names, or the latest. */
static struct registry_reply get_named_version(struct schema_run *run, bool deleted)
{
    const struct arguments *arguments = &run->cli->arguments;
    const char *number = arguments->value_count > 1 ? arguments->values[1] : "latest";
    /* Without a number, the path would be that of the list of versions. */
    const struct string rest = registry_target(&run->arena, "/versions", string_of(number[0] != '\0' ? number : " "),
                                               deleted ? "?deleted=true" : "");

    return schema_get(run, "/subjects", run->subject, rest.data);
}

static void append_indented(struct buffer *out, const struct json_value *value, int indent)
{
    if (value->first == NULL || value->source.size <= ONE_LINE_MAX) {
        json_append_raw(out, value->source);
        return;
    }
    json_append_char(out, value->kind == JSON_OBJECT ? '{' : '[');
    for (const struct json_value *item = value->first; item != NULL; item = item->next) {
        buffer_append_format(out, "%s\n%*s", item != value->first ? "," : "", indent + 2, "");
        if (value->kind == JSON_OBJECT) {
            json_append_raw(out, json_append_string(out, item->name) ? STRING(": ") : STRING("\"\": "));
        }
        append_indented(out, item, indent + 2);
    }
    buffer_append_format(out, "\n%*s%c", indent, "", value->kind == JSON_OBJECT ? '}' : ']');
}

/* A file gets the schema's characters as they are; a terminal gets no control characters but white space. */
static void print_schema_text(struct schema_run *run, struct string text)
{
    const bool terminal = isatty(STDOUT_FILENO);
    struct buffer *out = &run->cli->text;
    struct json_value *value = NULL;
    size_t error_at = 0;

    if (json_read_deep(text, &run->arena, &value, &error_at) == STATUS_OK) {
        struct buffer indented = {0};

        append_indented(&indented, value, 0);
        text = schema_take_text(run, &indented);
    }
    text.size -= text.size > 0 && text.data[text.size - 1] == '\n';
    for (size_t start = 0, end = 0; terminal && end <= text.size; end++) {
        if (end == text.size || text.data[end] == '\n' || text.data[end] == '\t') {
            text_append_shown(out, (struct string){text.data + start, end - start});
            buffer_append(out, text.data + end, end < text.size);
            start = end + 1;
        }
    }
    buffer_append(out, text.data, terminal ? 0 : text.size);
    buffer_append(out, "\n", 1);
    (void)cli_print(buffer_bytes(out));
}

/* On standard error, so that the output is a schema file. */
static void note_schema(struct schema_run *run, const struct json_value *schema, const struct json_value *versions)
{
    struct arena *arena = &run->arena;

    if (run->subject.data != NULL) {
        cli_note("version %d of %.*s, id %d, %.*s%s", schema_member_int32(schema, "version"),
                 STRING_ARGS(versions->source), schema_member_int32(schema, "id"),
                 STRING_ARGS(schema_member_text(schema, "schemaType")),
                 registry_flag(schema, "deleted") ? ", deleted" : "");
    }
    for (const struct json_value *use = versions->first; use != NULL && run->subject.data == NULL; use = use->next) {
        cli_line("", arena_format(arena, "version %d of %.*s", schema_member_int32(use, "version"),
                                  STRING_ARGS(schema_member_text(use, "subject"))));
    }
    for (const struct json_value *each = registry_first(schema, "references"); each != NULL; each = each->next) {
        cli_line("reference ", arena_format(arena, "%.*s=%.*s:%d", STRING_ARGS(schema_member_text(each, "name")),
                                            STRING_ARGS(schema_member_text(each, "subject")),
                                            schema_member_int32(each, "version")));
    }
}

static int run_show(struct schema_run *run)
{
    static const char *const members[][3] = {
        {"subject", "subject", "null"},   {"version", "version", "null"},  {"guid", "guid", "null"},
        {"type", "schemaType", "null"},   {"deleted", "deleted", "false"}, {"references", "references", "[]"},
        {"metadata", "metadata", "null"}, {"rules", "ruleSet", "null"},    {"schema", "schema", "null"}};
    struct cli *cli = run->cli;
    const bool deleted = arguments_has(&cli->arguments, "deleted");
    int64_t id;

    if (!cli_option_integer(cli, "id", 1, INT32_MAX, 0, &id)) {
        return EXIT_USAGE;
    }
    if ((id > 0) == (run->subject.data != NULL)) {
        cli_error("schema show needs either SUBJECT or --id");
        return EXIT_USAGE;
    }
    const char *root = id > 0 ? arena_format(&run->arena, "/schemas/ids/%d", (int)id).data : "/subjects";
    const char *list = deleted ? "/versions?deleted=true" : "/versions";
    const struct json_value *schema = schema_require(
        id > 0 ? schema_get(run, root, STRING_NULL, "") : get_named_version(run, deleted), "show the schema");
    const struct json_value *versions =
        schema != NULL ? schema_require(schema_get(run, root, run->subject, list), "list the versions") : NULL;

    if (versions != NULL && cli->json) {
        json_member_number(cli_json_begin(cli), "id", id > 0 ? id : schema_member_int32(schema, "id"));
        for (size_t i = 0; i < ARRAY_COUNT(members); i++) {
            member_copy(&cli->writer, members[i][0], json_find(schema, members[i][1]), members[i][2]);
        }
        member_copy(&cli->writer, id > 0 ? "used_by" : "versions", versions, "[]");
        cli_json_end(cli);
    } else if (versions != NULL) {
        note_schema(run, schema, versions);
        print_schema_text(run, schema_member_text(schema, "schema"));
    }
    return versions != NULL ? EXIT_DONE : EXIT_FAILED;
}

/* The registry deletes permanently only what it has deleted softly. A 404 means that a step is done already, perhaps
 * by a node whose response was lost. */
static bool delete_in_steps(struct schema_run *run, const char *rest, bool permanent)
{
    struct registry_reply reply = schema_ask(run, "DELETE", "/subjects", run->subject, rest, STRING_NULL);

    if (reply.http_status != 404 && schema_require(reply, "delete the schema") == NULL) {
        return false;
    }
    if (permanent) {
        rest = arena_format(&run->arena, "%s?permanent=true", rest).data;
        reply = schema_ask(run, "DELETE", "/subjects", run->subject, rest, STRING_NULL);
    }
    return reply.http_status == 404 || schema_require(reply, "make the deletion permanent") != NULL;
}

static int run_rm(struct schema_run *run)
{
    struct cli *cli = run->cli;
    const bool permanent = arguments_has(&cli->arguments, "permanent");
    const bool whole = cli->arguments.value_count == 1;
    /* "latest" becomes a number first, so that a repeated request cannot delete a second version. */
    const struct json_value *found = schema_require(get_named_version(run, permanent), "delete the schema");

    if (found == NULL) {
        return EXIT_FAILED;
    }
    const int32_t version = schema_member_int32(found, "version");
    const char *what = whole ? "all versions" : arena_format(&run->arena, "version %d", version).data;

    if (!confirm(cli, "%sdelete %s of subject %s", permanent ? "permanently " : "", what, run->subject.data) ||
        !delete_in_steps(run, whole ? "" : arena_format(&run->arena, "/versions/%d", version).data, permanent)) {
        return EXIT_FAILED;
    }
    if (cli->json) {
        json_member_string(cli_json_begin(cli), "subject", run->subject);
        json_member_known(&cli->writer, "version", whole ? -1 : version);
        json_member_bool(&cli->writer, "permanent", permanent);
        cli_json_end(cli);
    } else {
        cli_note("%s of %s deleted%s", what, run->subject.data,
                 permanent ? " permanently" : "; existing records can still be decoded");
    }
    return EXIT_DONE;
}

int schema_ls_command(struct cli *cli)
{
    return schema_run_command(cli, run_ls);
}

int schema_show_command(struct cli *cli)
{
    return schema_run_command(cli, run_show);
}

int schema_rm_command(struct cli *cli)
{
    return schema_run_command(cli, run_rm);
}
