/* millrace schema level and mode. */
#include "cli/registry/schema_commands.h"
#include "cli/registry/schema_run.h"
#include "common/schema/registry/registry.h"

struct registry_setting {
    const char *name;
    const char *root;
    const char *member; /* of the response to GET */
    struct registry_reply (*put)(struct schema_run *run, struct string subject, struct string value);
};

static int run_setting(struct schema_run *run, const struct registry_setting *setting)
{
    struct cli *cli = run->cli;
    const char *wanted = arguments_value(&cli->arguments, "set");
    const bool unset = arguments_has(&cli->arguments, "unset");
    struct registry_reply reply;

    if (wanted != NULL && unset) {
        cli_error("--set and --unset exclude each other");
        return EXIT_USAGE;
    }
    if (!schema_warn_of_topic_name(run) && wanted != NULL && run->subject.data != NULL &&
        schema_get(run, "/subjects", run->subject, "/versions").code == REGISTRY_NO_SUBJECT) {
        cli_note("warning: the subject %s has no versions yet", run->subject.data);
    }
    if (wanted != NULL || unset) {
        reply = unset ? schema_ask(run, "DELETE", setting->root, run->subject, "", STRING_NULL)
                      : setting->put(run, run->subject, string_of(wanted));
        if (reply.code != REGISTRY_NO_SUBJECT &&
            schema_require(reply, arena_format(&run->arena, "change the %s", setting->name).data) == NULL) {
            return EXIT_FAILED;
        }
    }
    reply = schema_get(run, setting->root, run->subject, "");
    const bool inherited = reply.code == REGISTRY_NO_LEVEL || reply.code == REGISTRY_NO_MODE;

    if (inherited) {
        reply = schema_get(run, setting->root, STRING_NULL, "");
    }
    if (schema_require(reply, arena_format(&run->arena, "read the %s", setting->name).data) == NULL) {
        return EXIT_FAILED;
    }
    if (cli->json) {
        json_member_string(cli_json_begin(cli), "subject", run->subject);
        json_member_string(&cli->writer, setting->name, schema_member_text(reply.json, setting->member));
        json_member_bool(&cli->writer, "inherited", inherited);
        cli_json_end(cli);
        return EXIT_DONE;
    }
    schema_print_line(schema_member_text(reply.json, setting->member));
    if (inherited) {
        cli_note("this is the global %s; the subject has none of its own", setting->name);
    }
    return EXIT_DONE;
}

static int run_level(struct schema_run *run)
{
    return run_setting(run, &(struct registry_setting){"level", "/config", "compatibilityLevel", schema_put_level});
}

static int run_mode(struct schema_run *run)
{
    return run_setting(run, &(struct registry_setting){"mode", "/mode", "mode", schema_put_mode});
}

int schema_level_command(struct cli *cli)
{
    return schema_run_command(cli, run_level);
}

int schema_mode_command(struct cli *cli)
{
    return schema_run_command(cli, run_mode);
}
