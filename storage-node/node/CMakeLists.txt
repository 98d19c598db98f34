# Builds, starts and stops a storage node; main.c and the simulator both use it.
millrace_library(node
    SOURCES checkpoints.c components.c load_reports.c metadata_publisher.c missed_restore.c node.c node_monitor.c
        problem_checks.c readiness.c replica_requests.c stray_partitions.c sync_check.c sync_method.c
        directory_failure.c impaired_directories.c limits.c liveness.c address_delay.c forecast_sample.c
    LINK node_monitor lag server server_admin server_fetch server_produce server_shard transaction_coordinator cluster
        fetcher log_dirs partition_log http rpc security config topic_config metadata env sasl trace base
        mirror_agent mirror_copy scrub)
target_link_libraries(node PUBLIC node_tier)
target_link_libraries(node PUBLIC tier_cache)
target_link_libraries(node PUBLIC backup)
