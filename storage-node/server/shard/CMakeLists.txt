# One event loop of a node, how requests reach other loops, and what several API families use.
millrace_library(server_shard
    SOURCES auto_topic_creation.c broadcast.c call.c coordinator_route.c describe.c group_request.c leader_hint.c
        producer_ids.c replica_selector.c scatter.c shard.c share_connection.c traffic.c transaction_request.c
        transaction_verifier.c deleted_topics.c
    LINK group_coordinator transaction_coordinator cluster replica peer partition_log rpc config metadata wire env
        hot_keys trace base
        mirror)
