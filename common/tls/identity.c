/* See identity.h. */
#include "common/tls/identity.h"

#include "common/base/memory.h"
#include "common/tls/context.h"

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

char *tls_identity_pem(struct tls *tls)
{
    SSL *ssl = tls_new_session(tls, true);
    BIO *out = BIO_new(BIO_s_secmem());
    char *pem = NULL;

    if (ssl != NULL && out != NULL && write_identity(ssl, out)) {
        char *data;
        const long size = BIO_get_mem_data(out, &data);

        pem = memory_copy_text(data, (size_t)size);
    }
    BIO_free(out);
    SSL_free(ssl);
    ERR_clear_error();
    return pem;
}

void tls_identity_free(char *pem)
{
    if (pem != NULL) {
        OPENSSL_cleanse(pem, strlen(pem));
        memory_free(pem);
    }
}
