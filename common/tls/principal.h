/* The name that a certificate gives its owner. Private to common/tls. */
#ifndef TLS_PRINCIPAL_H
#define TLS_PRINCIPAL_H

#include <openssl/x509.h>

/* The first of these that exists and has at most 1,024 bytes:
 *
 *     CN=node-1,O=Example             the subject, as RFC 2253 writes it
 *     SAN=DNS:node-1,IP:10.0.0.1      the alternative names (DNS, IP, URI, EMAIL), in the certificate's order
 *     fingerprint=9f86d081...         the SHA-256 of the certificate
 *
 * No attribute of a subject is called SAN or fingerprint, so the forms cannot be confused. The caller frees the result
 * with memory_free. NULL only if OpenSSL has no memory. */
char *tls_principal_of(const X509 *certificate);

#endif
