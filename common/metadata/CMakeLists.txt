# The metadata image: records, replay, snapshots, differences.
millrace_library(metadata
    SOURCES acl/acl_view.c acl/acls.c apply.c broker_partitions.c brokers.c compare.c configs.c image.c move_marks.c
        ordered.c partitions.c quotas.c records.c removals.c replay.c snapshot.c tokens.c topic_name.c topics.c users.c
        log_starts.c restore.c
        dead_letter_owner.c directory_states.c
        restored_partitions.c topic_pins.c quota_input.c
    LINK acl wire batch base)
