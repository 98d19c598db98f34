# The requests that append to partitions.
millrace_library(server_produce
    SOURCES batch_order.c conversion.c convert.c handover.c produce.c produce_errors.c produce_relay.c
        refused_batches.c write_txn_markers.c
    LINK server_shard replica peer partition_log rpc topic_config metadata wire batch env trace base)
target_link_libraries(server_produce PUBLIC node_schemas)
