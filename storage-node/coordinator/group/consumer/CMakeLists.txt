# Groups of the consumer protocol (KIP-848).
millrace_library(group_consumer
    SOURCES consumer_classic.c consumer_group.c consumer_members.c consumer_reconcile.c consumer_records.c
        consumer_replay.c target_assignment.c
    LINK group_classic group_assignor group_base coordinator_runtime metadata wire batch base)
