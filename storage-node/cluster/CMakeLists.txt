# A node and the controllers: registration, heartbeats, the metadata log, ISR changes.
millrace_library(cluster
    SOURCES alter_partition_sender.c controller_link.c directory_assignments.c incarnation.c log_end_reports.c
        metadata_fetcher.c reconcile.c
        controller_list.c event_reports.c known_history.c
        directory_health.c directory_watch.c stall_watch.c
    LINK replica log_dirs partition_log rpc config topic_config metadata wire batch env trace base
        mirror)
