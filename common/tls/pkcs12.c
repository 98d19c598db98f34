/* The reader of PKCS12 stores. OpenSSL parses and decrypts; this file walks the bags, because PKCS12_parse knows
 * neither a separate key password, nor Java's mark of a trusted certificate, nor a library context. */
#include "common/tls/store.h"

#include <openssl/err.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <openssl/x509v3.h>

/* The attribute by which keytool marks a trusted certificate entry. */
#define TRUSTED_USAGE_OID "2.16.840.1.113894.746875.1.1"

struct pkcs12_reader {
    const struct store_request *request;
    struct store_contents *contents;
    OSSL_LIB_CTX *library;
    ASN1_OBJECT *trusted_usage;
    const char *password;    /* the store's; NULL or "" for a store without one, whichever it was written with */
    STACK_OF(X509) *entries; /* the certificates of key entries, and those marked as trusted */
    STACK_OF(X509) *others;  /* the rest: chains */
    bool has_key;
};

/* Why a decryption failed: `otherwise`, unless the cipher is missing. */
static enum store_result decryption_failure(enum store_result otherwise)
{
    for (unsigned long error = ERR_get_error(); error != 0; error = ERR_get_error()) {
        if (ERR_GET_REASON(error) == ERR_R_UNSUPPORTED) {
            return STORE_UNSUPPORTED;
        }
    }
    return otherwise;
}

static EVP_PKEY *decrypt_key(const struct pkcs12_reader *reader, const PKCS12_SAFEBAG *bag, const char *password)
{
    PKCS8_PRIV_KEY_INFO *info = PKCS12_decrypt_skey_ex(bag, password, password != NULL ? -1 : 0, reader->library, NULL);
    EVP_PKEY *key = info != NULL ? EVP_PKCS82PKEY(info) : NULL;

    PKCS8_PRIV_KEY_INFO_free(info);
    return key;
}

static void read_key(struct pkcs12_reader *reader, const PKCS12_SAFEBAG *bag)
{
    EVP_PKEY **key = &reader->contents->key;

    reader->has_key = true;
    if (!reader->request->identity || *key != NULL) {
        return;
    }
    if (PKCS12_SAFEBAG_get_nid(bag) == NID_keyBag) {
        *key = EVP_PKCS82PKEY(PKCS12_SAFEBAG_get0_p8inf(bag));
        return;
    }
    if (reader->request->key_password != NULL) {
        *key = decrypt_key(reader, bag, reader->request->key_password);
    }
    if (*key == NULL) {
        *key = decrypt_key(reader, bag, reader->password);
    }
}

static bool read_certificate(struct pkcs12_reader *reader, const PKCS12_SAFEBAG *bag)
{
    const bool is_entry = PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID) != NULL ||
                          X509at_get_attr_by_OBJ(PKCS12_SAFEBAG_get0_attrs(bag), reader->trusted_usage, -1) >= 0;
    X509 *certificate = PKCS12_SAFEBAG_get1_cert(bag);

    if (certificate == NULL || sk_X509_push(is_entry ? reader->entries : reader->others, certificate) <= 0) {
        X509_free(certificate);
        return false;
    }
    return true;
}

static enum store_result read_safe(struct pkcs12_reader *reader, PKCS7 *safe)
{
    const bool encrypted = PKCS7_type_is_encrypted(safe);
    STACK_OF(PKCS12_SAFEBAG) *bags;
    bool whole = true;

    if (safe->d.ptr == NULL || (encrypted && safe->d.encrypted->enc_data->enc_data == NULL)) {
        return STORE_DAMAGED;
    }
    if (encrypted) {
        const PKCS7_ENC_CONTENT *content = safe->d.encrypted->enc_data;

        bags = PKCS12_item_decrypt_d2i_ex(content->algorithm, ASN1_ITEM_rptr(PKCS12_SAFEBAGS), reader->password,
                                          reader->password != NULL ? -1 : 0, content->enc_data, 1, reader->library,
                                          NULL);
    } else {
        bags = PKCS12_unpack_p7data(safe);
    }
    if (bags == NULL) {
        return !encrypted ? STORE_DAMAGED
                          : decryption_failure(reader->request->password == NULL ? STORE_NEEDS_PASSWORD
                                                                                 : STORE_WRONG_PASSWORD);
    }
    for (int i = 0; i < sk_PKCS12_SAFEBAG_num(bags) && whole; i++) {
        const PKCS12_SAFEBAG *bag = sk_PKCS12_SAFEBAG_value(bags, i);
        const int kind = PKCS12_SAFEBAG_get_nid(bag);

        if (kind == NID_keyBag || kind == NID_pkcs8ShroudedKeyBag) {
            read_key(reader, bag);
        } else if (kind == NID_certBag && PKCS12_SAFEBAG_get_bag_nid(bag) == NID_x509Certificate) {
            whole = read_certificate(reader, bag);
        }
    }
    sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
    return whole ? STORE_OK : STORE_DAMAGED;
}

static enum store_result read_safes(struct pkcs12_reader *reader, PKCS12 *store)
{
    const char *password = reader->request->password;
    STACK_OF(PKCS7) *safes = PKCS12_unpack_authsafes(store);
    enum store_result result = safes != NULL ? STORE_OK : STORE_DAMAGED;

    reader->password = password;
    if (result == STORE_OK && PKCS12_mac_present(store)) {
        if (password == NULL) {
            reader->password = PKCS12_verify_mac(store, "", 0) == 1 ? "" : NULL;
        } else if (PKCS12_verify_mac(store, password, -1) != 1) {
            result = decryption_failure(STORE_WRONG_PASSWORD);
        }
    }
    for (int i = 0; i < sk_PKCS7_num(safes) && result == STORE_OK; i++) {
        result = read_safe(reader, sk_PKCS7_value(safes, i));
    }
    sk_PKCS7_pop_free(safes, PKCS7_free);
    return result;
}

/* Removes from `pool` and returns the certificate that issued `last`; if that is NULL, the one of `key`. */
static X509 *take_link(STACK_OF(X509) *pool, const EVP_PKEY *key, X509 *last)
{
    for (int i = 0; i < sk_X509_num(pool); i++) {
        X509 *candidate = sk_X509_value(pool, i);

        if (last != NULL ? X509_check_issued(candidate, last) == X509_V_OK
                         : X509_check_private_key(candidate, key) == 1) {
            return sk_X509_delete(pool, i);
        }
    }
    return NULL;
}

/* A store does not record which certificates form a key's chain: they are found by their issuers. */
static enum store_result choose_chain(struct pkcs12_reader *reader)
{
    const struct store_request *request = reader->request;
    X509 *last = NULL;

    if (reader->contents->key == NULL) {
        const bool given = request->password != NULL || request->key_password != NULL;

        return !reader->has_key ? STORE_NO_KEY
                                : decryption_failure(given ? STORE_WRONG_KEY_PASSWORD : STORE_NEEDS_PASSWORD);
    }
    while (last == NULL || X509_self_signed(last, 0) != 1) {
        X509 *next = take_link(reader->entries, reader->contents->key, last);

        last = next != NULL ? next : take_link(reader->others, reader->contents->key, last);
        if (last == NULL) {
            break;
        }
        if (sk_X509_push(reader->contents->certificates, last) <= 0) {
            X509_free(last);
            return STORE_DAMAGED;
        }
    }
    return STORE_OK;
}

/* A store of certificates alone that OpenSSL wrote has no marks; all of it is meant to be trusted. */
static void choose_trusted(struct pkcs12_reader *reader)
{
    STACK_OF(X509) **trusted = reader->has_key || sk_X509_num(reader->entries) > 0 ? &reader->entries : &reader->others;
    STACK_OF(X509) *empty = reader->contents->certificates;

    reader->contents->certificates = *trusted;
    *trusted = empty;
}

/* In the archive and the wheel, the provider is beside libcrypto, whose directory the loader puts for $ORIGIN. */
static OSSL_PROVIDER *load_legacy(OSSL_LIB_CTX *library)
{
    OSSL_PROVIDER *provider = OSSL_PROVIDER_load(library, "legacy");

    if (provider == NULL && OSSL_PROVIDER_set_default_search_path(library, "$ORIGIN/ossl-modules") == 1) {
        provider = OSSL_PROVIDER_load(library, "legacy");
    }
    return provider;
}

enum store_result pkcs12_read(struct bytes data, const struct store_request *request, struct store_contents *contents)
{
    struct pkcs12_reader reader = {.request = request,
                                   .contents = contents,
                                   .library = OSSL_LIB_CTX_new(),
                                   .trusted_usage = OBJ_txt2obj(TRUSTED_USAGE_OID, 1),
                                   .entries = sk_X509_new_null(),
                                   .others = sk_X509_new_null()};
    PKCS12 *store = d2i_PKCS12(NULL, &data.data, (long)data.size);
    enum store_result result = STORE_DAMAGED;

    if (store != NULL && reader.library != NULL && reader.trusted_usage != NULL && reader.entries != NULL &&
        reader.others != NULL) {
        /* Older keytools encrypt certificates with RC2, which only the legacy provider has. It is loaded into a private
         * library context, so that TLS itself never gains its ciphers. */
        OSSL_PROVIDER *providers[] = {OSSL_PROVIDER_load(reader.library, "default"), load_legacy(reader.library)};

        ERR_clear_error();
        result = read_safes(&reader, store);
        for (size_t i = 0; i < ARRAY_COUNT(providers); i++) {
            if (providers[i] != NULL) {
                (void)OSSL_PROVIDER_unload(providers[i]);
            }
        }
    }
    if (result == STORE_OK && request->identity) {
        result = choose_chain(&reader);
    } else if (result == STORE_OK) {
        choose_trusted(&reader);
    }
    sk_X509_pop_free(reader.entries, X509_free);
    sk_X509_pop_free(reader.others, X509_free);
    ASN1_OBJECT_free(reader.trusted_usage);
    PKCS12_free(store);
    OSSL_LIB_CTX_free(reader.library);
    return result;
}
