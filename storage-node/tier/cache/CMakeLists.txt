# Reads from the object store, through a cache of downloaded chunks.
millrace_library(tier_cache
    SOURCES chunk.c downloads.c holders.c remote_read.c
    LINK node_tier store server_shard replica partition_log config batch trace env base)
