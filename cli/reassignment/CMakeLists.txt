# Partition reassignments: planning, applying, progress.
millrace_library(cli_reassignment SOURCES apply.c log_dirs.c plan.c progress.c LINK cli_client wire base)
