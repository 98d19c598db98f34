/* Help made from the command table: for people with examples, for programs as JSON. */
#include "cli/text/command.h"
#include "common/json/json.h"

#define HELP_WIDTH 100
/* Where the explanations of options begin. */
#define HELP_INDENT 37

/* The overview. The first word of every command is in exactly one row, which a unit test checks. */
static const struct {
    const char *title;
    const char *families;
} tasks[] = {
    {"Write and read records", "topic, produce, consume, schema"},
    {"Manage consumers and producers", "group, queue, txn, client"},
    {"Check health and speed", "status, doctor, top, bench"},
    {"Investigate a problem", "events, explain, log, log-level, bundle, api, version"},
    {"Control access", "user, acl, quota, token"},
    {"Set up a cluster, or choose one", "dev, generate, server, profile"},
    {"Operate the servers", "node, quorum, disk, config, upgrade"},
    {"Move partitions and leaders", "move, balance, leader"},
    {"Back up, migrate and fail over", "store, mirror"},
};

static bool in_group(const struct command *command, const char *group)
{
    const size_t size = strlen(group);

    return strncmp(command->name, group, size) == 0 && command->name[size] == ' ';
}

/* Breaks `text` at blanks, so that no line passes HELP_WIDTH; further lines begin below the first. */
static void append_wrapped(struct buffer *out, const char *text)
{
    const size_t room = HELP_WIDTH - HELP_INDENT;

    while (strlen(text) > room) {
        size_t size = room;

        while (size > 0 && text[size] != ' ') {
            size--;
        }
        if (size == 0) {
            break;
        }
        buffer_append_format(out, "%.*s\n%*s", (int)size, text, HELP_INDENT, "");
        text += size + 1;
    }
    buffer_append_format(out, "%s\n", text);
}

static void options_text(const struct option *options, struct buffer *out)
{
    for (; options != NULL && options->name != NULL; options++) {
        struct buffer left;

        buffer_init(&left);
        if (options->letter != 0) {
            buffer_append_format(&left, "-%c, ", options->letter);
        } else {
            buffer_append_format(&left, "    ");
        }
        buffer_append_format(&left, "--%s", options->name);
        if (options->value != NULL) {
            buffer_append_format(&left, " %s", options->value);
        }
        buffer_append_format(out, "  %-*.*s ", HELP_INDENT - 3, (int)left.size, (const char *)left.data);
        append_wrapped(out, options->help);
        buffer_deinit(&left);
    }
}

static void command_text(const struct command *command, struct buffer *out)
{
    buffer_append_format(out, "%s\n\nUsage: millrace %s%s%s%s\n", command->summary, command->name,
                         command->options != NULL ? " [OPTIONS]" : "", command->arguments[0] != '\0' ? " " : "",
                         command->arguments);
    if (command->details != NULL) {
        buffer_append_format(out, "\n%s\n", command->details);
    }
    if (command->options != NULL) {
        buffer_append_format(out, "\nOptions:\n");
        options_text(command->options, out);
    }
    if (command->examples != NULL) {
        buffer_append_format(out, "\nExamples:\n");
        for (const struct example *example = command->examples; example->line != NULL; example++) {
            buffer_append_format(out, "  millrace %s\n      %s\n", example->line, example->meaning);
        }
    }
}

/* Lists the commands whose first word is `family`. Appends nothing if there are none. */
static void family_text(const struct command *table, const char *family, struct buffer *out)
{
    size_t width = 0;

    for (const struct command *command = table; command->name != NULL; command++) {
        if (in_group(command, family) && strlen(command->name) > width) {
            width = strlen(command->name);
        }
    }
    if (width == 0) {
        return;
    }
    buffer_append_format(out, "\nCommands:\n");
    for (const struct command *command = table; command->name != NULL; command++) {
        if (in_group(command, family)) {
            buffer_append_format(out, "  %-*s  %s\n", (int)width, command->name, command->summary);
        }
    }
    buffer_append_format(out, "\nMore: millrace %s COMMAND --help\n", family);
}

static void overview_text(struct buffer *out)
{
    buffer_append_format(out, "millrace administers a Millrace or Kafka cluster, and produces and consumes records.\n\n"
                              "Usage: millrace COMMAND [OPTIONS] [ARGUMENTS]\n\n"
                              "Commands (millrace topic --help lists those of topic; man millrace describes all):\n");
    for (size_t i = 0; i < ARRAY_COUNT(tasks); i++) {
        buffer_append_format(out, "  %-*s %s\n", HELP_INDENT - 3, tasks[i].title, tasks[i].families);
    }
    buffer_append_format(out, "\nFirst steps, with a cluster on this machine (dev up --secure adds TLS, logins and "
                              "ACLs):\n"
                              "  millrace dev up\n"
                              "  millrace topic create hello --partitions 3\n"
                              "  echo 'Hello, stream!' | millrace produce hello\n"
                              "  millrace consume hello --from beginning --exit\n"
                              "  millrace dev down --purge\n"
                              "\nGlobal options:\n");
    options_text(global_options, out);
    buffer_append_format(
        out, "\nServers are looked up in this order: options, environment, a local cluster (./.local/profile),\n"
             "the profile selected by profile use, ~/.config/millrace/profile, localhost:9092 and localhost:9093.\n"
             "Exit code: 0 success, 1 the command or any item failed, 2 usage error, 130 interrupted.\n");
}

void help_text(const struct command *table, const struct arguments *arguments, struct buffer *out)
{
    if (arguments->command != NULL) {
        command_text(arguments->command, out);
        family_text(table, arguments->command->name, out);
        buffer_append_format(out, "\nGlobal options: millrace --help\n");
    } else if (arguments->group != NULL) {
        buffer_append_format(out, "Usage: millrace %s COMMAND [OPTIONS] [ARGUMENTS]\n", arguments->group);
        family_text(table, arguments->group, out);
    } else {
        overview_text(out);
    }
}

static void options_json(const struct option *options, struct json_writer *json)
{
    json_begin_array(json);
    for (; options != NULL && options->name != NULL; options++) {
        const char letter[2] = {options->letter, '\0'};

        json_begin_object(json);
        json_member_text(json, "name", options->name);
        json_member_text(json, "letter", options->letter != 0 ? letter : NULL);
        json_member_text(json, "value", options->value);
        json_member_text(json, "help", options->help);
        json_end_object(json);
    }
    json_end_array(json);
}

static void command_json(const struct command *command, struct json_writer *json)
{
    json_begin_object(json);
    json_member_text(json, "name", command->name);
    json_member_text(json, "arguments", command->arguments);
    json_member_text(json, "summary", command->summary);
    json_member_text(json, "details", command->details);
    json_name(json, "options");
    options_json(command->options, json);
    json_name(json, "examples");
    json_begin_array(json);
    for (const struct example *example = command->examples; example != NULL && example->line != NULL; example++) {
        json_begin_object(json);
        json_member_text(json, "line", example->line);
        json_member_text(json, "meaning", example->meaning);
        json_end_object(json);
    }
    json_end_array(json);
    json_end_object(json);
}

void help_json(const struct command *table, const struct arguments *arguments, struct buffer *out)
{
    struct json_writer json;

    json_writer_init(&json, out);
    json_begin_object(&json);
    json_member_text(&json, "_command", "help");
    json_member_number(&json, "_version", 1);
    json_name(&json, "global_options");
    options_json(global_options, &json);
    json_name(&json, "commands");
    json_begin_array(&json);
    for (const struct command *command = table; command->name != NULL; command++) {
        if (arguments->command != NULL ? command == arguments->command
                                       : arguments->group == NULL || in_group(command, arguments->group)) {
            command_json(command, &json);
        }
    }
    json_end_array(&json);
    json_end_object(&json);
    buffer_append(out, "\n", 1);
}
