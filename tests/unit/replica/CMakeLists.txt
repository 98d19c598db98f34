millrace_test(test_followers SOURCES test_followers.c LINK replica)
millrace_test(test_replica_set SOURCES ${world} ../fixtures/replicas.c test_replica_set.c LINK replica)
millrace_test(test_replica_gap SOURCES ${world} ../fixtures/replicas.c test_replica_gap.c LINK replica)
millrace_test(test_replica_join SOURCES ${world} ../fixtures/replicas.c test_replica_join.c LINK replica)
millrace_test(test_replica_compaction SOURCES ${world} ../fixtures/replicas.c test_replica_compaction.c LINK replica)
millrace_test(test_replica_move SOURCES ${world} ../fixtures/replicas.c test_replica_move.c LINK replica)
millrace_test(test_replica_many SOURCES ${world} ../fixtures/replicas.c test_replica_many.c LINK replica)
millrace_test(test_replica_end
    SOURCES ${world} ../../support/fault_disk.c ../fixtures/replicas.c test_replica_end.c
    LINK replica)
