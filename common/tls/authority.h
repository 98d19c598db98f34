/* A small authority of one's own: keys and certificates as PEM, for clusters on one machine and for tests. Keys are of
 * the curve P-256: a signature costs a thirtieth of RSA's. */
#ifndef TLS_AUTHORITY_H
#define TLS_AUTHORITY_H

#include "common/base/attributes.h"
#include "common/base/buffer.h"

#include <stdint.h>

/* The contents of a certificate to be issued. */
struct certificate_request {
    const char *name;             /* its subject's CN */
    const char *const *hosts;     /* names and addresses that it is for, NULL at the end; NULL: none, as for a client */
    int64_t from_s;               /* since 1970 */
    int64_t until_s;
};

/* One's key and certificate, PEM. */
struct authority_pair {
    struct buffer key;
    struct buffer certificate;
};

void authority_pair_init(struct authority_pair *pair);
void authority_pair_deinit(struct authority_pair *pair);

/* A new key, and a certificate for it by `authority`; NULL: it is an authority itself. `pair` is initialised and empty.
 * False: OpenSSL refuses, for want of memory or because `authority` is damaged. */
MUST_USE bool authority_issue(const struct authority_pair *authority, const struct certificate_request *request,
                              struct authority_pair *pair);

#endif
