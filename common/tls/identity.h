/* A listener's key, certificates, cipher suites and trust, for a library that does its own TLS. */
#ifndef TLS_IDENTITY_H
#define TLS_IDENTITY_H

#include "common/tls/tls.h"

/* The current private key, unencrypted, and the certificate chain as one zero-terminated PEM text, whatever the format
 * of the keystore. `tls` must accept connections. On any thread. NULL: OpenSSL has no memory left. */
char *tls_identity_pem(struct tls *tls);
/* The certificates of the CAs that the listener names to its clients, likewise. It is empty if the listener trusts the
 * system's CAs. */
char *tls_authorities_pem(struct tls *tls);
/* Overwrites and frees such a text. NULL is allowed. */
void tls_identity_free(char *pem);

/* Whether the listener would negotiate the cipher suite with this IANA number. On any thread. */
bool tls_allows_suite(struct tls *tls, uint16_t number);
/* Verifies a client's certificates (DER, its own first) as the listener's handshake does, which must ask for them. The
 * caller's handshake must have proved that the client has the key. Returns the subject as in principal.h, to be freed
 * with memory_free, or NULL with a static text in `*why`. On any thread. */
char *tls_verify_client(struct tls *tls, const struct bytes *chain, size_t count, const char **why);

#endif
