millrace_program(millrace-node SOURCES main.c LINK crash node registry_http runtime_store runtime)
