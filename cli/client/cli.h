/* What every command has at hand: its parsed command line, where servers are, how to print results and errors.
 *
 * Results go to standard output, in one piece at the end where they are tables or JSON; everything else goes to
 * standard error. An error says what failed, where, why, and what to do. There are no colours, so NO_COLOR needs no
 * care. */
#ifndef CLI_CLI_H
#define CLI_CLI_H

#include "cli/client/address.h"
#include "cli/client/property_options.h"
#include "cli/text/command.h"
#include "cli/text/denial.h"
#include "cli/text/table.h"
#include "common/json/json.h"

struct session;

enum exit_code { EXIT_DONE = 0, EXIT_FAILED = 1, EXIT_USAGE = 2, EXIT_INTERRUPTED = 130 };

/* Where the profile of a local cluster is looked for first. */
#define CLI_LOCAL_PROFILE "./.local/profile"
/* `servers_from` if nothing names a server. */
#define CLI_DEFAULT_SERVERS "the defaults"

struct cli {
    const struct command *table;
    struct arguments arguments;
    bool json;  /* results as JSON */
    bool trace;
    uint32_t timeout_ms;
    struct property_options given; /* -X */
    struct address_list nodes;       /* may be empty */
    struct address_list controllers; /* may be empty */
    struct address_list known_controllers; /* of a profile that names the nodes; they may be out of reach */
    const char *servers_from;        /* where the two come from, for error texts */
    bool has_profile;                /* `given` includes the properties of a named profile */
    char cluster_id[64];             /* of the cluster that the profile names; "": any */
    struct session *session;         /* made by the first command that talks to a server */
    struct buffer text;              /* result being made */
    struct json_writer writer;       /* into `text` */
    struct buffer *captured;         /* takes JSON results in place of standard output; NULL: none */
    const char *program;             /* as it was called: a path, or its name where the shell found it */
};

/* Runs a whole command line; returns the exit code. */
int cli_main(const struct command *table, int argc, char *const *argv);

/* Fills in nodes and controllers; false after an error line. */
MUST_USE bool cli_find_servers(struct cli *cli);

/* What messages say of commands fits `cli`, whose command line has been parsed, until the next call; NULL ends that. */
void cli_messages_begin(const struct cli *cli);
/* Appends `text`; each "millrace " in it that begins a command becomes what can be typed here to the same effect. */
void cli_append_commands(struct buffer *out, struct string text);
/* Prints "millrace: " and the text to standard error. Here and below: one line, whatever the text holds. */
void cli_error(const char *format, ...) PRINTF_LIKE(1, 2);
/* The line below an error: what to do. Here and in notes commands are written as cli_append_commands does it. */
void cli_hint(const char *format, ...) PRINTF_LIKE(1, 2);
/* A line of progress to standard error. */
void cli_note(const char *format, ...) PRINTF_LIKE(1, 2);
/* A line to standard error that holds other people's text, in which no command is rewritten. */
void cli_line(const char *before, struct string text);
/* A question, whose answer is typed behind it. */
void cli_question(const char *format, ...) PRINTF_LIKE(1, 2);
/* What a server refused: `what` failed at `where` with Kafka's `code`; `message` is the server's text, may be null. */
void cli_server_error(const char *what, const char *where, int16_t code, struct string message);
/* cli_server_error about one resource, which the advice for an authorization error then names. */
void cli_resource_error(const char *what, struct named_resource resource, const char *where, int16_t code,
                        struct string message);
/* cli_server_error about one topic: "cannot ACTION topic TOPIC: ...". */
void cli_topic_error(const char *action, struct string topic, const char *where, int16_t code, struct string message);
/* cli_server_error about one partition: "cannot ACTION TOPIC-PARTITION: ...". */
void cli_partition_error(const char *action, struct string topic, int32_t partition, const char *where, int16_t code,
                         struct string message);

/* The value of an integer option or `otherwise`. False after an error line if it is no number in [min, max]. */
MUST_USE bool cli_option_integer(const struct cli *cli, const char *name, int64_t min, int64_t max, int64_t otherwise,
                                 int64_t *value);
/* For an option that selects partitions or servers and may be repeated: *count is the number of different ids given.
 * False after an error line if one is no number in [0, max]. */
MUST_USE bool cli_option_ids(const struct cli *cli, const char *name, int32_t max, size_t *count);
/* Whether that option names `id`, or is not given. */
bool cli_option_selects(const struct cli *cli, const char *name, int32_t id);

/* JSON results: begin writes {"_command": ..., "_version": 1 and leaves the object open for members. */
struct json_writer *cli_json_begin(struct cli *cli);
void cli_json_end(struct cli *cli);
/* A JSON result that is one array, which the caller fills. Both do nothing unless JSON is wanted. */
void cli_list_begin(struct cli *cli, const char *name);
void cli_list_end(struct cli *cli);
/* Prints a table and frees it. */
void cli_table_end(struct cli *cli, struct table *table);
/* A result of many rows: a table with these columns or, in JSON, an array of that name, which the caller fills. */
void cli_rows_begin(struct cli *cli, const char *name, const char *columns, struct table *table);
/* Prints it, if it is `whole`, and frees the table. */
void cli_rows_end(struct cli *cli, struct table *table, bool whole);
/* Columns of the terminal on standard output, 0 if it is none. */
size_t cli_width(void);
/* Writes all bytes to standard output. False if that fails, after an error line the first time; nobody is told that he
 * reads no further. */
bool cli_print(struct bytes bytes);
/* That error line, for whoever writes to standard output himself; returns false. `why`: errno. */
bool cli_output_failed(int why);

#endif
