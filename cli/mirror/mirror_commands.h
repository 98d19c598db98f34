/* Entry points of `millrace mirror`, for the command table. Each returns an exit code. */
#ifndef CLI_MIRROR_COMMANDS_H
#define CLI_MIRROR_COMMANDS_H

#include "cli/client/cli.h"

int mirror_grant_command(struct cli *cli);
int mirror_check_command(struct cli *cli);
int mirror_add_command(struct cli *cli);
int mirror_set_command(struct cli *cli);
int mirror_rm_command(struct cli *cli);
int mirror_ls_command(struct cli *cli);
int mirror_status_command(struct cli *cli);
int mirror_accept_command(struct cli *cli);
int mirror_pause_command(struct cli *cli);
int mirror_resume_command(struct cli *cli);
int mirror_promote_command(struct cli *cli);
int mirror_failover_command(struct cli *cli);
int mirror_reverse_command(struct cli *cli);
int mirror_offsets_command(struct cli *cli);

#endif
