# millrace mirror.
millrace_library(cli_mirror
    SOURCES accept.c check.c link_command.c mirror_run.c mirror_status.c promote.c way_back.c
    LINK cli_access cli_client cli_text kafka_client mirror wire json base)
