# Tiered storage on a shard: uploading, retention, and deleting in the store. A revision and a sweep need only a store.
millrace_library(node_tier_work SOURCES arrivals.c end_state.c repair.c revision.c sweep.c truncation.c
    LINK partition_log tier store env base)
millrace_library(node_tier
    SOURCES eraser.c leader.c leader_log.c leader_work.c manifests.c proposals.c report.c tier.c unreadable.c
        remote_producers.c
    LINK node_tier_work server_shard cluster replica partition_log tier store rpc config metadata wire trace env base)
