/* The command table: one row for each command of `millrace`. */
#ifndef CLI_COMMANDS_H
#define CLI_COMMANDS_H

#include "cli/client/cli.h"

/* All commands, ended by a NULL name. */
extern const struct command command_table[];

#endif
