# One partition's replication, and above it in set/ a shard's scheduling of its partitions.
millrace_library(replica
    SOURCES followers.c partition.c partition_commit.c partition_handover.c partition_read.c partition_wait.c
        partition_start.c partition_tail.c refused_writes.c replica_purge.c throttle.c topic_log.c
        set/replica_care.c set/replica_compaction.c set/replica_directories.c set/replica_journal.c
        set/replica_last_record.c set/replica_move.c set/replica_open.c set/replica_reserve.c set/replica_set.c
        set/replica_shutdown.c set/replica_topics.c set/replica_unopened.c set/replica_wal.c set/replica_walk.c
        set/replica_repair.c set/replica_writes.c set/replica_power_loss.c set/replica_stalls.c
        remote_log.c shared_loss.c disk_forecast.c set/replica_growth.c
        discard_rules.c set/replica_discard.c
    LINK partition_log topic_config trace env base
        tier store metadata
        peer)
