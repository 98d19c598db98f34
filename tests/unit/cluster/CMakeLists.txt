millrace_test(test_reconcile SOURCES ../fixtures/images.c ../../support/memory_disk.c test_reconcile.c LINK cluster)
millrace_test(test_isr_reports
    SOURCES ${world} ../rpc/frames.c ../fixtures/peer.c test_alter_partition_sender.c
    LINK cluster)
millrace_test(test_directory_assignments
    SOURCES ${world} ../rpc/frames.c ../fixtures/peer.c test_directory_assignments.c
    LINK cluster)
