millrace_library(env
    SOURCES bulk_job.c disk.c disk_estimate.c disk_queue.c durable_write.c env.c reserve_files.c security.c store.c
        write_path.c
    LINK base)
target_sources(env PRIVATE agreed_time.c heap_file.c)
