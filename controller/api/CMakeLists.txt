# One file per request that controllers answer.
millrace_library(controller_api
    SOURCES allocate_producer_ids.c alter_configs.c alter_partition.c alter_partition_reassignments.c
        alter_user_scram_credentials.c api_versions.c assign_replicas_to_dirs.c broker_heartbeat.c
        broker_registration.c create_partitions.c create_topics.c delete_topics.c describe_cluster.c describe_configs.c
        describe_quorum.c describe_topic_partitions.c describe_user_scram_credentials.c elect_leaders.c fetch.c
        fetch_snapshot.c incremental_alter_configs.c list_config_resources.c list_partition_reassignments.c
        node_history.c node_session.c problems.c routes.c unregister_broker.c update_features.c write.c
    LINK controller_machine controller_state topic_config config rpc trace wire)
