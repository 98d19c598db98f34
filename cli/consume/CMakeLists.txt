# millrace consume.
millrace_library(cli_consume
    SOURCES consume_command.c consume_group.c consume_queue.c fetcher.c start_offsets.c
        consume_options.c field_table.c last_records.c record_view.c
    LINK cli_spool cli_client cli_text runtime wire base)
target_link_libraries(cli_consume PUBLIC cli_schemas)
