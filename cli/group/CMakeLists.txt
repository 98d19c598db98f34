# millrace group.
millrace_library(cli_group
    SOURCES delete_offsets.c group_command.c group_describe.c lag.c lag_details.c seek.c seek_effect.c seek_file.c
        seek_undo.c
    LINK cli_client cli_text wire base)
