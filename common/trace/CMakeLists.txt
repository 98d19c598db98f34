millrace_library(trace SOURCES line.c stderr.c trace.c utc.c LINK base Threads::Threads)
