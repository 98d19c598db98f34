# Tiered storage in the metadata: pointers, tombstones and their rules. Pure.
millrace_library(tier
    SOURCES copies.c earlier_copies.c newest.c removals.c status.c stored.c tier.c
    LINK store metadata json wire trace base)
