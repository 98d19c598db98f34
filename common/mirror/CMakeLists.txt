# Links and mirror topics: their metadata, patterns and status. Pure.
millrace_library(mirror
    SOURCES mirror.c status.c stored.c
        cutover.c differences.c remarks.c
    LINK metadata wire json base)
