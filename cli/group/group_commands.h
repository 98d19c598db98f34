/* Entry points of `millrace group`, for the command table. Each returns an exit code. */
#ifndef CLI_GROUP_COMMANDS_H
#define CLI_GROUP_COMMANDS_H

#include "cli/client/cli.h"

extern const struct option group_seek_options[];
extern const struct option queue_seek_options[];
extern const struct example group_seek_examples[];

int group_ls_command(struct cli *cli);
int group_describe_command(struct cli *cli);
int group_lag_command(struct cli *cli);
int group_watch_command(struct cli *cli);
int group_seek_command(struct cli *cli);
int group_delete_command(struct cli *cli);
int group_delete_offsets_command(struct cli *cli);

#endif
