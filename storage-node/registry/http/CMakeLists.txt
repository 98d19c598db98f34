# The HTTP listener of the schema registry, and the child processes that parse its schemas.
millrace_library(registry_http SOURCES callers.c certificates.c listener.c parsers.c LINK node_registry http runtime_schema)
