# millrace log, generate, explain and version.
millrace_library(cli_tools
    SOURCES about_command.c generate_alerts.c generate_files.c generate_prometheus.c log_command.c
            log_export.c log_options.c problem_alerts.c salvage_command.c segment_file.c
    LINK cli_client cli_text config log_offline runtime wire batch base)
