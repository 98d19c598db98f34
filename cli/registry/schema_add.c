/* millrace schema add and check. Both get the same verdict; only `add` then registers the schema. */
#include "cli/registry/schema_commands.h"
#include "cli/registry/schema_run.h"
#include "cli/text/text.h"
#include "cli/text/text_file.h"
#include "common/json/json_deep.h"
#include "common/schema/protobuf/protobuf.h"
#include "common/schema/registry/registry.h"

#include <strings.h>

/* The schema is invalid or incompatible. EXIT_FAILED means that there is no verdict. */
#define EXIT_REFUSED 3

struct proposal {
    struct schema_run *run;
    const char *file;
    const char *query;
    struct string body;
    /* The verdict. */
    const struct json_value *version; /* that has this schema; NULL: none */
    const struct json_value *warnings; /* the first */
    struct string reasons[SCHEMA_FINDINGS_MAX];
    size_t reason_count;
    struct string against; /* the number of the version that refuses it; null if it is invalid by itself */
    struct string level;
    bool refused;
    bool first; /* the subject has no version */
    bool added;
};

static enum schema_type type_of_file(const char *file, struct string text, struct arena *arena)
{
    const char *dot = strrchr(file, '.');
    const char *extension = dot != NULL ? dot + 1 : "";
    struct json_value *value = NULL;
    size_t error_at = 0;

    if (strcasecmp(extension, "avsc") == 0) {
        return SCHEMA_AVRO;
    }
    /* Avro schemas are often kept in .json files, and "record" is no type of JSON Schema. */
    if (strcasecmp(extension, "json") == 0 && json_read_deep(text, arena, &value, &error_at) == STATUS_OK &&
        string_is(schema_member_text(value, "type"), "record")) {
        return SCHEMA_AVRO;
    }
    return strcasecmp(extension, "proto") == 0 ? SCHEMA_PROTOBUF : schema_type_parse(string_of(extension));
}

/* As a JSON Schema, it would accept every document. */
static bool is_request_body(struct string text, struct arena *arena)
{
    struct json_value *value = NULL;
    size_t error_at = 0;

    return json_read(text, arena, &value, &error_at) == STATUS_OK && schema_member_text(value, "schema").data != NULL;
}

static bool parse_reference(const char *text, struct schema_reference *reference)
{
    const char *equals = strchr(text, '=');
    const char *colon = equals != NULL ? strrchr(equals, ':') : NULL;
    int64_t version = SCHEMA_VERSION_LATEST;

    if (equals == NULL || equals == text || equals[1] == '\0') {
        return false;
    }
    *reference = (struct schema_reference){{text, (size_t)(equals - text)}, string_of(equals + 1), (int32_t)version};
    if (colon == NULL || (strcmp(colon, ":latest") != 0 && !integer_parse(colon + 1, &version))) {
        return true; /* the colon is part of the subject */
    }
    reference->subject.size = (size_t)(colon - equals - 1);
    reference->version = (int32_t)version;
    return version == SCHEMA_VERSION_LATEST || (version > 0 && version <= INT32_MAX);
}

/* An import that no option names is the subject of its path, as serializers register it. Without such a subject it has
 * no reference, which is enough if the schema uses only its options. */
static bool read_references(struct schema_run *run, struct schema_definition *definition)
{
    const struct arguments *arguments = &run->cli->arguments;
    struct string *imports = NULL;
    const size_t import_count =
        definition->type == SCHEMA_PROTOBUF ? protobuf_imports(definition->text, &run->arena, &imports) : 0;
    struct schema_reference *all = arena_need(&run->arena, arguments->option_count + import_count + 1, sizeof(*all));
    size_t given = 0;
    size_t at = 0;

    for (const char *text; (text = arguments_next(arguments, "reference", &at)) != NULL; given++) {
        if (!parse_reference(text, &all[given])) {
            cli_error("--reference: \"%s\" is not NAME=SUBJECT or NAME=SUBJECT:VERSION", text);
            return false;
        }
    }
    definition->references = all;
    definition->reference_count = given;
    for (size_t i = 0; i < import_count; i++) {
        bool named = false;

        for (size_t k = 0; k < given; k++) {
            named |= string_equal(all[k].name, imports[i]);
        }
        if (!named && schema_get(run, "/subjects", imports[i], "/versions").code != REGISTRY_NO_SUBJECT) {
            all[definition->reference_count++] =
                (struct schema_reference){imports[i], imports[i], SCHEMA_VERSION_LATEST};
        }
    }
    return true;
}

/* Makes the body of the requests. Returns an exit code. */
static int proposal_read(struct proposal *proposal)
{
    struct schema_run *run = proposal->run;
    const char *type = arguments_value(&run->cli->arguments, "type");
    struct buffer text = {0};
    struct buffer body = {0};
    struct json_writer json;
    const int failed = text_file_read(proposal->file, &text);
    struct schema_definition definition = {.text = schema_take_text(run, &text)};

    if (failed != 0) {
        cli_error("cannot read %s: %s", proposal->file, text_file_error(failed));
        return EXIT_FAILED;
    }
    if (definition.text.size > REGISTRY_SCHEMA_MAX || !utf8_valid(bytes_of_string(definition.text))) {
        proposal->refused = true;
        proposal->reasons[proposal->reason_count++] =
            arena_format(&run->arena, "A schema must be UTF-8 text of at most %u MiB.", REGISTRY_SCHEMA_MAX >> 20);
        return EXIT_DONE;
    }
    definition.type =
        type != NULL ? schema_type_parse(string_of(type)) : type_of_file(proposal->file, definition.text, &run->arena);
    if (definition.type == SCHEMA_UNKNOWN) {
        cli_error("the type of %s is unknown: give --type avro, protobuf or json", proposal->file);
        return EXIT_USAGE;
    }
    if (type == NULL && definition.type == SCHEMA_JSON && is_request_body(definition.text, &run->arena)) {
        cli_error("%s is the body of an HTTP request; give the text of its member \"schema\"", proposal->file);
        return EXIT_USAGE;
    }
    if (!read_references(run, &definition)) {
        return EXIT_USAGE;
    }
    json_writer_init(&json, &body);
    json_begin_object(&json);
    json_member_text(&json, "schemaType", schema_type_name(definition.type));
    json_member_string(&json, "schema", definition.text);
    schema_references_write(&definition, &json);
    json_end_object(&json);
    proposal->body = schema_take_text(run, &body);
    return EXIT_DONE;
}

static struct registry_reply proposal_post(struct proposal *proposal, const char *root, const char *rest)
{
    struct schema_run *run = proposal->run;
    const struct registry_reply reply = schema_ask(
        run, "POST", root, run->subject, arena_format(&run->arena, "%s%s", rest, proposal->query).data, proposal->body);

    if (reply.code == REGISTRY_INVALID_SCHEMA || reply.code == REGISTRY_SCHEMA_TOO_LARGE ||
        reply.code == REGISTRY_INCOMPATIBLE) {
        proposal->refused = true;
        proposal->reasons[0] = reply.message;
        proposal->reason_count = 1;
    }
    return reply;
}

/* Sets *value to what follows `label`, without the last `closing` bytes. */
static bool cut_after(struct string text, const char *label, size_t closing, struct string *value)
{
    const char *found = text.size > closing ? memmem(text.data, text.size - closing, label, strlen(label)) : NULL;

    if (found != NULL) {
        value->data = found + strlen(label);
        value->size = (size_t)(text.data + text.size - closing - value->data);
    }
    return found != NULL;
}

/* The API wraps each sentence as Confluent's registry does: {errorType:'...', description:'...'}. */
static void proposal_read_verdict(struct proposal *proposal, const struct json_value *verdict)
{
    proposal->refused = !registry_flag(verdict, "is_compatible");
    proposal->warnings = registry_first(verdict, "warnings");
    for (const struct json_value *each = registry_first(verdict, "messages"); each != NULL; each = each->next) {
        struct string reason = each->text;

        if (!cut_after(each->text, "description:'", 2, &reason) &&
            (cut_after(each->text, "{oldSchemaVersion: ", 1, &proposal->against) ||
             cut_after(each->text, "{compatibility: '", 2, &proposal->level))) {
            continue;
        }
        if (proposal->reason_count < ARRAY_COUNT(proposal->reasons)) {
            proposal->reasons[proposal->reason_count++] = reason;
        }
    }
}

/* False after an error line, if there is no verdict. */
static bool proposal_check(struct proposal *proposal, const char *what)
{
    struct registry_reply reply = proposal_post(proposal, "/subjects", "");

    proposal->version = reply.json;
    proposal->first = reply.code == REGISTRY_NO_SUBJECT;
    if (reply.http_status == 404) {
        reply = proposal_post(proposal, "/compatibility/subjects", "/versions");
        if (reply.json != NULL) {
            proposal_read_verdict(proposal, reply.json);
        }
    }
    return proposal->refused || schema_require(reply, what) != NULL;
}

static int32_t proposal_number(const struct proposal *proposal, const char *name)
{
    return proposal->version != NULL ? schema_member_int32(proposal->version, name) : -1;
}

/* Also if the look-up has found a version, because a look-up ignores some differences. */
static bool proposal_register(struct proposal *proposal, const char *what)
{
    const int32_t found = proposal_number(proposal, "version");
    const struct registry_reply reply = proposal_post(proposal, "/subjects", "/versions");

    proposal->version = reply.json;
    proposal->added = reply.json != NULL && proposal_number(proposal, "version") != found;
    return proposal->refused || schema_require(reply, what) != NULL;
}

static void proposal_write_json(const struct proposal *proposal)
{
    struct json_writer *json = cli_json_begin(proposal->run->cli);

    json_member_string(json, "subject", proposal->run->subject);
    json_member_bool(json, "compatible", !proposal->refused);
    json_member_bool(json, "added", proposal->added);
    json_member_known(json, "version", proposal_number(proposal, "version"));
    json_member_known(json, "id", proposal_number(proposal, "id"));
    json_name(json, "reasons");
    json_begin_array(json);
    for (size_t i = 0; i < proposal->reason_count; i++) {
        json_string(json, proposal->reasons[i]);
    }
    json_end_array(json);
    json_name(json, "warnings");
    json_begin_array(json);
    for (const struct json_value *each = proposal->warnings; each != NULL; each = each->next) {
        json_string(json, each->text);
    }
    json_end_array(json);
    cli_json_end(proposal->run->cli);
}

static void proposal_report(const struct proposal *proposal)
{
    struct schema_run *run = proposal->run;

    if (proposal->against.data != NULL) {
        cli_error("%s is incompatible with version %.*s of %s, whose level is %.*s", proposal->file,
                  STRING_ARGS(proposal->against), run->subject.data, STRING_ARGS(proposal->level));
    } else if (proposal->refused) {
        cli_error("%s cannot become a version of %s", proposal->file, run->subject.data);
    }
    for (size_t i = 0; i < proposal->reason_count; i++) {
        struct string rest;

        cli_line("  ", proposal->reasons[i]);
        if (cut_after(proposal->reasons[i], "is not among the schema's references", 0, &rest)) {
            cli_hint("register the imported file under its path first: millrace schema add PATH FILE");
        }
    }
    for (const struct json_value *each = proposal->warnings; each != NULL; each = each->next) {
        cli_line("warning: ", each->text);
    }
    if (run->cli->json) {
        proposal_write_json(proposal);
    } else if (proposal->version != NULL) {
        schema_print_line(arena_format(&run->arena, "%s is %s version %d of %s, with id %d", proposal->file,
                                       proposal->added ? "now" : "already", proposal_number(proposal, "version"),
                                       run->subject.data, proposal_number(proposal, "id")));
    } else if (!proposal->refused) {
        schema_print_line(arena_format(&run->arena, "%s %s %s", proposal->file,
                                       proposal->first ? "would be the first version of" : "is compatible with",
                                       run->subject.data));
    }
}

static int propose(struct schema_run *run, bool registers)
{
    const char *what = registers ? "add the schema" : "check the schema";
    const bool normalize = arguments_has(&run->cli->arguments, "normalize");
    struct proposal proposal = {
        .run = run,
        .file = run->cli->arguments.values[1],
        .query = normalize ? "?verbose=true&warnings=true&normalize=true" : "?verbose=true&warnings=true"};
    const int code = proposal_read(&proposal);

    if (code != EXIT_DONE) {
        return code;
    }
    schema_warn_of_topic_name(run);
    if (!proposal.refused && !proposal_check(&proposal, what)) {
        return EXIT_FAILED;
    }
    if (!proposal.refused && registers && !proposal_register(&proposal, what)) {
        return EXIT_FAILED;
    }
    proposal_report(&proposal);
    return proposal.refused ? EXIT_REFUSED : EXIT_DONE;
}

static int run_add(struct schema_run *run)
{
    return propose(run, true);
}

static int run_check(struct schema_run *run)
{
    return propose(run, false);
}

int schema_add_command(struct cli *cli)
{
    return schema_run_command(cli, run_add);
}

int schema_check_command(struct cli *cli)
{
    return schema_run_command(cli, run_check);
}
