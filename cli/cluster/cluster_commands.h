/* Entry points of the commands that administer a cluster, for the command table. Each returns an exit code. */
#ifndef CLI_CLUSTER_COMMANDS_H
#define CLI_CLUSTER_COMMANDS_H

#include "cli/client/cli.h"

int topic_set_command(struct cli *cli);
int config_get_command(struct cli *cli);
int config_set_command(struct cli *cli);
int config_unset_command(struct cli *cli);
int status_command(struct cli *cli);
int quorum_command(struct cli *cli);
int quorum_add_command(struct cli *cli);
int quorum_remove_command(struct cli *cli);
int quorum_unregister_command(struct cli *cli);
int quorum_transfer_command(struct cli *cli);
int quorum_backup_command(struct cli *cli);
int quorum_restart_check_command(struct cli *cli);
int node_ls_command(struct cli *cli);
int node_drain_command(struct cli *cli);
int node_undrain_command(struct cli *cli);
int node_remove_command(struct cli *cli);
int node_restart_check_command(struct cli *cli);
int leader_elect_command(struct cli *cli);
int leader_prefer_command(struct cli *cli);
int move_plan_command(struct cli *cli);
int move_apply_command(struct cli *cli);
int move_status_command(struct cli *cli);
int move_cancel_command(struct cli *cli);
int store_claim_command(struct cli *cli);
int store_backup_command(struct cli *cli);
int store_repair_command(struct cli *cli);
int upgrade_command(struct cli *cli);
int disk_command(struct cli *cli);
int events_command(struct cli *cli);
int user_create_command(struct cli *cli);
int user_ls_command(struct cli *cli);
int user_delete_command(struct cli *cli);
int client_ls_command(struct cli *cli);
int api_command(struct cli *cli);

#endif
