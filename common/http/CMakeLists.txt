millrace_library(http
    SOURCES basic_auth.c certificate_metrics.c http.c monitor.c process_metrics.c slots.c snapshot_handoff.c workers.c
        bearer_logins.c disk_metrics.c https.c plain_probes.c stall_metrics.c
    LINK audit security tls topic_config config metadata sasl json metrics env trace base ${MICROHTTPD_LIBRARY}
        ${GNUTLS_LIBRARY} oauth Threads::Threads)
