millrace_library(replica
    SOURCES followers.c partition.c partition_commit.c partition_handover.c refused_writes.c replica_care.c
        replica_compaction.c replica_directories.c replica_journal.c replica_move.c replica_purge.c replica_set.c
        replica_syncs.c replica_wal.c replica_walk.c replica_writes.c throttle.c topic_log.c
        replica_last_record.c replica_reserve.c replica_topics.c replica_unopened.c
    LINK partition_log topic_config trace env base)
