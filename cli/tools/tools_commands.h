/* Entry points of `millrace log`, `generate`, `explain` and `version`, for the command table. Each returns an exit
 * code. */
#ifndef CLI_TOOLS_COMMANDS_H
#define CLI_TOOLS_COMMANDS_H

#include "cli/client/cli.h"

int log_dump_command(struct cli *cli);
int log_export_command(struct cli *cli);
int log_verify_command(struct cli *cli);
int log_salvage_command(struct cli *cli);
int explain_command(struct cli *cli);
int generate_prometheus_command(struct cli *cli);
int generate_grafana_command(struct cli *cli);
int generate_aliases_command(struct cli *cli);
int generate_alerts_command(struct cli *cli);
int version_command(struct cli *cli);

#endif
