# JSON, read and written.
millrace_library(json SOURCES json_reader.c json_writer.c LINK base)
