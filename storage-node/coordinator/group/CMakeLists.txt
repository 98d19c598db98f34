# The group coordinator: groups of all kinds and their offsets, on __consumer_offsets.
millrace_library(group_coordinator
    SOURCES consumer_describe.c consumer_heartbeat.c deletion.c group_coordinator.c group_describe.c group_offsets.c
        group_records.c group_settings.c group_table.c group_write.c offset_commits.c offset_scan.c pending_offsets.c
        protocol_migration.c regex_subscriptions.c share_requests.c share_state_job.c streams_describe.c
        streams_heartbeat.c
        baseline_writes.c baselines.c copied_offsets.c
        offset_resets.c undeleted_offsets.c
    LINK mirror group_share group_streams group_consumer group_classic group_base share_coordinator coordinator_runtime
        topic_config metadata wire batch env trace base)
target_link_libraries(group_coordinator PUBLIC tier)
