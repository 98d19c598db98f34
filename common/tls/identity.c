/* See identity.h. */
#include "common/tls/identity.h"

#include "common/base/memory.h"
#include "common/tls/context.h"
#include "common/tls/principal.h"

#include <openssl/err.h>
#include <openssl/pem.h>

static bool write_identity(SSL *ssl, BIO *out)
{
    STACK_OF(X509) *chain = NULL;
    bool written = PEM_write_bio_PrivateKey(out, SSL_get_privatekey(ssl), NULL, NULL, 0, NULL, NULL) == 1 &&
                   PEM_write_bio_X509(out, SSL_get_certificate(ssl)) == 1 && SSL_get0_chain_certs(ssl, &chain) == 1;

    for (int i = 0; written && i < sk_X509_num(chain); i++) {
        written = PEM_write_bio_X509(out, sk_X509_value(chain, i)) == 1;
    }
    return written;
}

static bool write_authorities(SSL *ssl, BIO *out)
{
    if (sk_X509_NAME_num(SSL_get_client_CA_list(ssl)) <= 0) {
        return true;
    }
    STACK_OF(X509) *authorities = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(SSL_get_SSL_CTX(ssl)));
    bool written = authorities != NULL;

    for (int i = 0; written && i < sk_X509_num(authorities); i++) {
        written = PEM_write_bio_X509(out, sk_X509_value(authorities, i)) == 1;
    }
    sk_X509_pop_free(authorities, X509_free);
    return written;
}

static char *pem_of(struct tls *tls, bool (*write_part)(SSL *ssl, BIO *out))
{
    SSL *ssl = tls_new_session(tls, true);
    BIO *out = BIO_new(BIO_s_secmem());
    char *pem = NULL;

    if (ssl != NULL && out != NULL && write_part(ssl, out)) {
        char *data;
        const long size = BIO_get_mem_data(out, &data);

        pem = memory_copy_text(size > 0 ? data : "", (size_t)size);
    }
    BIO_free(out);
    SSL_free(ssl);
    ERR_clear_error();
    return pem;
}

char *tls_identity_pem(struct tls *tls)
{
    return pem_of(tls, write_identity);
}

char *tls_authorities_pem(struct tls *tls)
{
    return pem_of(tls, write_authorities);
}

void tls_identity_free(char *pem)
{
    if (pem != NULL) {
        OPENSSL_cleanse(pem, strlen(pem));
        memory_free(pem);
    }
}

bool tls_allows_suite(struct tls *tls, uint16_t number)
{
    SSL *ssl = tls_new_session(tls, true);
    const STACK_OF(SSL_CIPHER) *suites = ssl != NULL ? SSL_get_ciphers(ssl) : NULL;
    bool allowed = false;

    for (int i = 0; i < sk_SSL_CIPHER_num(suites); i++) {
        const SSL_CIPHER *suite = sk_SSL_CIPHER_value(suites, i);

        /* The list keeps the defaults of a version that is switched off. Suites of TLS 1.3 name no key exchange. */
        if (SSL_CIPHER_get_protocol_id(suite) == number) {
            allowed = SSL_CIPHER_get_kx_nid(suite) == NID_kx_any ? SSL_get_max_proto_version(ssl) == TLS1_3_VERSION
                                                                 : SSL_get_min_proto_version(ssl) == TLS1_2_VERSION;
        }
    }
    SSL_free(ssl);
    return allowed;
}

/* NULL if a certificate is malformed. */
static STACK_OF(X509) *read_chain(const struct bytes *chain, size_t count)
{
    STACK_OF(X509) *certificates = sk_X509_new_null();

    for (size_t i = 0; i < count && certificates != NULL; i++) {
        const unsigned char *data = chain[i].data;
        X509 *certificate = d2i_X509(NULL, &data, (long)chain[i].size);

        if (certificate == NULL || sk_X509_push(certificates, certificate) <= 0) {
            X509_free(certificate);
            sk_X509_pop_free(certificates, X509_free);
            certificates = NULL;
        }
    }
    return certificates;
}

char *tls_verify_client(struct tls *tls, const struct bytes *chain, size_t count, const char **why)
{
    SSL *ssl = tls_new_session(tls, true);
    STACK_OF(X509) *certificates = read_chain(chain, count);
    X509 *own = sk_X509_value(certificates, 0);
    X509_STORE_CTX *search = X509_STORE_CTX_new();
    char *subject = NULL;

    *why = "the certificate cannot be read";
    if (ssl != NULL && own != NULL && search != NULL &&
        X509_STORE_CTX_init(search, SSL_CTX_get_cert_store(SSL_get_SSL_CTX(ssl)), own, certificates) == 1 &&
        X509_STORE_CTX_set_default(search, "ssl_client") == 1 &&
        X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(search), SSL_get0_param(ssl)) == 1) {
        X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(search), SSL_get_security_level(ssl));
        if (X509_verify_cert(search) == 1) {
            subject = tls_principal_of(own);
        } else {
            *why = X509_verify_cert_error_string(X509_STORE_CTX_get_error(search));
        }
    }
    X509_STORE_CTX_free(search);
    sk_X509_pop_free(certificates, X509_free);
    SSL_free(ssl);
    ERR_clear_error();
    return subject;
}
