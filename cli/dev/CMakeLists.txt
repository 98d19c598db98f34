# millrace dev: local clusters.
millrace_library(cli_dev
    SOURCES dev_cluster.c dev_command.c dev_control.c dev_create.c dev_files.c dev_outlive.c dev_process.c dev_report.c
        dev_options.c dev_registry.c dev_restore.c dev_run.c dev_secure.c
    LINK cli_client cli_text metadata tls wire base)
