# TLS by OpenSSL: keys and certificates from PEM, PKCS12 or JKS, and sessions on sockets.
# Nobody else knows its types.
millrace_library(tls
    SOURCES authority.c context.c identity.c jks.c pem.c pkcs12.c principal.c principal_rules.c session.c store.c
        system_trust.c tls.c
    LINK env pattern base ${SSL_LIBRARY} ${CRYPTO_LIBRARY} Threads::Threads)
