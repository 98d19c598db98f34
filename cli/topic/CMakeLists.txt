# millrace topic.
millrace_library(cli_topic
    SOURCES grow.c topic_command.c topic_describe.c topic_health.c topic_usage.c trim.c
        backup_download.c copy_time.c deleted_topics.c restore.c
    LINK tier change_preview cli_client cli_text wire base)
