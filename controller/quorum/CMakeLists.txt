# The metadata quorum. Nothing outside this folder knows the Raft library (docs: DESIGN D6).
millrace_library(quorum
    SOURCES changes.c core.c core_fresh.c core_members.c core_update.c damage.c disk_reserve.c edge.c edge_frame.c
        heap.c history.c history_guard.c inbound.c link.c log.c members.c peers.c quorum.c quorum_check.c rebuild.c
        snapshot.c wal.c wal_checkpoint.c wal_load.c wal_record.c
    LINK rpc env trace wire base ${RAFT_LIBRARY})
