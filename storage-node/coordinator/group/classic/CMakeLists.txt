# Groups of the classic protocol, which rebalance by JoinGroup and SyncGroup.
millrace_library(group_classic
    SOURCES classic_group.c classic_members.c classic_rebalance.c consumer_protocol.c join.c responses.c subscription.c
    LINK group_base coordinator_runtime metadata wire base)
