# Records that a command keeps until it has read them all.
millrace_library(cli_spool SOURCES spool.c LINK cli_client base)
