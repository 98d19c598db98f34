# The server side of SASL/OAUTHBEARER: the client's message, JSON Web Tokens, and the key sets that verify them.
millrace_library(oauth SOURCES bearer.c jose.c jwks.c jwt.c key_source.c
    LINK sasl json env trace base ${CRYPTO_LIBRARY})
