millrace_library(node
    SOURCES node.c node_care.c node_metadata.c node_monitor.c node_problems.c node_readiness.c node_replicas.c
        node_strays.c node_sync_check.c
    LINK server_admin server_fetch server_produce server_shard transaction_coordinator fetcher log_dirs rpc security
        node_monitor server cluster config trace env base)
millrace_program(millrace-node SOURCES main.c LINK node runtime)
