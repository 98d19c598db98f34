/* The command of this folder, for the command table. */
#ifndef CLI_COPY_COMMANDS_H
#define CLI_COPY_COMMANDS_H

#include "cli/client/cli.h"

extern const struct option topic_copy_options[];
extern const struct example topic_copy_examples[];

int topic_copy_command(struct cli *cli);

#endif
