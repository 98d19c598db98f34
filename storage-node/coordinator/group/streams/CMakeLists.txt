# Groups of the streams protocol (KIP-1071).
millrace_library(group_streams
    SOURCES endpoints.c streams_group.c streams_members.c streams_plan.c streams_reconcile.c streams_records.c
        streams_replay.c streams_topology.c task_assignor.c
    LINK group_base coordinator_runtime metadata wire base)
