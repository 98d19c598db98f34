millrace_test(test_leader_feed
    SOURCES ${world} ../rpc/frames.c ../fixtures/images.c ../fixtures/replicas.c scripted_leader.c
        test_replica_fetcher.c
    LINK fetcher)
