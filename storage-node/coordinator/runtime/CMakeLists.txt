# Runs a coordinator's state machine on a partition of an internal topic.
millrace_library(coordinator_runtime
    SOURCES coordinator.c coordinator_confirm.c coordinator_load.c names.c owned_string.c
    LINK replica wire batch env pattern trace base)
