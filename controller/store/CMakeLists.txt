# The controller's work with the object store: the marker, backups of the metadata, and finding what can be restored.
millrace_library(controller_store
    SOURCES backups.c copy_lookup.c former_watch.c keeper.c owner.c owner_check.c sources.c survey.c
    LINK controller_machine controller_state tier store metadata topic_config config trace env base)
