/* Making certificates. */
#include "common/tls/authority.h"

#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <arpa/inet.h>
#include <stdio.h>

#define HOSTS_TEXT_MAX 4096

void authority_pair_init(struct authority_pair *pair)
{
    buffer_init(&pair->key);
    buffer_init(&pair->certificate);
}

void authority_pair_deinit(struct authority_pair *pair)
{
    buffer_deinit(&pair->key);
    buffer_deinit(&pair->certificate);
}

/* "DNS:localhost,IP:127.0.0.1" */
static bool format_hosts(const char *const *hosts, char text[HOSTS_TEXT_MAX])
{
    size_t used = 0;

    text[0] = '\0';
    for (; hosts != NULL && *hosts != NULL; hosts++) {
        struct in6_addr address;
        const bool is_address =
            inet_pton(AF_INET, *hosts, &address) == 1 || inet_pton(AF_INET6, *hosts, &address) == 1;
        const int size = snprintf(text + used, HOSTS_TEXT_MAX - used, "%s%s:%s", used > 0 ? "," : "",
                                  is_address ? "IP" : "DNS", *hosts);

        if (size < 0 || (size_t)size >= HOSTS_TEXT_MAX - used) {
            return false;
        }
        used += (size_t)size;
    }
    return true;
}

static bool extend(X509 *certificate, X509 *issuer, int kind, const char *value)
{
    X509V3_CTX context;
    X509_EXTENSION *extension;
    bool done;

    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    extension = X509V3_EXT_conf_nid(NULL, &context, kind, value);
    done = extension != NULL && X509_add_ext(certificate, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return done;
}

static bool describe(X509 *certificate, X509 *issuer, const struct certificate_request *request, EVP_PKEY *key)
{
    const bool is_authority = issuer == certificate;
    X509_NAME *subject;
    char hosts[HOSTS_TEXT_MAX];
    uint8_t serial[16];
    BIGNUM *number;
    bool done;

    /* Positive, and never the same twice. */
    if (RAND_bytes(serial, sizeof(serial)) != 1 || !format_hosts(request->hosts, hosts)) {
        return false;
    }
    serial[0] = (uint8_t)((serial[0] & 0x7f) | 0x40);
    number = BN_bin2bn(serial, sizeof(serial), NULL);
    subject = X509_NAME_new();
    done = number != NULL && subject != NULL &&
           BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate)) != NULL &&
           X509_set_version(certificate, 2) == 1 &&
           ASN1_TIME_set(X509_getm_notBefore(certificate), (time_t)request->from_s) != NULL &&
           ASN1_TIME_set(X509_getm_notAfter(certificate), (time_t)request->until_s) != NULL &&
           X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, (const unsigned char *)request->name, -1, -1,
                                      0) == 1 &&
           X509_set_subject_name(certificate, subject) == 1 &&
           X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) == 1 &&
           X509_set_pubkey(certificate, key) == 1;
    X509_NAME_free(subject);
    BN_free(number);
    done = done && extend(certificate, issuer, NID_subject_key_identifier, "hash") &&
           extend(certificate, issuer, NID_authority_key_identifier, "keyid:always") &&
           extend(certificate, issuer, NID_basic_constraints, is_authority ? "critical,CA:TRUE" : "CA:FALSE") &&
           extend(certificate, issuer, NID_key_usage,
                  is_authority ? "critical,keyCertSign,cRLSign" : "critical,digitalSignature");
    if (done && !is_authority) {
        done = extend(certificate, issuer, NID_ext_key_usage, "serverAuth,clientAuth");
    }
    return done && (hosts[0] == '\0' || extend(certificate, issuer, NID_subject_alt_name, hosts));
}

static bool write_pair(EVP_PKEY *key, X509 *certificate, struct authority_pair *pair)
{
    BIO *text = BIO_new(BIO_s_mem());
    char *data;
    long size;
    bool done = text != NULL && PEM_write_bio_PKCS8PrivateKey(text, key, NULL, NULL, 0, NULL, NULL) == 1;

    if (done) {
        size = BIO_get_mem_data(text, &data);
        buffer_append(&pair->key, data, (size_t)size);
        done = BIO_reset(text) == 1 && PEM_write_bio_X509(text, certificate) == 1;
    }
    if (done) {
        size = BIO_get_mem_data(text, &data);
        buffer_append(&pair->certificate, data, (size_t)size);
    }
    BIO_free(text);
    return done;
}

static bool read_pair(const struct authority_pair *pair, EVP_PKEY **key, X509 **certificate)
{
    BIO *text = BIO_new_mem_buf(pair->key.data, (int)pair->key.size);

    *key = PEM_read_bio_PrivateKey(text, NULL, NULL, NULL);
    BIO_free(text);
    text = BIO_new_mem_buf(pair->certificate.data, (int)pair->certificate.size);
    *certificate = PEM_read_bio_X509(text, NULL, NULL, NULL);
    BIO_free(text);
    return *key != NULL && *certificate != NULL;
}

bool authority_issue(const struct authority_pair *authority, const struct certificate_request *request,
                     struct authority_pair *pair)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *certificate = X509_new();
    EVP_PKEY *signer = NULL;
    X509 *issuer = NULL;
    bool done = key != NULL && certificate != NULL && (authority == NULL || read_pair(authority, &signer, &issuer));

    done = done && describe(certificate, issuer != NULL ? issuer : certificate, request, key) &&
           X509_sign(certificate, signer != NULL ? signer : key, EVP_sha256()) > 0 &&
           write_pair(key, certificate, pair);
    EVP_PKEY_free(key);
    EVP_PKEY_free(signer);
    X509_free(certificate);
    X509_free(issuer);
    ERR_clear_error();
    return done;
}
