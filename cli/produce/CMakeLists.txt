# millrace produce.
millrace_library(cli_produce
    SOURCES batch_widening.c produce_command.c produce_source.c sender.c
        held_records.c key_placement.c produce_options.c record_encoder.c record_fields.c topic_checks.c
    LINK cli_spool cli_client cli_text runtime wire base)
target_link_libraries(cli_produce PUBLIC cli_schemas)
