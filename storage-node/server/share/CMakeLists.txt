# Share-partitions and share sessions, and the requests that acquire and acknowledge records.
millrace_library(server_share
    SOURCES busy_notice.c dead_letters.c handout.c letter_memory.c read_ahead.c seek_preview.c session_limit.c
        share_partition.c share_read.c share_request.c share_response.c share_service.c share_session.c share_backlog.c
        unfinished_jobs.c
    LINK share_window share_coordinator server_fetch server_shard peer replica partition_log rpc config metadata wire
        batch trace env base)
