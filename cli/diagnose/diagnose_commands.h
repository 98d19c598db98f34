/* Entry points of the commands for trouble, for the command table. Each returns an exit code. */
#ifndef CLI_DIAGNOSE_COMMANDS_H
#define CLI_DIAGNOSE_COMMANDS_H

#include "cli/client/cli.h"

int top_command(struct cli *cli);
int doctor_command(struct cli *cli);
int bundle_command(struct cli *cli);
int log_level_command(struct cli *cli);
int log_scrub_command(struct cli *cli);

#endif
