# millrace generate cluster.
millrace_library(cli_setup
    SOURCES certificates.c clients.c folder.c generate_cluster.c hosts.c next_steps.c scraping.c server_lists.c
        settings.c undo.c
    LINK cli_tools cli_client cli_text tls runtime base ${CRYPTO_LIBRARY})
