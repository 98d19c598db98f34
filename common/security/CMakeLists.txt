# The keys, certificates and SASL credentials of a running server.
millrace_library(security SOURCES credentials.c keystore.c LINK config tls oauth env sasl trace base)
