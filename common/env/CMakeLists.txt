millrace_library(env SOURCES disk.c env.c reserve_files.c security.c LINK base)
