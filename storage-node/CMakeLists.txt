millrace_program(millrace-node SOURCES close_files.c main.c LINK crash node registry_http runtime_store runtime)
