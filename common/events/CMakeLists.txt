# The cluster's history of changes: its events, their wording, and their place in the metadata. Pure.
millrace_library(events SOURCES change_events.c change_wording.c event.c event_log.c state_events.c
    LINK metadata wire json base)
