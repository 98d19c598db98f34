# millrace queue.
millrace_library(cli_queue
    SOURCES queue.c queue_batch.c queue_create.c queue_delete.c queue_describe.c redrive.c
    LINK cli_topic cli_group cli_client cli_text topic_config wire batch base)
