# The requests that describe or administer the cluster.
millrace_library(server_admin
    SOURCES alter_replica_log_dirs.c certificate_reload.c delete_records.c
        describe_cluster.c describe_configs.c describe_log_dirs.c describe_topic_partitions.c
        features.c forward.c forward_error.c hot_partitions.c incremental_alter_configs.c log_start_sender.c metadata.c
        describe_tiering.c topic_listing.c waiting_leaders.c
        shard_problems.c client_problems.c
    LINK security
        backup mirror_copy
        scrub node_tier store tier server_shard cluster replica log_dirs rpc config topic_config metadata wire env base)
target_link_libraries(server_admin PUBLIC node_registry server_transaction)
