# The commands that administer a cluster: status, nodes, configs, reassignments, users, upgrades.
millrace_library(cli_cluster
    SOURCES cluster_command.c config_command.c leader_command.c move_command.c node_command.c status_command.c
        balance_command.c client_command.c restart_check.c upgrade_command.c user_command.c
        backup_command.c quorum_command.c config_preview.c store_command.c disk_topics.c quorum_restart_check.c
        upgrade_changes.c backup_summary.c events_command.c
    LINK change_preview cli_access cli_reassignment cli_client cli_text rpc runtime metadata wire json sasl base)
