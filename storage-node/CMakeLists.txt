millrace_program(millrace-node SOURCES main.c LINK node registry_http runtime_store runtime)
