# millrace server: a controller, a storage node or both, from one Kafka-style configuration.
millrace_library(cli_server
    SOURCES server_addresses.c server_check.c server_command.c server_jaas.c server_processes.c server_roles.c
        server_settings.c server_volume.c
    LINK cli_client cli_text config runtime sasl base)
