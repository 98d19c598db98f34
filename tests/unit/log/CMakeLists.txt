millrace_library(log_world SOURCES wal_world.c workload.c world.c LINK test_disks partition_log cmocka)

millrace_test(test_storage_log
    SOURCES main.c test_append.c test_checkpoints.c test_compaction.c test_cut.c test_epochs.c test_exhaustion.c
        test_faults.c test_move.c test_journal.c test_producers.c test_read.c test_recovery.c test_recycle.c
        test_retention.c test_padding.c test_writer.c
    LINK log_world COST 100)
millrace_test(test_log_purge SOURCES test_purge.c LINK log_world)
millrace_test(test_log_damage SOURCES damage/test_damage.c damage/damage_world.c LINK log_world)
millrace_test(test_log_damaged_files SOURCES damage/test_files.c damage/damage_world.c LINK log_world)
millrace_test(test_log_earlier_producers SOURCES producers/test_earlier_producers.c LINK log_world)
millrace_test(test_log_due SOURCES test_due.c LINK log_world)
millrace_test(test_log_salvage SOURCES offline/test_salvage.c LINK log_world log_offline)
millrace_test(test_log_verified_reads SOURCES damage/test_reads.c damage/damage_world.c LINK log_world)
millrace_test(test_log_append_marks SOURCES directory/test_append_marks.c LINK partition_log)
millrace_test(test_log_backfill SOURCES test_backfill.c LINK partition_log)
foreach(test wal wal_sweeps)
    millrace_test(test_log_${test} SOURCES test_${test}.c LINK log_world)
endforeach()
millrace_test(test_log_wal_loops SOURCES wal/test_wal_loops.c LINK log_world)
millrace_test(test_log_wal_checkpoints SOURCES wal/test_wal_checkpoints.c LINK log_world)
millrace_test(test_log_disk_estimate SOURCES wal/test_disk_estimate.c LINK partition_log)
millrace_test(test_log_disk_queue SOURCES wal/test_disk_queue.c LINK env)
millrace_test(test_log_write_path SOURCES wal/test_write_path.c LINK partition_log)
millrace_test(test_log_rounds SOURCES wal/test_rounds.c LINK log_world)
set_tests_properties(test_log_wal_sweeps PROPERTIES COST 200)
millrace_searches(test_storage_log test_log_wal_sweeps)
