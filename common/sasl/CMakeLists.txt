# Who somebody is, by password: the rules of PLAIN and SCRAM, both sides of them, and JAAS texts. Pure.
millrace_library(sasl
    SOURCES client.c jaas.c jaas_file.c jaas_tokens.c mechanism.c membership.c scram.c scram_pair.c server.c
    LINK base ${CRYPTO_LIBRARY})
