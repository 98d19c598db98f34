# The requests of groups and their committed offsets.
millrace_library(server_group
    SOURCES change_share_group_offsets.c consumer_group_describe.c consumer_group_heartbeat.c delete_groups.c
        describe_groups.c describe_share_group_offsets.c find_coordinator.c heartbeat.c join_group.c leave_group.c
        list_groups.c offset_commit.c offset_delete.c offset_fetch.c share_group_describe.c share_group_heartbeat.c
        share_group_state.c streams_group_describe.c streams_group_heartbeat.c sync_group.c txn_offset_commit.c
        log_start_lookup.c
    LINK server_shard rpc metadata wire base)
