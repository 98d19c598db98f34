# The controller's work with the object store: the marker, backups of the metadata, and finding what can be restored.
millrace_library(controller_store
    SOURCES backups.c keeper.c sources.c survey.c
        copy_lookup.c
    LINK controller_machine controller_state tier store metadata config trace env base)
