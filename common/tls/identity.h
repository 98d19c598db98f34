/* A listener's key and certificates for a library that does its own TLS. */
#ifndef TLS_IDENTITY_H
#define TLS_IDENTITY_H

#include "common/tls/tls.h"

/* The current private key, unencrypted, and the certificate chain as one zero-terminated PEM text, whatever the format
 * of the keystore. `tls` must accept connections. On any thread. NULL: OpenSSL has no memory left. */
char *tls_identity_pem(struct tls *tls);
/* Overwrites and frees such a text. NULL is allowed. */
void tls_identity_free(char *pem);

#endif
