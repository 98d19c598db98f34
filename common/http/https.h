/* What the HTTP listener needs of GnuTLS, on which libmicrohttpd does TLS. Private to common/http. */
#ifndef HTTP_HTTPS_H
#define HTTP_HTTPS_H

#include "common/http/http.h"

/* What a daemon borrows of the listener's keystore and truststore, as PEM texts. All zero: plain HTTP. */
struct https_keys {
    char *identity;
    char *authorities; /* that the listener names when it asks for a certificate; NULL: none */
};

/* The present keys. `identity` is NULL if OpenSSL has no memory left. */
struct https_keys https_keys_read(const struct http_options *options);
bool https_keys_equal(const struct https_keys *a, const struct https_keys *b);
/* Overwrites and frees the texts. */
void https_keys_deinit(struct https_keys *keys);

/* Appends the zero-terminated priority string for the options' versions and suites. GnuTLS selects key exchanges,
 * ciphers and MACs separately, so it also negotiates other combinations of the listed suites' parts. */
void https_write_priorities(const struct http_options *options, struct buffer *text);
/* Before the handshake of `session`, a gnutls_session_t. The client may decline, and nothing is verified. */
void https_request_certificate(void *session);
/* As http_request_certificates. */
size_t https_peer_certificates(void *session, struct bytes chain[HTTP_CERTIFICATES_MAX]);

#endif
