/* millrace schema import: copies another registry with its ids.
 *
 *     read the source -> compare -> mode IMPORT -> register -> delete -> configs -> old modes -> read and compare again
 *
 * The global mode keeps producers from taking an id that is still to be copied. */
#include "cli/registry/import_source.h"
#include "cli/registry/schema_commands.h"
#include "cli/schemas/schemas.h"
#include "common/json/json_verbatim.h"
#include "common/runtime/runtime.h"
#include "common/runtime/schema/registry.h"
#include "common/schema/registry/registry.h"

#include <signal.h>

/* What is copied of a version besides its numbers and its type, and of a config. */
static const char *const VERSION_MEMBERS[] = {"references", "metadata", "ruleSet", NULL};
static const char *const CONFIG_MEMBERS[] = {"compatibilityLevel", "compatibilityPolicy", "compatibilityGroup",
                                             "normalize", "alias", "defaultMetadata", "overrideMetadata", NULL};

struct import {
    struct schema_run *run;
    struct schema_source *source;
    struct source_contents contents;
    struct source_version *first; /* in an order in which references precede their users */
    struct source_version *last;
    size_t pending;  /* differences that copying would remove */
    size_t problems; /* that were printed */
    size_t copied;
    bool verifying; /* every difference is a problem now */
    bool stopped;   /* by a signal, or because no further request can succeed */
    bool interrupted;
};

/* A hash that ignores order, and is 0 for what is absent, null, false or empty. Registries differ in both. */
static uint64_t json_digest(const struct json_value *value)
{
    uint64_t sum = 0;

    if (value == NULL || value->kind == JSON_NULL || (value->kind == JSON_BOOL && !value->truth)) {
        return 0;
    }
    if (value->kind < JSON_ARRAY) {
        return hash_string(value->kind == JSON_STRING ? value->text : value->source);
    }
    for (const struct json_value *item = value->first; item != NULL; item = item->next) {
        const uint64_t own = json_digest(item);

        sum += own != 0 ? hash_u64(own + (value->kind == JSON_OBJECT ? hash_u64(hash_string(item->name)) : 0)) : 0;
    }
    return sum;
}

static void copy_members(struct json_writer *json, const struct json_value *from, const char *const *names)
{
    for (; *names != NULL; names++) {
        if (json_find(from, *names) != NULL) {
            json_name(json, *names);
            json_verbatim(json, json_find(from, *names)->source);
        }
    }
}

static struct string type_of_version(const struct json_value *version)
{
    const struct string type = schema_member_text(version, "schemaType");

    return type.data != NULL ? type : STRING("AVRO");
}

static struct registry_reply post_version(struct schema_run *run, const struct source_version *version,
                                          const char *rest)
{
    struct buffer body = {0};
    struct json_writer json;

    json_writer_init(&json, &body);
    json_begin_object(&json);
    json_member_number(&json, "id", version->id);
    json_member_number(&json, "version", version->number);
    json_member_string(&json, "schemaType", type_of_version(version->json));
    json_member_string(&json, "schema", schema_member_text(version->json, "schema"));
    copy_members(&json, version->json, VERSION_MEMBERS);
    json_end_object(&json);
    return schema_ask(run, "POST", "/subjects", version->subject, rest, schema_take_text(run, &body));
}

/* `number` is 0 for the subject itself. */
static const char *import_name(struct import *import, struct string subject, int32_t number)
{
    if (subject.data == NULL) {
        return "the registry";
    }
    return number > 0 ? arena_format(&import->run->arena, "version %d of %.*s", number, STRING_ARGS(subject)).data
                      : arena_copy_string(&import->run->arena, subject).data;
}

/* Whether the request has succeeded. One refused schema does not keep the others from being copied. */
static bool import_check(struct import *import, struct registry_reply reply, const char *verb, struct string subject,
                         int32_t number)
{
    if (reply.json == NULL) {
        (void)schema_require(
            reply, arena_format(&import->run->arena, "%s %s", verb, import_name(import, subject, number)).data);
        import->problems++;
        import->stopped |= reply.status != STATUS_OK;
    }
    return reply.json != NULL;
}

/* --- comparing --- */

/* Confirming an absence takes a round trip to the controllers, and before the copy most versions are absent. A stale
 * "not found" only causes a registration, which the registry decides on its current state. */
static const char *import_absence(const struct import *import)
{
    return import->verifying ? "unconfirmed=false" : "unconfirmed=true";
}

static void import_differs(struct import *import, const char *name, const char *how, bool conflict)
{
    if (conflict || import->verifying) {
        cli_error("%s %s", name, how);
        import->problems++;
    } else {
        import->pending++;
    }
}

static bool is_same_schema(struct import *import, const struct source_version *version, const struct json_value *here)
{
    bool same = schema_member_int32(here, "id") == version->id &&
                string_equal(type_of_version(here), type_of_version(version->json));

    for (const char *const *name = VERSION_MEMBERS; *name != NULL; name++) {
        same = same && json_digest(json_find(here, *name)) == json_digest(json_find(version->json, *name));
    }
    if (!same || string_equal(schema_member_text(here, "schema"), schema_member_text(version->json, "schema"))) {
        return same;
    }
    /* The texts may differ only in their layout. */
    const struct registry_reply found = post_version(import->run, version, "?deleted=true&direct=true");

    return found.http_status != 404 && import_check(import, found, "compare", version->subject, version->number) &&
           schema_member_int32(found.json, "id") == version->id;
}

static void compare_version(struct import *import, struct source_version *version)
{
    struct schema_run *run = import->run;
    const char *name = import_name(import, version->subject, version->number);
    const struct string guid = schema_member_text(version->json, "guid");
    const char *rest =
        arena_format(&run->arena, "/versions/%d?deleted=true&direct=true&%s", version->number, import_absence(import))
            .data;
    const struct registry_reply here = schema_get(run, "/subjects", version->subject, rest);

    if (here.http_status == 404) {
        version->to_register = true;
        version->to_delete = version->deleted;
        import_differs(import, name, "is missing here", false);
    } else if (!import_check(import, here, "read", version->subject, version->number)) {
        return;
    } else if (!is_same_schema(import, version, here.json)) {
        import_differs(import, name, "exists here with another id or schema", true);
    } else if (registry_flag(here.json, "deleted") != version->deleted) {
        if (!version->deleted && !import->verifying) {
            cli_note("warning: %s was deleted here, and will be restored", name);
        }
        version->to_register = !version->deleted;
        version->to_delete = version->deleted;
        import_differs(import, name, version->deleted ? "is deleted only at the source" : "is deleted only here",
                       false);
    } else if (import->verifying && guid.data != NULL && !string_equal(guid, schema_member_text(here.json, "guid"))) {
        cli_note("warning: %s has another GUID here; records that name it by GUID cannot be decoded", name);
    }
}

static void compare_config(struct import *import, const struct source_subject *subject)
{
    const char *name = import_name(import, subject->name, 0);
    const char *rest = arena_format(&import->run->arena, "?%s", import_absence(import)).data;
    const struct registry_reply here = schema_get(import->run, "/config", subject->name, rest);
    bool same = true;

    if (here.http_status != 404 && !import_check(import, here, "read the level of", subject->name, 0)) {
        return;
    }
    for (const struct json_value *each = subject->config->first; each != NULL; each = each->next) {
        const char *const *known = CONFIG_MEMBERS;

        while (*known != NULL && !string_is(each->name, *known)) {
            known++;
        }
        if (*known != NULL && each->kind != JSON_NULL) {
            same = same && here.json != NULL && json_digest(each) == json_digest(json_find(here.json, *known));
        } else if (import->verifying && json_digest(each) != 0) {
            cli_note("warning: the setting %.*s of %s was not copied", STRING_ARGS(each->name),
                     name);
        }
    }
    if (!same && here.json != NULL && !import->verifying) {
        cli_note("warning: the config of %s, whose level is %.*s here, will be replaced by the source's", name,
                 STRING_ARGS(schema_member_text(here.json, "compatibilityLevel")));
    }
    if (!same) {
        import_differs(import, name, "has another level or config here", false);
    }
}

/* Reads the source, and compares all of it. False if there is a problem. */
static bool import_compare(struct import *import)
{
    struct source_contents *contents = &import->contents;

    if (!source_contents_read(import->run, import->source, &import->stopped, contents)) {
        return false;
    }
    const struct arena_mark mark = arena_mark(&import->run->arena);

    for (size_t i = 0; i < contents->version_count && !import->stopped; i++) {
        compare_version(import, &contents->versions[i]);
        arena_rewind(&import->run->arena, &mark);
    }
    for (size_t i = 0; i < contents->subject_count && !import->stopped; i++) {
        if (contents->subjects[i].config != NULL) {
            compare_config(import, &contents->subjects[i]);
        }
    }
    return import->problems == 0 && !import->stopped;
}

/* --- copying --- */

/* The registry refuses the versions of a cycle, and a chain that is longer than `depth` allows. */
static void import_order(struct import *import, struct source_version *version, int depth)
{
    if (version == NULL || version->ordered || depth > SCHEMA_FILES_MAX) {
        return;
    }
    version->ordered = true;
    for (const struct json_value *each = registry_first(version->json, "references"); each != NULL; each = each->next) {
        import_order(import,
                     source_contents_find(&import->contents, schema_member_text(each, "subject"),
                                          schema_member_int32(each, "version")),
                     depth + 1);
    }
    version->previous = import->last;
    *(import->last != NULL ? &import->last->next : &import->first) = version;
    import->last = version;
}

static void copy_versions(struct import *import)
{
    struct schema_run *run = import->run;
    const struct arena_mark mark = arena_mark(&run->arena);

    for (size_t i = 0; i < import->contents.version_count; i++) {
        import_order(import, &import->contents.versions[i], 0);
    }
    for (const struct source_version *each = import->first; each != NULL && !import->stopped; each = each->next) {
        if (each->to_register) {
            const struct registry_reply reply = post_version(run, each, "/versions?copy=true&direct=true");

            import->copied += import_check(import, reply, "import", each->subject, each->number);
            arena_rewind(&run->arena, &mark);
        }
    }
    /* Backwards, because a version cannot be deleted before those that refer to it. */
    for (const struct source_version *each = import->last; each != NULL && !import->stopped; each = each->previous) {
        if (each->to_delete) {
            const char *rest = arena_format(&run->arena, "/versions/%d?direct=true", each->number).data;
            const struct registry_reply reply =
                schema_ask(run, "DELETE", "/subjects", each->subject, rest, STRING_NULL);

            if (reply.http_status != 404) {
                (void)import_check(import, reply, "delete", each->subject, each->number);
            }
        }
    }
}

static void copy_configs(struct import *import)
{
    for (size_t i = 0; i < import->contents.subject_count && !import->stopped; i++) {
        const struct source_subject *subject = &import->contents.subjects[i];
        struct buffer body = {0};
        struct json_writer json;

        if (subject->config != NULL) {
            json_writer_init(&json, &body);
            json_begin_object(&json);
            copy_members(&json, subject->config, CONFIG_MEMBERS);
            json_end_object(&json);
            const struct registry_reply reply =
                schema_ask(import->run, "PUT", "/config", subject->name, "", schema_take_text(import->run, &body));

            (void)import_check(import, reply, "set the level of", subject->name, 0);
        }
    }
}

/* A subject's own mode overrides the global one, so it is changed too. */
static void enter_import_mode(struct import *import)
{
    for (size_t i = 0; i < import->contents.subject_count && !import->stopped; i++) {
        struct source_subject *subject = &import->contents.subjects[i];
        struct registry_reply reply = schema_get(import->run, "/mode", subject->name, "?unconfirmed=true");

        if (reply.json != NULL) {
            const struct string mode = schema_member_text(reply.json, "mode");

            reply = schema_put_mode(import->run, subject->name, STRING("IMPORT"));
            subject->mode_here = reply.json != NULL || reply.repeated ? mode : STRING_NULL;
        }
        if (reply.code != REGISTRY_NO_MODE && !import_check(import, reply, "set the mode of", subject->name, 0)) {
            import->stopped = true;
        }
    }
}

static void restore_modes(struct import *import)
{
    cluster_registry_find_nodes(&import->run->registry);
    for (size_t i = import->contents.subject_count; i-- > 0;) {
        const struct source_subject *subject = &import->contents.subjects[i];

        if (subject->mode_here.data != NULL &&
            !import_check(import, schema_put_mode(import->run, subject->name, subject->mode_here),
                          "restore the mode of", subject->name, 0)) {
            cli_hint("it may refuse new schemas until you run: millrace schema mode %s--set %.*s",
                     i > 0 ? "SUBJECT " : "", STRING_ARGS(subject->mode_here));
        }
    }
}

static void import_on_signal(void *context)
{
    struct import *import = context;

    import->interrupted = true;
    import->stopped = true;
}

static bool import_copy(struct import *import)
{
    static const int signals[] = {SIGINT, SIGTERM, SIGHUP};

    for (size_t i = 0; i < ARRAY_COUNT(signals); i++) {
        struct sigaction old;

        /* A signal that is ignored, as under nohup, stays so. */
        if (sigaction(signals[i], NULL, &old) == 0 && old.sa_handler != SIG_IGN &&
            runtime_on_signal(import->run->cli->session->loop, signals[i], import_on_signal, import) != STATUS_OK) {
            cli_note("cannot handle signals: an interrupt will leave the registry in the mode IMPORT");
        }
    }
    cli_note("copying; the registry takes no other new schemas meanwhile");
    enter_import_mode(import);
    copy_versions(import);
    copy_configs(import);
    if (import->copied > 0) {
        const struct registry_reply reply = schema_ask(import->run, "PUT", "/mode", STRING_NULL,
                                                       "?force=true&skipIds=true", STRING("{\"mode\":\"IMPORT\"}"));

        (void)import_check(import, reply, "reserve the source's next ids in", STRING_NULL, 0);
    }
    restore_modes(import);
    return import->problems == 0 && !import->stopped;
}

static bool import_all(struct import *import)
{
    const struct json_value *overview =
        schema_require(schema_get(import->run, REGISTRY_OVERVIEW, STRING_NULL, "?limit=1"), "import");

    if (overview == NULL) {
        return false;
    }
    if (string_is(schema_member_text(overview, "mode"), "IMPORT")) {
        cli_note("warning: the registry was in the mode IMPORT already, and stays in it; to accept new schemas "
                 "afterwards: millrace schema mode --set READWRITE");
    }
    if (!import_compare(import)) {
        cli_note("nothing was changed");
        return false;
    }
    import->verifying = true;
    if ((import->pending > 0 && !import_copy(import)) || !import_compare(import)) {
        cli_note("the import is incomplete (versions copied: %zu); remove the cause, and run it again", import->copied);
        cli_hint("to see which schema has an id here: millrace schema show --id ID");
        return false;
    }
    return true;
}

static int run_import(struct schema_run *run)
{
    struct cli *cli = run->cli;
    struct import import = {.run = run};

    if (!cli_registry_open(cli, cli->arguments.values[0], cli->timeout_ms, &import.source)) {
        return EXIT_USAGE;
    }
    const bool done = import_all(&import);

    registry_close(import.source);
    session_destroy(cli->session); /* with the signal handlers, which borrow `import` */
    if (!done) {
        return import.interrupted ? EXIT_INTERRUPTED : EXIT_FAILED;
    }
    if (cli->json) {
        json_member_number(cli_json_begin(cli), "subjects", (int64_t)import.contents.subject_count - 1);
        json_member_number(&cli->writer, "versions", (int64_t)import.contents.version_count);
        json_member_number(&cli->writer, "copied", (int64_t)import.copied);
        cli_json_end(cli);
    } else {
        cli_note("this registry has all versions of the source (subjects: %zu, versions: %zu, copied now: %zu)",
                 import.contents.subject_count - 1, import.contents.version_count, import.copied);
    }
    return EXIT_DONE;
}

int schema_import_command(struct cli *cli)
{
    return schema_run_command(cli, run_import);
}
