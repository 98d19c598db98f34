# The transaction coordinator, on __transaction_state, and the sender of its markers.
millrace_library(transaction_coordinator
    SOURCES marker_sender.c transaction_coordinator.c transaction_describe.c transaction_expiry.c transaction_rules.c
        transaction_table.c
    LINK coordinator_runtime replica peer config metadata wire batch env trace base)
