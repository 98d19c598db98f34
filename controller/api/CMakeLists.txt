# The requests that controllers answer.
millrace_library(controller_api
    SOURCES api_versions.c broker_heartbeat.c broker_registration.c delegation_tokens.c describe_cluster.c
        describe_configs.c describe_quorum.c describe_topic_partitions.c describe_user_scram_credentials.c fetch.c
        fetch_snapshot.c list_config_resources.c list_partition_reassignments.c node_session.c problems.c routes.c
        write.c
        change_quorum.c quorum_problems.c voter_problems.c
    LINK controller_balancer controller_machine controller_state topic_config config rpc trace wire)
target_link_libraries(controller_api PUBLIC controller_store)
