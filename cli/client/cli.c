/* From a command line to an exit code: see cli.h. */
#include "cli/client/cli.h"

#include "cli/client/confirm.h"
#include "cli/client/profiles.h"
#include "cli/client/properties.h"
#include "cli/client/session.h"
#include "cli/progress/progress_line.h"
#include "cli/text/text.h"
#include "cli/text/times.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define TIMEOUT_SECONDS_DEFAULT 30
#define TIMEOUT_MS_MAX 86400000

static bool option_integer_parse(const char *name, const char *text, int64_t min, int64_t max, int64_t *value)
{
    if (!integer_parse(text, value) || *value < min || *value > max) {
        cli_error("--%s: \"%s\" is not a number from %" PRId64 " to %" PRId64, name, text, min, max);
        return false;
    }
    return true;
}

bool cli_option_integer(const struct cli *cli, const char *name, int64_t min, int64_t max, int64_t otherwise,
                        int64_t *value)
{
    const char *text = arguments_value(&cli->arguments, name);

    *value = otherwise;
    return text == NULL || option_integer_parse(name, text, min, max, value);
}

/* Whether one of the option's values from position `at` on is `id`. */
static bool option_names_id(const struct cli *cli, const char *name, size_t at, int64_t id)
{
    int64_t value;

    for (const char *text; (text = arguments_next(&cli->arguments, name, &at)) != NULL;) {
        if (integer_parse(text, &value) && value == id) {
            return true;
        }
    }
    return false;
}

bool cli_option_ids(const struct cli *cli, const char *name, int32_t max, size_t *count)
{
    size_t at = 0;
    int64_t id;

    *count = 0;
    for (const char *text; (text = arguments_next(&cli->arguments, name, &at)) != NULL;) {
        if (!option_integer_parse(name, text, 0, max, &id)) {
            return false;
        }
        *count += option_names_id(cli, name, at, id) ? 0 : 1;
    }
    return true;
}

bool cli_option_selects(const struct cli *cli, const char *name, int32_t id)
{
    return !arguments_has(&cli->arguments, name) || option_names_id(cli, name, 0, id);
}

struct json_writer *cli_json_begin(struct cli *cli)
{
    buffer_clear(&cli->text);
    json_writer_init(&cli->writer, &cli->text);
    json_begin_object(&cli->writer);
    json_member_text(&cli->writer, "_command", cli->arguments.command->name);
    json_member_number(&cli->writer, "_version", 1);
    return &cli->writer;
}

bool cli_output_failed(int why)
{
    if (why != EPIPE) {
        cli_error("cannot write the results: %s", strerror(why));
        cli_hint("check standard output: the disk may be full or the file closed");
    }
    return false;
}

bool cli_print(struct bytes bytes)
{
    const bool failed_before = ferror(stdout) != 0;

    progress_line_erase(STDOUT_FILENO);
    if (fwrite(bytes.data, 1, bytes.size, stdout) == bytes.size && fflush(stdout) == 0) {
        return true;
    }
    return failed_before ? false : cli_output_failed(errno);
}

void cli_json_end(struct cli *cli)
{
    json_end_object(&cli->writer);
    buffer_append(&cli->text, "\n", 1);
    if (cli->captured != NULL) {
        buffer_append(cli->captured, cli->text.data, cli->text.size);
    } else {
        (void)cli_print(buffer_bytes(&cli->text));
    }
    buffer_clear(&cli->text);
}

size_t cli_width(void)
{
    struct winsize size;

    if (isatty(STDOUT_FILENO) && ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0) {
        return size.ws_col;
    }
    return 0;
}

void cli_table_end(struct cli *cli, struct table *table)
{
    buffer_clear(&cli->text);
    table_print(table, cli_width(), &cli->text);
    (void)cli_print(buffer_bytes(&cli->text));
    buffer_clear(&cli->text);
    table_deinit(table);
}

void cli_list_begin(struct cli *cli, const char *name)
{
    if (cli->json) {
        json_name(cli_json_begin(cli), name);
        json_begin_array(&cli->writer);
    }
}

void cli_list_end(struct cli *cli)
{
    if (cli->json) {
        json_end_array(&cli->writer);
        cli_json_end(cli);
    }
}

void cli_rows_begin(struct cli *cli, const char *name, const char *columns, struct table *table)
{
    table_init(table, columns);
    cli_list_begin(cli, name);
}

void cli_rows_end(struct cli *cli, struct table *table, bool whole)
{
    if (whole && !cli->json) {
        cli_table_end(cli, table);
        return;
    }
    if (whole) {
        cli_list_end(cli);
    }
    table_deinit(table);
}

/* Commands that ask no server of the cluster, and so work whatever a profile says. */
static bool works_alone(const struct command *command)
{
    static const char *const beginnings[] = {"dev ",       "log ",        "explain",   "version",
                                             "profile ls", "profile use", "profile rm", "server",
                                             "generate cluster"};

    for (size_t i = 0; i < ARRAY_COUNT(beginnings); i++) {
        if (strncmp(command->name, beginnings[i], strlen(beginnings[i])) == 0) {
            return strcmp(command->name, "log scrub") != 0;
        }
    }
    return false;
}

/* Options that every command has. consume and produce have an -o and -t of their own, so the format is asked by
 * name. */
static bool take_globals(struct cli *cli)
{
    const char *output = arguments_global(&cli->arguments, "output");
    const char *timeout = arguments_value(&cli->arguments, "timeout");
    int64_t timeout_ms;
    int64_t seconds;

    if (output != NULL && strcmp(output, "json") != 0 && strcmp(output, "table") != 0) {
        cli_error("unknown output format \"%s\"", output);
        cli_hint("use table or json");
        return false;
    }
    cli->json = output != NULL && strcmp(output, "json") == 0;
    cli->trace = arguments_has(&cli->arguments, "trace");
    if (timeout == NULL || !duration_parse(timeout, &timeout_ms) || timeout_ms < 1 || timeout_ms > TIMEOUT_MS_MAX) {
        if (!cli_option_integer(cli, "timeout", 1, TIMEOUT_MS_MAX / 1000, TIMEOUT_SECONDS_DEFAULT, &seconds)) {
            return false;
        }
        timeout_ms = seconds * 1000;
    }
    cli->timeout_ms = (uint32_t)timeout_ms;
    const bool ok = property_options_read(&cli->arguments, &cli->given) &&
                    (works_alone(cli->arguments.command) || cli_find_servers(cli));

    client_properties_warn_of_typos(&cli->given);
    if (ok) {
        confirm_announce_cluster(cli);
    }
    return ok;
}

static int print_help(struct cli *cli)
{
    if (cli->arguments.help_json) {
        help_json(cli->table, &cli->arguments, &cli->text);
    } else {
        help_text(cli->table, &cli->arguments, &cli->text);
    }
    (void)cli_print(buffer_bytes(&cli->text));
    return EXIT_DONE;
}

static int usage_error(const struct cli *cli, const struct buffer *error)
{
    const struct arguments *arguments = &cli->arguments;
    const char *name = arguments->command != NULL ? arguments->command->name : arguments->group;

    cli_error("%.*s", (int)error->size, (const char *)error->data);
    cli_hint("millrace %s%s--help", name != NULL ? name : "", name != NULL ? " " : "");
    return EXIT_USAGE;
}

static void warn_of_overridden_options(struct cli *cli)
{
    for (size_t i = 0; i < cli->arguments.option_count; i++) {
        if (arguments_overrides(&cli->arguments, i, &cli->text)) {
            cli_note("warning: %.*s", (int)cli->text.size, (const char *)cli->text.data);
            buffer_clear(&cli->text);
        }
    }
}

/* Whether no server could be reached, or one has closed its connection, as it does if it requires TLS or SASL. */
static bool failed_to_connect(struct session *session)
{
    bool open = false;
    bool failed = false;

    LIST_EACH(link, &session->client.servers)
    {
        const struct server *server = server_of(LIST_ENTRY(link, struct kafka_server, link));

        if (server->peer->why == STATUS_CLOSED || server->peer->why == STATUS_END) {
            return true;
        }
        open = open || server_is_open(server);
        failed = failed || server_why(server) != STATUS_OK;
    }
    return failed && !open;
}

int cli_main(const struct command *table, int argc, char *const *argv)
{
    struct cli cli = {.table = table,
                      .program = argc > 0 && strchr(argv[0], '/') != NULL ? argv[0] : "millrace"};
    struct buffer error;
    int code;

    buffer_init(&error);
    buffer_init(&cli.text);
    const enum status status = arguments_parse(table, argc, argv, &cli.arguments, &error);

    cli_messages_begin(&cli);

    if (cli.arguments.help || cli.arguments.help_json || (status != STATUS_OK && argc <= 1)) {
        code = print_help(&cli);
        code = argc <= 1 ? EXIT_USAGE : code;
    } else if (status != STATUS_OK) {
        code = usage_error(&cli, &error);
    } else {
        warn_of_overridden_options(&cli);
        code = take_globals(&cli) ? cli.arguments.command->run(&cli) : EXIT_USAGE;
    }
    progress_line_erase(STDERR_FILENO);
    if (code == EXIT_FAILED && cli.session != NULL && failed_to_connect(cli.session)) {
        profile_note_if_overridden(&cli);
    }
    /* Results that were not written were not given. */
    if ((!cli_print(bytes_of("", 0)) || ferror(stdout) != 0) && code == EXIT_DONE) {
        code = EXIT_FAILED;
    }
    if (cli.session != NULL) {
        session_destroy(cli.session);
    }
    cli_messages_begin(NULL);
    property_options_deinit(&cli.given);
    buffer_deinit(&cli.text);
    buffer_deinit(&error);
    arguments_deinit(&cli.arguments);
    return code;
}
