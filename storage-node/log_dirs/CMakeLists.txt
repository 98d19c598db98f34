# A node's log directories: identity, locks, checkpoints, and which partitions lie in each.
millrace_library(log_dirs
    SOURCES directories.c directory_start.c future_logs.c identity_copy.c missing_logs.c partition_paths.c
    LINK partition_log env trace base)
