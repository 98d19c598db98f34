# Schema validation: the node's knowledge of the registered schema ids, and the check of a produced record.
millrace_library(node_schemas
    SOURCES schema_check.c schema_index.c schema_reader.c schema_view.c
    LINK server_shard cluster kafka_client schema rpc topic_config metadata wire batch env trace base)
