/* Recognizes a store by its first bytes and not by ssl.keystore.type: keytool has written PKCS12 by default since
 * Java 9, often to files named .jks, and Java opens either format under either type. */
#include "common/tls/store.h"

#include "common/base/endian.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#define JKS_MAGIC 0xfeedfeedu
#define JCEKS_MAGIC 0xcecececeu
#define DER_SEQUENCE 0x30
#define DER_LONG_LENGTH 0x80

static bool has_magic(struct bytes data, uint32_t magic)
{
    return data.size >= 4 && load_u32(data.data) == magic;
}

bool store_is_recognized(struct bytes data)
{
    return has_magic(data, JKS_MAGIC) || has_magic(data, JCEKS_MAGIC) ||
           (data.size >= 2 && data.data[0] == DER_SEQUENCE && data.data[1] >= DER_LONG_LENGTH);
}

static enum store_result write_contents(const struct store_contents *contents, bool identity, BIO *pem)
{
    const int count = sk_X509_num(contents->certificates);
    bool written;

    if (identity && (contents->key == NULL || count == 0)) {
        return STORE_NO_KEY;
    }
    if (count == 0) {
        return STORE_NO_CERTIFICATE;
    }
    written = !identity || PEM_write_bio_PrivateKey(pem, contents->key, NULL, NULL, 0, NULL, NULL) == 1;
    for (int i = 0; i < count && written; i++) {
        written = PEM_write_bio_X509(pem, sk_X509_value(contents->certificates, i)) == 1;
    }
    return written ? STORE_OK : STORE_DAMAGED;
}

enum store_result store_to_pem(struct bytes data, const struct store_request *request, BIO *pem)
{
    struct store_contents contents = {.certificates = sk_X509_new_null()};
    enum store_result result = STORE_UNSUPPORTED;

    if (contents.certificates != NULL && !has_magic(data, JCEKS_MAGIC)) {
        result = has_magic(data, JKS_MAGIC) ? jks_read(data, request, &contents)
                                            : pkcs12_read(data, request, &contents);
    }
    if (result == STORE_OK) {
        result = write_contents(&contents, request->identity, pem);
    }
    EVP_PKEY_free(contents.key);
    sk_X509_pop_free(contents.certificates, X509_free);
    ERR_clear_error();
    return result;
}
