# The millrace command. Everything but main.c is the library `cli`, so that its parts can be tested. Its rooms use each
# other downwards only: text < client < dev, move < the commands.
millrace_library(cli
    SOURCES about_command.c cluster_command.c commands.c config_command.c confirm.c consume_command.c consume_fetch.c
        consume_group.c consume_place.c dev_command.c dev_make.c dev_report.c dev_run.c generate_files.c
        generate_prometheus.c group_command.c group_describe.c group_lag.c group_seek.c leader_command.c log_command.c
        move_command.c node_command.c password.c produce_age.c produce_command.c produce_send.c produce_source.c
        segment_file.c status_command.c status_problems.c topic_command.c topic_health.c topic_trim.c topic_view.c
        txn_command.c txn_hanging.c upgrade_command.c user_command.c client/address.c client/assignor.c client/cli.c
        client/cluster.c client/consumer.c client/credentials.c client/drained.c client/given.c client/group_measure.c
        client/groups.c client/identity.c client/messages.c client/offsets.c client/producer.c client/properties.c
        client/routes.c client/servers.c client/session.c dev/dev_cluster.c dev/dev_control.c dev/dev_files.c
        dev/dev_outlive.c dev/dev_process.c dev/dev_secure.c move/move_apply.c move/move_log_dirs.c move/move_plan.c
        move/move_progress.c text/advice.c text/command.c text/format.c text/help.c text/position.c
        text/produce_input.c text/produce_json.c text/table.c text/text.c text/times.c
    LINK json base sasl wire batch env runtime rpc config)
millrace_program(millrace SOURCES main.c LINK cli)
