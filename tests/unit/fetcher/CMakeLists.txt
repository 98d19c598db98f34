millrace_test(test_leader_feed SOURCES scripted_leader.c test_replica_fetcher.c LINK test_replicas fetcher)
