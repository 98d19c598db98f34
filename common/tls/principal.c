/* See principal.h. */
#include "common/tls/principal.h"

#include "common/base/buffer.h"
#include "common/base/memory.h"
#include "common/tls/principal_rules.h"

#include <openssl/x509v3.h>

#include <arpa/inet.h>

static bool write_subject(const X509 *certificate, struct buffer *name)
{
    BIO *text = BIO_new(BIO_s_mem());
    const bool written = text != NULL && X509_NAME_print_ex(text, X509_get_subject_name(certificate), 0,
                                                            XN_FLAG_RFC2253 & ~(unsigned long)ASN1_STRFLGS_ESC_MSB) > 0;

    if (written) {
        char *data;
        const long size = BIO_get_mem_data(text, &data);

        buffer_append(name, data, (size_t)size);
    }
    BIO_free(text);
    return written;
}

/* Escapes the separators of this list and of super.users, so that one name cannot pass for two. */
static void write_escaped(const char *kind, const ASN1_STRING *value, struct buffer *name)
{
    const uint8_t *data = ASN1_STRING_get0_data(value);

    buffer_append_format(name, "%s:", kind);
    for (int i = 0; i < ASN1_STRING_length(value); i++) {
        const bool plain = data[i] > ' ' && data[i] < 0x7f && strchr(",;\\", data[i]) == NULL;

        buffer_append_format(name, plain ? "%c" : "\\%02X", data[i]);
    }
}

/* False for a kind of name that has no text here: leaving it out could give two owners the same principal. */
static bool write_alternative(const GENERAL_NAME *alternative, struct buffer *name)
{
    int kind;
    const ASN1_STRING *value = GENERAL_NAME_get0_value(alternative, &kind);
    char address[INET6_ADDRSTRLEN];

    if (kind == GEN_DNS || kind == GEN_URI || kind == GEN_EMAIL) {
        write_escaped(kind == GEN_DNS ? "DNS" : kind == GEN_URI ? "URI" : "EMAIL", value, name);
        return true;
    }
    if (kind != GEN_IPADD || (ASN1_STRING_length(value) != 4 && ASN1_STRING_length(value) != 16)) {
        return false;
    }
    buffer_append_format(name, "IP:%s",
                         inet_ntop(ASN1_STRING_length(value) == 4 ? AF_INET : AF_INET6, ASN1_STRING_get0_data(value),
                                   address, sizeof(address)));
    return true;
}

static bool write_alternatives(const X509 *certificate, struct buffer *name)
{
    GENERAL_NAMES *alternatives = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    const int count = sk_GENERAL_NAME_num(alternatives);
    bool written = count > 0;

    for (int i = 0; i < count && written; i++) {
        buffer_append_format(name, "%s", i == 0 ? "SAN=" : ",");
        written = write_alternative(sk_GENERAL_NAME_value(alternatives, i), name);
    }
    GENERAL_NAMES_free(alternatives);
    return written;
}

static bool write_fingerprint(const X509 *certificate, struct buffer *name)
{
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned size;

    if (X509_digest(certificate, EVP_sha256(), digest, &size) != 1) {
        return false;
    }
    buffer_append_format(name, PRINCIPAL_FINGERPRINT);
    for (unsigned i = 0; i < size; i++) {
        buffer_append_format(name, "%02x", digest[i]);
    }
    return true;
}

char *tls_principal_of(const X509 *certificate)
{
    const bool has_subject = X509_NAME_entry_count(X509_get_subject_name(certificate)) > 0;
    char *principal = NULL;
    struct buffer name;
    bool written;

    buffer_init(&name);
    written = has_subject ? write_subject(certificate, &name) : write_alternatives(certificate, &name);
    if (!written || name.size > PRINCIPAL_NAME_MAX) {
        buffer_clear(&name);
        written = write_fingerprint(certificate, &name);
    }
    if (written) {
        principal = memory_copy_text((const char *)name.data, name.size);
    }
    buffer_deinit(&name);
    return principal;
}
