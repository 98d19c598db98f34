millrace_test(test_shard_spread SOURCES test_shard_spread.c LINK server)
millrace_test(test_server_nearest SOURCES test_replica_selector.c LINK test_box)
millrace_test(test_server_round SOURCES test_broadcast.c LINK test_fixtures server)
millrace_test(test_transaction_gate SOURCES test_transaction_verifier.c LINK test_replicas server)
