# The replica fetcher: the follower's side of replication.
millrace_library(fetcher
    SOURCES fetch_state.c replica_fetcher.c takeover.c
    LINK replica peer rpc metadata wire batch env trace base)
