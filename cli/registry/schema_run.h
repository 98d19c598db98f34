/* What the commands of `millrace schema` share. */
#ifndef CLI_SCHEMA_RUN_H
#define CLI_SCHEMA_RUN_H

#include "cli/schemas/cluster_registry.h"
#include "common/schema/registry_api.h"

struct schema_run {
    struct cli *cli;
    struct arena arena; /* has all targets and replies */
    struct cluster_registry registry;
    struct string subject; /* the first argument; null if there is none */
};

/* Finds the nodes, and returns the exit code of `command`. */
int schema_run_command(struct cli *cli, int (*command)(struct schema_run *run));

/* Asks for ROOT/SUBJECT followed by `rest`. The subject and the body may be null. */
struct registry_reply schema_ask(struct schema_run *run, const char *method, const char *root, struct string subject,
                                 const char *rest, struct string body);
struct registry_reply schema_get(struct schema_run *run, const char *root, struct string subject, const char *rest);
/* Sets the level or the mode of a subject, or the global one for null. */
struct registry_reply schema_put_level(struct schema_run *run, struct string subject, struct string level);
struct registry_reply schema_put_mode(struct schema_run *run, struct string subject, struct string mode);
/* The reply's JSON, or NULL after an error line "cannot WHAT: ...". */
const struct json_value *schema_require(struct registry_reply reply, const char *what);

/* Warns if the subject does not exist but SUBJECT-value does: a topic was probably named in its place. Returns
 * whether it has warned. */
bool schema_warn_of_topic_name(struct schema_run *run);
/* Moves the buffer's contents into the arena. */
struct string schema_take_text(struct schema_run *run, struct buffer *text);
/* Prints one line of a result, without control characters. */
void schema_print_line(struct string line);

#endif
