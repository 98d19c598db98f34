/* Entry points of `millrace produce`, for the command table. Each returns an exit code. */
#ifndef CLI_PRODUCE_COMMANDS_H
#define CLI_PRODUCE_COMMANDS_H

#include "cli/client/cli.h"

extern const struct option produce_options[];
extern const struct example produce_examples[];

int produce_command(struct cli *cli);

#endif
