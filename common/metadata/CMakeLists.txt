# The metadata image: records, replay, snapshots, differences.
millrace_library(metadata
    SOURCES apply.c broker_partitions.c brokers.c compare.c configs.c hash.c image.c ordered.c partitions.c records.c
        removals.c replay.c snapshot.c topic_name.c topics.c users.c
    LINK wire batch base)
