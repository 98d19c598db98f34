# The controller's replicated state machine: committed image, decisions on their way, the metadata log as nodes read it.
millrace_library(controller_machine
    SOURCES elections.c event_watch.c forwarder.c machine.c maintenance.c metadata_log.c observers.c peer_login.c
        sessions.c cluster_clocks.c machine_names.c old_servers.c old_snapshots.c peer_reports.c snapshot_cache.c write.c
    LINK quorum controller_state metadata batch config rpc trace env base)
