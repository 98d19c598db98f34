# The schema registry on a node: reads _schemas to its end, decides, and appends on the condition that it is unchanged.
millrace_library(node_registry
    SOURCES append.c audit.c call.c kafka_route.c service.c
    LINK node_schemas schema_registry server_shard kafka_client audit metrics mirror tier)
