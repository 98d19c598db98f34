# millrace generate cluster.
millrace_library(cli_setup
    SOURCES certificates.c folder.c generate_cluster.c hosts.c scraping.c settings.c
    LINK cli_tools cli_client cli_text tls runtime base ${CRYPTO_LIBRARY})
