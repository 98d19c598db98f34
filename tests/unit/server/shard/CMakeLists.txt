millrace_test(test_shard_spread SOURCES test_shard_spread.c LINK server)
millrace_test(test_server_nearest SOURCES ${box} test_replica_selector.c LINK server)
millrace_test(test_server_round SOURCES ${world} test_broadcast.c LINK server)
millrace_test(test_transaction_gate
    SOURCES ${world} ../../rpc/frames.c ../../fixtures/images.c ../../fixtures/peer.c ../../fixtures/replicas.c
        test_transaction_verifier.c
    LINK server)
