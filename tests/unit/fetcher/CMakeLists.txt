millrace_test(test_leader_feed SOURCES scripted_leader.c test_replica_fetcher.c LINK test_replicas fetcher)
millrace_test(test_idle_fetcher SOURCES scripted_leader.c test_idle_fetcher.c LINK test_replicas fetcher)
target_link_options(test_idle_fetcher PRIVATE LINKER:--wrap=rpc_client_session_left_ns)
millrace_test(test_mirror_follower SOURCES scripted_leader.c test_mirror_follower.c LINK test_replicas fetcher)
