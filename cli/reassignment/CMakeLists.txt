# Partition reassignments: the input of plans, free space, applying, progress.
millrace_library(cli_reassignment SOURCES apply.c log_dirs.c progress.c space.c LINK cli_client balance wire base)
