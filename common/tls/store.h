/* Java's key and trust stores, PKCS12 and JKS, converted to PEM. Private to common/tls. */
#ifndef TLS_STORE_H
#define TLS_STORE_H

#include "common/base/attributes.h"
#include "common/base/bytes.h"

#include <openssl/bio.h>
#include <openssl/x509.h>

enum store_result {
    STORE_OK,
    STORE_DAMAGED,
    STORE_UNSUPPORTED,        /* JCEKS, or a cipher that this OpenSSL lacks */
    STORE_NEEDS_PASSWORD,     /* what is wanted is encrypted, and no password is given */
    STORE_WRONG_PASSWORD,     /* the integrity check fails: a wrong password, or a modified file */
    STORE_WRONG_KEY_PASSWORD, /* no given password decrypts a private key */
    STORE_NO_KEY,             /* no private key with a certificate */
    STORE_NO_CERTIFICATE,
};

struct store_request {
    bool identity;            /* the first private key that decrypts, with its chain; else the trusted certificates */
    const char *password;     /* of the store, UTF-8; NULL: its integrity is not checked, as in Java */
    const char *key_password; /* tried before `password`; may be NULL */
};

/* Whether `data` starts as a store does. PEM never does. */
bool store_is_recognized(struct bytes data);
/* Appends to `pem` the unencrypted key and its chain, or the trusted certificates. As in Java these are the store's
 * certificate entries and the first certificate of each key entry. `pem` is of no use unless the result is STORE_OK. */
MUST_USE enum store_result store_to_pem(struct bytes data, const struct store_request *request, BIO *pem);

/* --- between store.c and the readers of the two formats --- */

/* What a reader found; the caller owns it whatever the result. */
struct store_contents {
    EVP_PKEY *key;                /* NULL unless request->identity */
    STACK_OF(X509) *certificates; /* the key's chain, its own certificate first; or the trusted ones */
};

MUST_USE enum store_result jks_read(struct bytes data, const struct store_request *request,
                                    struct store_contents *contents);
MUST_USE enum store_result pkcs12_read(struct bytes data, const struct store_request *request,
                                       struct store_contents *contents);

#endif
