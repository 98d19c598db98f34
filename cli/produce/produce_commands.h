/* Entry points of `millrace produce`, for the command table. Each returns an exit code. */
#ifndef CLI_PRODUCE_COMMANDS_H
#define CLI_PRODUCE_COMMANDS_H

#include "cli/client/cli.h"

int produce_command(struct cli *cli);

#endif
