/* Entry points of `millrace topic`, for the command table. Each returns an exit code. */
#ifndef CLI_TOPIC_COMMANDS_H
#define CLI_TOPIC_COMMANDS_H

#include "cli/client/cli.h"

int topic_create_command(struct cli *cli);
int topic_ls_command(struct cli *cli);
int topic_describe_command(struct cli *cli);
int topic_delete_command(struct cli *cli);
int topic_undelete_command(struct cli *cli);
int topic_restore_command(struct cli *cli);
int topic_ls_deleted_command(struct cli *cli); /* topic ls --deleted */
int topic_grow_command(struct cli *cli);
int topic_trim_command(struct cli *cli);
int topic_empty_command(struct cli *cli);

/* Before records of `topic` are deleted. If it is an internal topic, prints what they hold, even with --yes, and
 * returns true; the question then ends with INTERNAL_STATE_LOST. */
bool topic_warn_if_internal(const char *topic);
#define INTERNAL_STATE_LOST ", and with them the internal state described above"

#endif
