# The background scrub, and what a node reports about damage and repairs.
millrace_library(scrub
    SOURCES damage_report.c scrub.c scrub_file.c
    LINK server_shard replica log_dirs partition_log rpc topic_config metadata wire trace env base)
