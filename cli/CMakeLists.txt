# The millrace command: its command table, above one folder for each family of commands.
millrace_library(cli
    SOURCES commands.c
    LINK cli_access cli_cluster cli_consume cli_dev cli_group cli_produce cli_tools cli_topic cli_transaction
        cli_copy cli_mirror cli_registry
        cli_bench cli_diagnose cli_queue cli_server cli_setup cli_client)
millrace_program(millrace SOURCES main.c LINK cli)
