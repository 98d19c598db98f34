# The progress line of long work.
millrace_library(cli_progress SOURCES progress_line.c progress_text.c LINK cli_text base)
