millrace_library(node_monitor
    SOURCES group_metrics.c node_pages.c partition_pages.c shard_metrics.c share_metrics.c sums.c topic_metrics.c
        damage_metrics.c mirror_metrics.c queue_metrics.c tier_metrics.c
    LINK server_shard lag kafka_client http server metrics metadata config env base
        mirror_agent mirror_copy mirror backup scrub node_tier tier_cache tier)
