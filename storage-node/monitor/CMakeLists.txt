millrace_library(node_monitor
    SOURCES group_lines.c node_pages.c partition_pages.c shard_facts.c sums.c topic_lines.c
    LINK server_shard lag http server metrics metadata config env base)
