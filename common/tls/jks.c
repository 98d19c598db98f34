/* The reader of JKS stores. Numbers are big-endian; a text has a 16-bit length and a blob a 32-bit one.
 *
 *     store         magic, version (1 or 2), entry count, entries, SHA-1(password, "Mighty Aphrodite", all before)
 *     entry         tag, alias text, 64-bit date, then for tag 1: key blob, count, certificates; tag 2: a certificate
 *     certificate   type text (version 2 only), DER blob
 *     key blob      a DER EncryptedPrivateKeyInfo whose data is: salt, PKCS#8 key XOR keystream, SHA-1(password, key)
 *
 * Passwords are hashed as UTF-16BE. A keystream block is SHA-1(password, previous block), starting from the salt. */
#include "common/tls/store.h"

#include "common/base/endian.h"
#include "common/base/memory.h"

#include <openssl/pkcs12.h>

#define DIGEST_SIZE ((size_t)20)
#define TAG_KEY 1
#define TAG_CERTIFICATE 2
#define DATE_SIZE 8

struct jks_reader {
    struct bytes rest;
    bool damaged; /* sticky; reads give nothing once it is set */
    uint32_t version;
    bool key_refused; /* a key entry did not decrypt */
    const struct store_request *request;
    struct store_contents *contents;
};

static struct bytes take(struct jks_reader *reader, size_t size)
{
    const struct bytes taken = bytes_of(reader->rest.data, size);

    if (reader->damaged || size > reader->rest.size) {
        reader->damaged = true;
        return BYTES_NULL;
    }
    reader->rest = bytes_of(reader->rest.data + size, reader->rest.size - size);
    return taken;
}

static uint32_t take_u32(struct jks_reader *reader)
{
    const struct bytes number = take(reader, 4);

    return number.data != NULL ? load_u32(number.data) : 0;
}

static void skip_text(struct jks_reader *reader)
{
    const struct bytes size = take(reader, 2);

    (void)take(reader, size.data != NULL ? load_u16(size.data) : 0);
}

static struct bytes take_blob(struct jks_reader *reader)
{
    const uint32_t size = take_u32(reader);

    return take(reader, size);
}

/* SHA-1 of the password and two further parts. */
static bool hash(const char *password, struct bytes first, struct bytes second, uint8_t digest[DIGEST_SIZE])
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    unsigned char *wide = NULL;
    int size = 0;
    /* OpenSSL's UTF-16 ends with two zero bytes, which Java does not hash. */
    const bool done = context != NULL && OPENSSL_utf82uni(password, -1, &wide, &size) != NULL &&
                      EVP_DigestInit(context, EVP_sha1()) == 1 &&
                      EVP_DigestUpdate(context, wide, (size_t)size - 2) == 1 &&
                      EVP_DigestUpdate(context, first.data, first.size) == 1 &&
                      EVP_DigestUpdate(context, second.data, second.size) == 1 &&
                      EVP_DigestFinal(context, digest, NULL) == 1;

    OPENSSL_clear_free(wide, (size_t)size);
    EVP_MD_CTX_free(context);
    return done;
}

static bool hash_is(const uint8_t *expected, const char *password, struct bytes first, struct bytes second)
{
    uint8_t digest[DIGEST_SIZE];

    return hash(password, first, second, digest) && CRYPTO_memcmp(digest, expected, DIGEST_SIZE) == 0;
}

/* `sealed` is longer than its salt and its checksum. NULL: the password is missing or wrong. */
static EVP_PKEY *decrypt_key(struct bytes sealed, const char *password)
{
    const size_t size = sealed.size - 2 * DIGEST_SIZE;
    uint8_t *plain = memory_copy(sealed.data + DIGEST_SIZE, size);
    const unsigned char *at = plain;
    uint8_t block[DIGEST_SIZE];
    bool done = password != NULL;
    EVP_PKEY *key = NULL;

    memcpy(block, sealed.data, DIGEST_SIZE);
    for (size_t i = 0; i < size && done; i++) {
        done = i % DIGEST_SIZE != 0 || hash(password, bytes_of(block, DIGEST_SIZE), BYTES_NULL, block);
        plain[i] ^= block[i % DIGEST_SIZE];
    }
    if (done && hash_is(sealed.data + DIGEST_SIZE + size, password, bytes_of(plain, size), BYTES_NULL)) {
        key = d2i_AutoPrivateKey(NULL, &at, (long)size);
    }
    OPENSSL_cleanse(block, sizeof(block));
    OPENSSL_cleanse(plain, size);
    memory_free(plain);
    return key;
}

static EVP_PKEY *open_key(struct jks_reader *reader, struct bytes blob)
{
    X509_SIG *info = d2i_X509_SIG(NULL, &blob.data, (long)blob.size);
    const ASN1_OCTET_STRING *data = NULL;
    EVP_PKEY *key = NULL;

    if (info != NULL) {
        X509_SIG_get0(info, NULL, &data);
    }
    if (data == NULL || (size_t)ASN1_STRING_length(data) <= 2 * DIGEST_SIZE) {
        reader->damaged = true;
    } else {
        const struct bytes sealed = bytes_of(ASN1_STRING_get0_data(data), (size_t)ASN1_STRING_length(data));

        key = decrypt_key(sealed, reader->request->key_password);
        key = key != NULL ? key : decrypt_key(sealed, reader->request->password);
        reader->key_refused = key == NULL;
    }
    X509_SIG_free(info);
    return key;
}

static void read_certificate(struct jks_reader *reader, bool wanted)
{
    struct bytes der;
    X509 *certificate;

    if (reader->version == 2) {
        skip_text(reader);
    }
    der = take_blob(reader);
    if (!wanted || reader->damaged) {
        return;
    }
    certificate = d2i_X509(NULL, &der.data, (long)der.size);
    if (certificate == NULL || sk_X509_push(reader->contents->certificates, certificate) <= 0) {
        X509_free(certificate);
        reader->damaged = true;
    }
}

static void read_key_entry(struct jks_reader *reader)
{
    const struct bytes blob = take_blob(reader);
    const uint32_t count = take_u32(reader);
    const bool identity = reader->request->identity;
    bool chosen = false;

    if (identity && reader->contents->key == NULL && count > 0) {
        reader->contents->key = open_key(reader, blob);
        chosen = reader->contents->key != NULL;
    }
    for (uint32_t i = 0; i < count && !reader->damaged; i++) {
        read_certificate(reader, identity ? chosen : i == 0);
    }
}

enum store_result jks_read(struct bytes data, const struct store_request *request, struct store_contents *contents)
{
    struct jks_reader reader = {.rest = data, .request = request, .contents = contents};
    struct bytes digest;
    uint32_t count;

    (void)take_u32(&reader); /* the magic */
    reader.version = take_u32(&reader);
    count = take_u32(&reader);
    reader.damaged = reader.damaged || (reader.version != 1 && reader.version != 2);
    for (uint32_t i = 0; i < count && !reader.damaged; i++) {
        const uint32_t tag = take_u32(&reader);

        skip_text(&reader);
        (void)take(&reader, DATE_SIZE);
        if (tag == TAG_KEY) {
            read_key_entry(&reader);
        } else if (tag == TAG_CERTIFICATE) {
            read_certificate(&reader, !request->identity);
        } else {
            reader.damaged = true;
        }
    }
    digest = take(&reader, DIGEST_SIZE);
    if (digest.data == NULL) {
        return STORE_DAMAGED;
    }
    if (request->password != NULL &&
        !hash_is(digest.data, request->password, bytes_of_string(STRING("Mighty Aphrodite")),
                 bytes_of(data.data, (size_t)(digest.data - data.data)))) {
        return STORE_WRONG_PASSWORD;
    }
    if (reader.key_refused) {
        return request->password == NULL && request->key_password == NULL ? STORE_NEEDS_PASSWORD
                                                                          : STORE_WRONG_KEY_PASSWORD;
    }
    return STORE_OK;
}
