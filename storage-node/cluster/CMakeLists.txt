millrace_library(cluster
    SOURCES controller_link.c directories.c errands.c follow.c incarnation.c isr_reports.c leader_feed.c lost_nodes.c
        marker_sender.c metadata_feed.c missing_logs.c peer_endpoint.c place_paths.c place_reports.c reconcile.c
        told_ends.c unfinished_moves.c
    LINK security partition_log replica topic_config config rpc metadata batch trace wire env base)
