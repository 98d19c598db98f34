# What the active controller decides. Pure: an image and a request in, records and a response out.
millrace_library(controller_state
    SOURCES access/acl_table.c access/quota_table.c access/token_table.c access/user_table.c config_table.c
        dead_letter_config.c feature_table.c nodes/broker_table.c nodes/heartbeat_table.c nodes/node_settings.c
        nodes/registration.c partitions/election.c partitions/eligible_leaders.c partitions/log_ends.c
        partitions/partition_change.c partitions/partition_directories.c partitions/partition_elect.c
        partitions/partition_reassignment.c partitions/partition_table.c producer_ids.c repeats.c restore.c
        topics/assignment.c topics/internal_growth.c topics/placement.c topics/topic_create.c topics/topic_delete.c
        topics/topic_grow.c topics/topic_name.c nodes/directory_epochs.c partitions/partition_walk.c
        access/session_table.c mirror/mirror_grants.c nodes/disk_reports.c partitions/resignation.c
        mirror/mirror_links.c mirror/mirror_states.c mirror/mirror_table.c mirror/mirror_topics.c
        tier/backup_default.c tier/final_backup.c tier/removal_table.c tier/restore_space.c tier/tier_guards.c
        tier/tier_pointers.c tier/tier_requests.c tier/tier_tombstones.c nodes/shared_machines.c
        topics/replica_growth.c default_changes.c event_table.c migration.c partitions/replica_order.c
    LINK events resolved_letters mirror tier balance metadata sasl topic_config config wire base)
