millrace_library(http
    SOURCES certificate_metrics.c http.c monitor.c process_metrics.c snapshot_handoff.c
    LINK security tls config json metrics env trace base ${MICROHTTPD_LINK_LIBRARIES} Threads::Threads)
