# How far groups are behind what they read: computed on a loop of its own, which serves nobody.
millrace_library(lag
    SOURCES lag_service.c lag_table.c queue_backlog.c shard_commits.c
    LINK kafka_client share_coordinator server_shard peer server cluster coordinator http rpc metadata trace wire env base)
