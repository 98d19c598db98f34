# Copying records from a source cluster into the mirror partitions that a shard leads. The rules are pure.
millrace_library(mirror_copy_rules SOURCES copy_rules.c LINK mirror batch wire base)
millrace_library(mirror_copy
    SOURCES copier.c copy_changes.c copy_partition.c source_fetcher.c source_lookups.c
    LINK mirror_copy_rules mirror_source node_tier kafka_client server_shard replica peer rpc config trace env base)
