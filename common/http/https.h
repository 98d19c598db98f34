/* What the HTTP listener needs of GnuTLS, on which libmicrohttpd does TLS. Private to common/http. */
#ifndef HTTP_HTTPS_H
#define HTTP_HTTPS_H

#include "common/http/http.h"

/* Appends the zero-terminated priority string for the options' versions and suites. GnuTLS selects key exchanges,
 * ciphers and MACs separately, so it also negotiates other combinations of the listed suites' parts. */
void https_write_priorities(const struct http_options *options, struct buffer *text);
/* Before the handshake of `session`, a gnutls_session_t. The client may decline, and nothing is verified. */
void https_request_certificate(void *session);
/* As http_request_certificates. */
size_t https_peer_certificates(void *session, struct bytes chain[HTTP_CERTIFICATES_MAX]);

#endif
