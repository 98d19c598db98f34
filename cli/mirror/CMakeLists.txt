# millrace mirror.
millrace_library(cli_mirror
    SOURCES accept.c check.c grant.c link_command.c mirror_run.c mirror_status.c promote.c reversed_queues.c way_back.c
    LINK cli_access cli_cluster cli_group cli_client cli_text kafka_client mirror wire json base)
