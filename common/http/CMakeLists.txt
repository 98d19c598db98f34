millrace_library(http
    SOURCES certificate_facts.c handout.c http.c monitor.c process_facts.c
    LINK security tls config metrics env trace base ${MICROHTTPD_LINK_LIBRARIES} Threads::Threads)
