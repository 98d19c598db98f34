/* Entry points of `millrace consume`, for the command table. Each returns an exit code. */
#ifndef CLI_CONSUME_COMMANDS_H
#define CLI_CONSUME_COMMANDS_H

#include "cli/client/cli.h"

int consume_command(struct cli *cli);

#endif
