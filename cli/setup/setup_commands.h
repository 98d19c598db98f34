/* `millrace generate cluster`, for the command table. */
#ifndef CLI_SETUP_COMMANDS_H
#define CLI_SETUP_COMMANDS_H

#include "cli/client/cli.h"

extern const struct option generate_cluster_options[];
extern const struct example generate_cluster_examples[];

/* Returns an exit code. */
int generate_cluster_command(struct cli *cli);

#endif
