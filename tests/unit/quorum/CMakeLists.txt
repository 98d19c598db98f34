millrace_library(quorum_world SOURCES bench.c world.c world_net.c LINK test_disks quorum)

millrace_test(test_quorum_edge SOURCES test_edge.c LINK quorum_world)
millrace_test(test_quorum_cluster SOURCES test_cluster.c LINK quorum_world COST 40)
millrace_test(test_quorum_wal SOURCES test_wal.c LINK quorum_world)
millrace_test(test_quorum_fuzz SOURCES test_fuzz.c LINK quorum_world)
millrace_test(test_quorum_young SOURCES test_young.c LINK quorum_world)
millrace_test(test_quorum_members SOURCES test_members.c LINK quorum_world COST 10)
millrace_searches(test_quorum_cluster test_quorum_members)
