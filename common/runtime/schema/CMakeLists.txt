# The child process in which a server decodes and encodes records, and the client of a schema registry.
millrace_library(runtime_schema SOURCES child.c messages.c process.c registry.c
    LINK schema_registry schema_codec schema runtime wire)
