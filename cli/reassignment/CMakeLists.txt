# Partition reassignments: the input of plans, applying, progress.
millrace_library(cli_reassignment SOURCES apply.c log_dirs.c progress.c LINK cli_client balance wire base)
