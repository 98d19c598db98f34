# The requests of idempotent and transactional producers.
millrace_library(server_transaction
    SOURCES add_offsets_to_txn.c add_partitions_to_txn.c describe_producers.c describe_transactions.c end_txn.c
        init_producer_id.c list_transactions.c overdue_transactions.c
    LINK server_shard coordinator_runtime rpc wire base)
