# The requests that append to partitions.
millrace_library(server_produce
    SOURCES conversion.c convert.c handover.c produce.c produce_relay.c write_txn_markers.c
    LINK server_shard replica peer partition_log rpc topic_config metadata wire batch env trace base)
