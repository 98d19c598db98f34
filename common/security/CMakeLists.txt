# The keys, certificates and SASL credentials of a running server, and the reasons for its ACL decisions.
millrace_library(security SOURCES acl_verdict.c credentials.c keystore.c token_user.c
    LINK acl config metadata tls oauth env sasl trace base)
