# One partition's log on disk. Its rooms use each other downwards only: segment < due, producers, wal
# < directory < the log itself < compaction, recovery.
millrace_library(partition_log
    SOURCES log_append.c log_copy.c log_make.c log_purge.c log_read.c log_shutdown.c log_snapshot.c
        log_sync.c log_truncate.c log_wal.c log_writer.c partition_log.c recycle.c retention.c transactions.c
        compaction/compact_batch.c compaction/compaction.c compaction/compaction_work.c compaction/key_map.c
        compaction/transaction_outcomes.c directory/checkpoint.c directory/compaction_file.c directory/epoch_cache.c
        directory/join_file.c directory/log_directory.c directory/log_journal.c directory/offset_list.c
        directory/partition_directory.c directory/partition_metadata.c producers/producer_snapshot.c
        producers/producer_state.c recovery/recovery.c recovery/recovery_identity.c recovery/recovery_join.c
        recovery/recovery_kept.c recovery/wal_replay.c segment/backfill.c segment/batch_cursor.c segment/cold_read.c
        segment/file_cache.c segment/index_file.c segment/offset_index.c segment/segment.c segment/segment_name.c
        segment/time_index.c segment/txn_index.c wal/shared_wal.c wal/wal_format.c wal/wal_pins.c
        wal/wal_checkpointer.c wal/wal_file.c wal/wal_witness.c wal/wal_writer.c wal/disk_load.c
        directory/space_reserve.c directory/partition_files.c
        directory/tail_directory.c
        log_damage.c log_read_check.c log_start_mark.c recovery/recovery_damage.c segment/device_reader.c
        lost_records.c recovery/recovery_copies.c
        log_lost_markers.c segment/segment_damage.c segment/segment_sizes.c segment/segment_verify.c
        aging/log_append_times.c directory/append_marks.c log_lost_files.c segment/first_mark.c
        earlier_producers.c log_due.c due/due_census.c due/due_run.c due/due_scan.c
        log_round.c segment/round_work.c slice_verify.c segment/verified_bytes.c
    LINK metadata env batch base)
# What `millrace log` does to a partition directory without a node.
millrace_library(log_offline SOURCES offline/log_inspection.c offline/log_salvage.c LINK partition_log env batch base)
