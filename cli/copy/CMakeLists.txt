# millrace topic copy.
millrace_library(cli_copy
    SOURCES copy_command.c copy_options.c copy_placement.c copy_resume.c copy_run.c copy_schemas.c copy_source.c
        copy_state.c copy_target.c known_records.c time_merge.c
    LINK cli_consume cli_produce cli_registry cli_client cli_text)
