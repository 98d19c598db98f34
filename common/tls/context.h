/* What sessions are made from: immutable once it is built. Private to common/tls. */
#ifndef TLS_CONTEXT_H
#define TLS_CONTEXT_H

#include "common/tls/tls.h"

#include <openssl/ssl.h>

/* The contents of the files and texts that settings name: PEM, PKCS12 or JKS. Null where they name none. */
struct tls_material {
    struct space certificates;
    struct space key;
    struct space authorities;
};

/* For both directions; a certificate is shown in each. */
struct tls_contexts {
    SSL_CTX *accepting; /* NULL: settings->accepts is false */
    SSL_CTX *calling;
    int64_t expires_ms;
    char *subject;     /* the principal of our certificate, owned; NULL: there is none */
    bool servers_only; /* our certificate is not valid for client authentication */
};

MUST_USE enum status tls_contexts_build(const struct tls_settings *settings, const struct tls_material *material,
                                        struct tls_contexts *contexts, char problem[TLS_PROBLEM_MAX]);
void tls_contexts_free(struct tls_contexts *contexts);

/* tls.c: whether the other side's certificate may be for another host than the one that was meant. */
bool tls_allows_any_host(const struct tls *tls);
/* A session with the credentials of now; on any thread. NULL: OpenSSL has no memory left. */
SSL *tls_new_session(struct tls *tls, bool accepting);

#endif
