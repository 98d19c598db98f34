/* See schema_run.h. */
#include "cli/registry/schema_run.h"

#include "cli/text/text.h"
#include "common/schema/registry/registry.h"

int schema_run_command(struct cli *cli, int (*command)(struct schema_run *run))
{
    struct schema_run run = {.cli = cli,
                             .subject = string_of(cli->arguments.value_count > 0 ? cli->arguments.values[0] : NULL)};

    /* An unset variable in a script must not turn a change of one subject into a global one. */
    if (run.subject.data != NULL && run.subject.size == 0) {
        cli_error("the first argument is empty");
        return EXIT_USAGE;
    }
    if (cli_node(cli) == NULL) {
        return EXIT_FAILED;
    }
    arena_init(&run.arena, SIZE_MAX / 2);
    cluster_registry_init(&run.registry, cli->session, cli->timeout_ms);
    cluster_registry_find_nodes(&run.registry);
    const int code = command(&run);

    arena_deinit(&run.arena);
    return code;
}

struct registry_reply schema_ask(struct schema_run *run, const char *method, const char *root, struct string subject,
                                 const char *rest, struct string body)
{
    const struct registry_question question = {method, registry_target(&run->arena, root, subject, rest), body};

    return registry_client_ask(&run->registry.client, question, &run->arena);
}

struct registry_reply schema_get(struct schema_run *run, const char *root, struct string subject, const char *rest)
{
    return schema_ask(run, "GET", root, subject, rest, STRING_NULL);
}

static struct string object_with(struct schema_run *run, const char *name, struct string value)
{
    struct buffer body = {0};
    struct json_writer json;

    json_writer_init(&json, &body);
    json_begin_object(&json);
    json_member_string(&json, name, value);
    json_end_object(&json);
    return schema_take_text(run, &body);
}

struct registry_reply schema_put_level(struct schema_run *run, struct string subject, struct string level)
{
    return schema_ask(run, "PUT", "/config", subject, "", object_with(run, "compatibility", level));
}

struct registry_reply schema_put_mode(struct schema_run *run, struct string subject, struct string mode)
{
    return schema_ask(run, "PUT", "/mode", subject, "?force=true", object_with(run, "mode", mode));
}

const struct json_value *schema_require(struct registry_reply reply, const char *what)
{
    if (reply.json == NULL) {
        cli_error("cannot %s: %.*s", what, STRING_ARGS(reply.message));
    }
    if (reply.status == STATUS_UNSUPPORTED) {
        cli_hint("set schema.registry.listener=http://:8081 on the nodes, or https://:8081 if they have TLS; for a "
                 "local cluster: millrace dev up --registry");
    } else if (reply.status != STATUS_OK) {
        cli_hint("check the cluster, then try again: millrace status");
    }
    return reply.json;
}

bool schema_warn_of_topic_name(struct schema_run *run)
{
    const char *tail = run->subject.data != NULL ? strrchr(run->subject.data, '-') : "-value";

    if ((tail == NULL || (strcmp(tail, "-value") != 0 && strcmp(tail, "-key") != 0)) &&
        schema_get(run, "/subjects", run->subject, "/versions").code == REGISTRY_NO_SUBJECT &&
        schema_get(run, "/subjects", run->subject, "-value/versions").json != NULL) {
        cli_note("warning: the subject %s has no versions; did you mean %s-value?", run->subject.data,
                 run->subject.data);
        return true;
    }
    return false;
}

struct string schema_take_text(struct schema_run *run, struct buffer *text)
{
    const struct string copy =
        arena_copy_string(&run->arena, (struct string){(const char *)buffer_bytes(text).data, text->size});

    buffer_deinit(text);
    return copy;
}

void schema_print_line(struct string line)
{
    struct buffer text = {0};

    text_append_shown(&text, line);
    buffer_append(&text, "\n", 1);
    (void)cli_print(buffer_bytes(&text));
    buffer_deinit(&text);
}
