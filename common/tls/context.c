/* Settings and key material become OpenSSL's contexts, or a sentence that says which setting is wrong and why. */
#include "common/tls/context.h"

#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/tls/principal.h"
#include "common/tls/store.h"
#include "common/tls/system_trust.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

/* Certificates of one file. */
#define CERTIFICATES_MAX 4096

static enum status refuse(char problem[TLS_PROBLEM_MAX], const struct tls_source *source, const char *format, ...)
    PRINTF_LIKE(3, 4);

/* "ssl.keystore.location: /etc/x.pem: ..." */
static enum status refuse(char problem[TLS_PROBLEM_MAX], const struct tls_source *source, const char *format, ...)
{
    int used = snprintf(problem, TLS_PROBLEM_MAX, source->path != NULL ? "%s: %.300s: " : "%s: ", source->name,
                        source->path);
    va_list arguments;

    if (used < 0 || used >= TLS_PROBLEM_MAX) {
        used = 0;
    }
    va_start(arguments, format);
    vsnprintf(problem + used, TLS_PROBLEM_MAX - (size_t)used, format, arguments);
    va_end(arguments);
    ERR_clear_error();
    return STATUS_INVALID;
}

/* The reason of the first error in OpenSSL's queue; never NULL. */
static const char *reason(void)
{
    const char *text = ERR_reason_error_string(ERR_peek_error());

    return text != NULL ? text : "unknown error";
}

/* Never asks at the terminal. */
static int password_given(char *into, int size, int writing, void *context)
{
    const struct string password = string_of(context);

    (void)writing;
    if (password.data == NULL || password.size > (size_t)size) {
        return -1;
    }
    memcpy(into, password.data, password.size);
    return (int)password.size;
}

static X509 *next_certificate(BIO *pem)
{
    return PEM_read_bio_X509(pem, NULL, password_given, NULL);
}

/* True if the reader stopped because there are no more. */
static bool ended_well(void)
{
    const unsigned long error = ERR_peek_last_error();
    const bool end = ERR_GET_LIB(error) == ERR_LIB_PEM && ERR_GET_REASON(error) == PEM_R_NO_START_LINE;

    if (end) {
        ERR_clear_error();
    }
    return end;
}

static int64_t end_of_certificate(const X509 *certificate)
{
    struct tm end = {0};

    return ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) == 1 ? (int64_t)timegm(&end) * 1000 : INT64_MAX;
}

/* The earliest of `expires_ms` and the ends of the chain's certificates. `chain` may be NULL. */
static int64_t end_of_chain(const STACK_OF(X509) *chain, int64_t expires_ms)
{
    for (int i = 0; i < sk_X509_num(chain); i++) {
        const int64_t end_ms = end_of_certificate(sk_X509_value(chain, i));

        expires_ms = end_ms < expires_ms ? end_ms : expires_ms;
    }
    return expires_ms;
}

/* A certificate is useless once one of its issuers has expired. Other CAs of the truststore do not matter. */
static int64_t end_of_identity(SSL_CTX *context, X509 *own)
{
    X509_STORE_CTX *search = X509_STORE_CTX_new();
    STACK_OF(X509) *sent = NULL;
    int64_t expires_ms = end_of_certificate(own);

    (void)SSL_CTX_get0_chain_certs(context, &sent);
    if (search != NULL && X509_STORE_CTX_init(search, SSL_CTX_get_cert_store(context), own, sent) == 1) {
        X509_STORE_CTX_set_flags(search, X509_VERIFY_PARAM_get_flags(SSL_CTX_get0_param(context)));
        (void)X509_verify_cert(search); /* a failure leaves the issuers that were found */
        expires_ms = end_of_chain(X509_STORE_CTX_get0_chain(search), expires_ms);
    }
    X509_STORE_CTX_free(search);
    ERR_clear_error();
    return expires_ms;
}

static EVP_PKEY *read_key(const struct tls_settings *settings, const struct tls_material *material,
                          char problem[TLS_PROBLEM_MAX])
{
    BIO *pem = BIO_new_mem_buf(material->key.data, (int)material->key.size);
    /* The callback only reads it. */
    void *password = (void *)(uintptr_t)settings->key_password;
    EVP_PKEY *key = PEM_read_bio_PrivateKey(pem, NULL, password_given, password);
    const bool encrypted = memmem(material->key.data, material->key.size, "ENCRYPTED", 9) != NULL;

    BIO_free(pem);
    if (key != NULL) {
        ERR_clear_error();
    } else if (memmem(material->key.data, material->key.size, "PRIVATE KEY-----", 16) == NULL) {
        (void)refuse(problem, &settings->key, "no PEM private key found");
    } else if (encrypted && settings->key_password == NULL) {
        (void)refuse(problem, &settings->key, "the private key is encrypted: set ssl.key.password");
    } else if (encrypted) {
        (void)refuse(problem, &settings->key, "ssl.key.password does not decrypt the private key");
    } else {
        (void)refuse(problem, &settings->key, "the private key is malformed: %s", reason());
    }
    return key;
}

/* Key, certificate and chain for one context. */
static enum status use_identity(SSL_CTX *context, const struct tls_settings *settings,
                                const struct tls_material *material, char problem[TLS_PROBLEM_MAX])
{
    BIO *pem = BIO_new_mem_buf(material->certificates.data, (int)material->certificates.size);
    EVP_PKEY *key = read_key(settings, material, problem);
    X509 *own = key != NULL ? next_certificate(pem) : NULL;
    enum status status = STATUS_INVALID;
    X509 *next;

    if (key == NULL) {
        BIO_free(pem);
        return STATUS_INVALID;
    }
    if (own == NULL && ended_well()) {
        (void)refuse(problem, &settings->certificates, "no PEM certificate found");
    } else if (own == NULL) {
        (void)refuse(problem, &settings->certificates, "the certificate is malformed: %s", reason());
    } else if (X509_check_private_key(own, key) != 1) {
        (void)refuse(problem, &settings->certificates, "the first certificate does not match the private key");
    } else if (SSL_CTX_use_certificate(context, own) != 1 || SSL_CTX_use_PrivateKey(context, key) != 1) {
        (void)refuse(problem, &settings->certificates, "OpenSSL rejected the certificate: %s", reason());
    } else {
        status = STATUS_OK;
    }
    while (status == STATUS_OK && (next = next_certificate(pem)) != NULL) {
        if (SSL_CTX_add0_chain_cert(context, next) != 1) {
            X509_free(next);
            status = refuse(problem, &settings->certificates, "OpenSSL rejected the certificate chain: %s", reason());
        }
    }
    if (status == STATUS_OK && !ended_well()) {
        status = refuse(problem, &settings->certificates, "a certificate in the chain is malformed: %s", reason());
    }
    X509_free(own);
    EVP_PKEY_free(key);
    BIO_free(pem);
    return status;
}

/* The fallback never widens the trust that the user's variables or OpenSSL's own file or directory define. */
static bool use_system_authorities(SSL_CTX *context)
{
    const char *file = system_trust_fallback(X509_get_default_cert_file());

    if (file != NULL && system_trust_fallback(X509_get_default_cert_dir()) != NULL &&
        getenv(X509_get_default_cert_file_env()) == NULL && getenv(X509_get_default_cert_dir_env()) == NULL) {
        /* As with OpenSSL's own file, an empty one is no error: a listener may not need any CA. */
        (void)SSL_CTX_load_verify_file(context, file);
        ERR_clear_error();
    }
    return SSL_CTX_set_default_verify_paths(context) == 1;
}

/* Loads the trusted CAs. A listener sends their names to its clients, which choose their certificate by them. */
static enum status use_authorities(SSL_CTX *context, const struct tls_settings *settings,
                                   const struct tls_material *material, char problem[TLS_PROBLEM_MAX])
{
    X509_STORE *store = SSL_CTX_get_cert_store(context);
    enum status status = STATUS_OK;
    int count = 0;
    X509 *authority;
    BIO *pem;

    if (material->authorities.data == NULL) {
        return use_system_authorities(context)
                   ? STATUS_OK
                   : refuse(problem, &settings->authorities, "cannot load the system's CA certificates: %s", reason());
    }
    /* As in Java, every certificate of a truststore is a trust anchor, whether or not it is a self-signed root. */
    (void)X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
    pem = BIO_new_mem_buf(material->authorities.data, (int)material->authorities.size);
    while (count < CERTIFICATES_MAX && (authority = next_certificate(pem)) != NULL) {
        count++;
        (void)X509_STORE_add_cert(store, authority);
        (void)SSL_CTX_add_client_CA(context, authority);
        X509_free(authority);
    }
    if (!ended_well()) {
        status = refuse(problem, &settings->authorities, "a certificate is malformed: %s", reason());
    } else if (count == 0) {
        status = refuse(problem, &settings->authorities, "no PEM certificate found");
    }
    BIO_free(pem);
    return status;
}

/* Adds `name` to a list with colons; false if it does not fit. */
static bool add_name(char *list, size_t size, const char *name)
{
    const size_t used = strlen(list);

    return (size_t)snprintf(list + used, size - used, "%s%s", used > 0 ? ":" : "", name) < size - used;
}

/* OpenSSL has one list of suites for TLS 1.2 and one for TLS 1.3. A version whose list stays empty is switched off:
 * otherwise TLS 1.2 would keep OpenSSL's defaults, and TLS 1.3 would be negotiated and then fail. */
static enum status use_versions(SSL_CTX *context, const struct tls_settings *settings, bool old_suites, bool new_suites,
                                char problem[TLS_PROBLEM_MAX])
{
    static const struct tls_source versions = {.name = "ssl.enabled.protocols"};
    const bool old = settings->old_version && old_suites;
    const bool new = settings->new_version && new_suites;

    if (!settings->old_version && !settings->new_version) {
        return refuse(problem, &versions, "TLSv1.2 or TLSv1.3 must be enabled");
    }
    if (!old && !new) {
        return refuse(problem, &versions, "ssl.cipher.suites has no suite for the enabled TLS versions");
    }
    (void)SSL_CTX_set_min_proto_version(context, old ? TLS1_2_VERSION : TLS1_3_VERSION);
    (void)SSL_CTX_set_max_proto_version(context, new ? TLS1_3_VERSION : TLS1_2_VERSION);
    return STATUS_OK;
}

static enum status use_ciphers(SSL_CTX *context, const struct tls_settings *settings, char problem[TLS_PROBLEM_MAX])
{
    static const struct tls_source names = {.name = "ssl.cipher.suites"};
    char old[4096] = "";
    char new[1024] = "";

    if (settings->cipher_count == 0) {
        return use_versions(context, settings, true, true, problem);
    }
    /* A DHE suite cannot be negotiated without parameters. They are expensive, so the defaults go without. */
    (void)SSL_CTX_set_dh_auto(context, 1);
    for (size_t i = 0; i < settings->cipher_count; i++) {
        const char *name = settings->ciphers[i].data;
        const char *known = OPENSSL_cipher_name(name);
        const bool standard = strcmp(known, "(NONE)") != 0;
        bool fits;

        if (strcmp(name, "TLS_EMPTY_RENEGOTIATION_INFO_SCSV") == 0) {
            continue; /* Java lists this signal among its suites */
        }
        if (strncmp(name, "TLS_", 4) == 0 && strstr(name, "_WITH_") == NULL) {
            fits = add_name(new, sizeof(new), name);
        } else {
            fits = add_name(old, sizeof(old), standard ? known : name);
        }
        /* Of the suites of TLS 1.3 OpenSSL passes over those that it does not know. */
        if (!fits || (strncmp(name, "TLS_", 4) == 0 && !standard) ||
            SSL_CTX_set_ciphersuites(context, new) != 1 ||
            (old[0] != '\0' && SSL_CTX_set_cipher_list(context, old) != 1)) {
            return refuse(problem, &names, "%.100s is not a cipher suite known to OpenSSL", name);
        }
    }
    return use_versions(context, settings, old[0] != '\0', new[0] != '\0', problem);
}

/* A resumed session verifies no certificate, so each ticket records when the client's chain expires. A resumed session
 * has no verified chain and inherits the record of the ticket that it came with. */
static int ticket_issued(SSL *ssl, void *context)
{
    STACK_OF(X509) *chain = SSL_get0_verified_chain(ssl);
    uint8_t record[8];

    (void)context;
    if (chain == NULL) {
        return 1;
    }
    store_i64(record, end_of_chain(chain, INT64_MAX));
    return SSL_SESSION_set1_ticket_appdata(SSL_get_session(ssl), record, sizeof(record));
}

/* Ignoring a ticket leads to a full handshake, in which the client may show a renewed certificate. */
static SSL_TICKET_RETURN ticket_presented(SSL *ssl, SSL_SESSION *session, const unsigned char *key_name, size_t size,
                                          SSL_TICKET_STATUS status, void *context)
{
    void *record = NULL;
    size_t record_size = 0;

    (void)ssl;
    (void)key_name;
    (void)size;
    (void)context;
    if (status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW) {
        return SSL_TICKET_RETURN_IGNORE_RENEW;
    }
    (void)SSL_SESSION_get0_ticket_appdata(session, &record, &record_size);
    if (SSL_SESSION_get0_peer(session) != NULL &&
        (record_size != sizeof(int64_t) || load_i64(record) <= (int64_t)time(NULL) * 1000)) {
        return SSL_TICKET_RETURN_IGNORE_RENEW;
    }
    return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

static SSL_CTX *make(const struct tls_settings *settings, const struct tls_material *material, bool accepting,
                     char problem[TLS_PROBLEM_MAX])
{
    SSL_CTX *context = SSL_CTX_new(accepting ? TLS_server_method() : TLS_client_method());
    enum status status = STATUS_OK;
    int verify = SSL_VERIFY_PEER;

    if (context == NULL) {
        snprintf(problem, TLS_PROBLEM_MAX, "cannot initialize OpenSSL: %s", reason());
        return NULL;
    }
    /* In order of cost, without the finite-field groups that some systems prefer. With TLS 1.2 the curve of a
     * certificate has to be in this list too. */
    (void)SSL_CTX_set1_groups_list(context, "X25519:P-256:P-384:P-521:X448");
    SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_IGNORE_UNEXPECTED_EOF |
                                     SSL_OP_ENABLE_KTLS);
    if (settings->no_kernel) {
        SSL_CTX_clear_options(context, SSL_OP_ENABLE_KTLS);
    }
    /* Idle connections hold no buffers. What did not fit into the socket may lie elsewhere at the next try. */
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    /* Sessions are resumed by tickets, which the clients store, so the server needs no session cache. */
    (void)SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    (void)SSL_CTX_set_num_tickets(context, 1);
    if (accepting) {
        verify = settings->client_auth == TLS_CLIENT_AUTH_NONE        ? SSL_VERIFY_NONE
                 : settings->client_auth == TLS_CLIENT_AUTH_REQUESTED ? SSL_VERIFY_PEER
                                                                      : SSL_VERIFY_PEER |
                                                                            SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
        (void)SSL_CTX_set_session_id_context(context, (const unsigned char *)"millrace", 8);
        (void)SSL_CTX_set_session_ticket_cb(context, ticket_issued, ticket_presented, NULL);
    }
    SSL_CTX_set_verify(context, verify, NULL);
    if (material->certificates.data != NULL) {
        status = use_identity(context, settings, material, problem);
    }
    if (status == STATUS_OK && verify != SSL_VERIFY_NONE) {
        status = use_authorities(context, settings, material, problem);
    }
    if (status == STATUS_OK) {
        status = use_ciphers(context, settings, problem);
    }
    if (status != STATUS_OK) {
        SSL_CTX_free(context);
        return NULL;
    }
    return context;
}

static enum status refuse_store(enum store_result result, const struct tls_source *source, bool identity,
                                char problem[TLS_PROBLEM_MAX])
{
    const char *password = identity ? "ssl.keystore.password" : "ssl.truststore.password";

    switch (result) {
    case STORE_OK:
        return STATUS_OK;
    case STORE_UNSUPPORTED:
        return refuse(problem, source, "the store's format or cipher is not supported: convert it to PKCS12 with a "
                                       "current keytool -importkeystore");
    case STORE_NEEDS_PASSWORD:
        return refuse(problem, source, "the store is encrypted: set %s", password);
    case STORE_WRONG_PASSWORD:
        return refuse(problem, source, "%s is wrong, or the store was modified", password);
    case STORE_WRONG_KEY_PASSWORD:
        return refuse(problem, source, "neither ssl.key.password nor %s decrypts the private key", password);
    case STORE_NO_KEY:
        return refuse(problem, source, "the store has no private key with a certificate");
    case STORE_NO_CERTIFICATE:
        return refuse(problem, source, "the store has no trusted certificate");
    case STORE_DAMAGED:
        break;
    }
    return refuse(problem, source, "the file is corrupt, or is not PEM, PKCS12 or JKS");
}

/* If `*contents` is a PKCS12 or JKS store, points it at the PEM that the store holds. `*pem` then owns that text, and
 * the caller frees it whatever the result. */
static enum status open_store(const struct tls_settings *settings, const struct tls_source *source,
                              struct space *contents, BIO **pem, char problem[TLS_PROBLEM_MAX])
{
    const struct store_request request = {.identity = source != &settings->authorities,
                                          .password = source->password,
                                          .key_password = settings->key_password};
    const struct bytes store = bytes_of(contents->data, contents->size);
    enum store_result result;
    char *text = NULL;

    if (!store_is_recognized(store)) {
        return STATUS_OK;
    }
    *pem = BIO_new(BIO_s_secmem());
    result = *pem != NULL ? store_to_pem(store, &request, *pem) : STORE_DAMAGED;
    if (result == STORE_OK) {
        contents->size = (size_t)BIO_get_mem_data(*pem, &text);
        contents->data = (uint8_t *)text;
    }
    return refuse_store(result, source, request.identity, problem);
}

static enum status build_from_pem(const struct tls_settings *settings, const struct tls_material *material,
                                  struct tls_contexts *contexts, char problem[TLS_PROBLEM_MAX])
{
    X509 *own;

    if (settings->accepts && material->certificates.data == NULL) {
        return refuse(problem, &settings->certificates,
                      "must be set: a TLS listener requires a private key and a certificate");
    }
    if (material->certificates.data != NULL && material->key.data == NULL) {
        return refuse(problem, &settings->key, "must be set: a certificate requires its private key");
    }
    if (settings->accepts) {
        contexts->accepting = make(settings, material, true, problem);
    }
    if (!settings->accepts || contexts->accepting != NULL) {
        contexts->calling = make(settings, material, false, problem);
    }
    if (contexts->calling == NULL) {
        tls_contexts_free(contexts);
        return STATUS_INVALID;
    }
    own = SSL_CTX_get0_certificate(contexts->calling);
    if (own != NULL) {
        contexts->expires_ms = end_of_identity(contexts->calling, own);
        contexts->subject = tls_principal_of(own);
        contexts->servers_only = X509_check_purpose(own, X509_PURPOSE_SSL_CLIENT, 0) != 1;
    }
    return STATUS_OK;
}

enum status tls_contexts_build(const struct tls_settings *settings, const struct tls_material *material,
                               struct tls_contexts *contexts, char problem[TLS_PROBLEM_MAX])
{
    struct tls_material pem = *material;
    BIO *owners[3] = {NULL};
    enum status status;

    *contexts = (struct tls_contexts){.expires_ms = INT64_MAX};
    status = open_store(settings, &settings->key, &pem.key, &owners[0], problem);
    if (status == STATUS_OK) {
        status = open_store(settings, &settings->certificates, &pem.certificates, &owners[1], problem);
    }
    if (status == STATUS_OK) {
        status = open_store(settings, &settings->authorities, &pem.authorities, &owners[2], problem);
    }
    if (status == STATUS_OK) {
        status = build_from_pem(settings, &pem, contexts, problem);
    }
    for (size_t i = 0; i < ARRAY_COUNT(owners); i++) {
        BIO_free(owners[i]);
    }
    return status;
}

void tls_contexts_free(struct tls_contexts *contexts)
{
    memory_free(contexts->subject);
    SSL_CTX_free(contexts->accepting);
    SSL_CTX_free(contexts->calling);
    *contexts = (struct tls_contexts){0};
}
