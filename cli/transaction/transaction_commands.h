/* Entry points of `millrace txn`, for the command table. Each returns an exit code. */
#ifndef CLI_TRANSACTION_COMMANDS_H
#define CLI_TRANSACTION_COMMANDS_H

#include "cli/client/cli.h"

int txn_ls_command(struct cli *cli);
int txn_abort_command(struct cli *cli);

#endif
