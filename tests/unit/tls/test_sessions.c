/* Our accepting side against a plain OpenSSL client, in one thread on a socket pair. The test owns the clock, and can
 * make a session believe that the kernel encrypts; no kernel TLS is used. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/tls/context.h"
#include "common/tls/session.h"

#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <signal.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define LONG_S 3600
#define SHORT_S 600
#define DATA_BYTES ((size_t)32 * 1024)

static time_t clock_offset_s;
static bool kernel_encrypts;

/* Replaces the C library's function, for OpenSSL too. */
time_t time(time_t *into) /* NOLINT(readability-inconsistent-declaration-parameter-name) */
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    if (into != NULL) {
        *into = now.tv_sec + clock_offset_s;
    }
    return now.tv_sec + clock_offset_s;
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names for --wrap */
long __real_BIO_ctrl(BIO *bio, int command, long number, void *pointer);
long __wrap_BIO_ctrl(BIO *bio, int command, long number, void *pointer);

long __wrap_BIO_ctrl(BIO *bio, int command, long number, void *pointer)
{
    return command == BIO_CTRL_GET_KTLS_SEND ? kernel_encrypts : __real_BIO_ctrl(bio, command, number, pointer);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

struct identity {
    EVP_PKEY *key;
    X509 *certificate;
};

struct fixture {
    struct identity identities[8];
    size_t identity_count;
    const struct identity *root;
    struct tls_settings settings;
    struct tls *tls;
    struct tls_session *session;
    SSL_CTX *context; /* of the client */
    SSL *client;
    int sockets[2];
};

struct profile {
    const char *name;         /* NULL: an empty subject */
    const char *curve;        /* NULL: P-256 */
    const char *alternatives; /* in the syntax of OpenSSL's configuration, as is `usage` */
    const char *usage;
    bool authority;
    long life_s; /* 0: LONG_S */
};

static void extend(X509 *certificate, int kind, const char *value)
{
    X509_EXTENSION *extension = value != NULL ? X509V3_EXT_conf_nid(NULL, NULL, kind, value) : NULL;

    assert_true(value == NULL || (extension != NULL && X509_add_ext(certificate, extension, -1) == 1));
    X509_EXTENSION_free(extension);
}

static const struct identity *issue(struct fixture *fixture, const struct identity *issuer, struct profile profile)
{
    struct identity *identity = &fixture->identities[fixture->identity_count++];
    X509 *certificate = X509_new();
    X509_NAME *subject = X509_NAME_new();

    *identity = (struct identity){EVP_EC_gen(profile.curve != NULL ? profile.curve : "P-256"), certificate};
    issuer = issuer != NULL ? issuer : identity;
    assert_int_equal(X509_set_version(certificate, 2), 1);
    assert_non_null(X509_gmtime_adj(X509_getm_notBefore(certificate), -LONG_S));
    assert_non_null(X509_gmtime_adj(X509_getm_notAfter(certificate), profile.life_s != 0 ? profile.life_s : LONG_S));
    assert_true(profile.name == NULL ||
                X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, (const uint8_t *)profile.name, -1, -1, 0));
    assert_int_equal(X509_set_subject_name(certificate, subject), 1);
    X509_NAME_free(subject);
    assert_int_equal(X509_set_issuer_name(certificate, X509_get_subject_name(issuer->certificate)), 1);
    assert_int_equal(X509_set_pubkey(certificate, identity->key), 1);
    extend(certificate, NID_basic_constraints, profile.authority ? "critical,CA:TRUE" : NULL);
    extend(certificate, NID_subject_alt_name, profile.alternatives);
    extend(certificate, NID_ext_key_usage, profile.usage);
    assert_true(X509_sign(certificate, issuer->key, EVP_sha256()) > 0);
    return identity;
}

static struct string pem_of(const struct identity *identity, BIO *pem)
{
    char *data;
    long size;

    assert_int_equal(PEM_write_bio_PrivateKey(pem, identity->key, NULL, NULL, 0, NULL, NULL), 1);
    assert_int_equal(PEM_write_bio_X509(pem, identity->certificate), 1);
    size = BIO_get_mem_data(pem, &data);
    return (struct string){data, (size_t)size};
}

static enum status serve(struct fixture *fixture, const struct identity *own, const struct identity *trusted)
{
    BIO *pems[] = {BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem())};
    char problem[TLS_PROBLEM_MAX];
    enum status status;

    fixture->settings.key.text = pem_of(own, pems[0]);
    fixture->settings.certificates.text = fixture->settings.key.text;
    fixture->settings.authorities.text = pem_of(trusted, pems[1]);
    tls_destroy(fixture->tls);
    status = tls_create(NULL, &fixture->settings, &fixture->tls, problem);
    BIO_free(pems[0]);
    BIO_free(pems[1]);
    return status;
}

static void show(struct fixture *fixture, const struct identity *identity)
{
    assert_int_equal(SSL_CTX_use_certificate(fixture->context, identity->certificate), 1);
    assert_int_equal(SSL_CTX_use_PrivateKey(fixture->context, identity->key), 1);
}

static void disconnect(struct fixture *fixture)
{
    if (fixture->client != NULL) {
        SSL_set_shutdown(fixture->client, SSL_SENT_SHUTDOWN); /* keeps its session resumable */
        SSL_free(fixture->client);
        tls_session_free(fixture->session);
        (void)close(fixture->sockets[0]);
        (void)close(fixture->sockets[1]);
        fixture->client = NULL;
    }
}

/* Whether the server completes a handshake. `resume`: the client offers the ticket of its previous connection. */
static bool connects(struct fixture *fixture, bool resume)
{
    SSL *client = SSL_new(fixture->context);
    enum tls_progress progress = TLS_WANTS_READ;
    uint8_t byte;

    assert_true(!resume || SSL_set_session(client, SSL_get_session(fixture->client)) == 1);
    disconnect(fixture);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fixture->sockets), 0);
    fixture->session = tls_session_accept(fixture->tls, fixture->sockets[0]);
    fixture->client = client;
    assert_int_equal(SSL_set_fd(client, fixture->sockets[1]), 1);
    for (int i = 0; i < 10 && progress == TLS_WANTS_READ; i++) {
        (void)SSL_connect(client);
        progress = tls_session_handshake(fixture->session);
    }
    (void)SSL_read(client, &byte, 1); /* takes in the rest of the handshake, and the ticket */
    return progress == TLS_DONE;
}

static void assert_server_sends(struct fixture *fixture)
{
    static uint8_t data[DATA_BYTES] = "sent";
    static uint8_t received[DATA_BYTES];
    static uint8_t encrypted[TLS_ENCRYPTED_MAX(DATA_BYTES)];
    struct tls_output output = {.data = encrypted, .capacity = sizeof(encrypted)};

    assert_true(tls_session_write(fixture->session, data, sizeof(data), &output));
    assert_int_equal(write(fixture->sockets[0], encrypted, output.used), output.used);
    for (size_t size = 0, got = 0; size < sizeof(data); size += got) {
        assert_int_equal(SSL_read_ex(fixture->client, received + size, sizeof(received) - size, &got), 1);
    }
    assert_memory_equal(received, data, sizeof(data));
}

/* The client changes its keys, then sends a word; the result of the read that delivers it. */
static enum tls_progress update_keys(struct fixture *fixture, int type)
{
    uint8_t encrypted[TLS_ENCRYPTED_MAX(0)];
    struct tls_output output = {.data = encrypted, .capacity = sizeof(encrypted)};
    enum tls_progress progress;
    char word[8];
    size_t got;

    assert_int_equal(SSL_key_update(fixture->client, type), 1);
    assert_int_equal(SSL_write(fixture->client, "word", 4), 4);
    progress = tls_session_read(fixture->session, word, sizeof(word), &got, &output);
    assert_int_equal(write(fixture->sockets[0], encrypted, output.used), output.used);
    assert_int_equal(got, 4);
    assert_memory_equal(word, "word", 4);
    return progress;
}

static int setup(void **state)
{
    static struct fixture fixture;

    clock_offset_s = 0;
    kernel_encrypts = false;
    fixture = (struct fixture){
        .settings = {.accepts = true, .old_version = true, .new_version = true},
        .context = SSL_CTX_new(TLS_client_method()),
    };
    fixture.settings.client_auth = TLS_CLIENT_AUTH_REQUESTED;
    fixture.root = issue(&fixture, NULL, (struct profile){.name = "root", .authority = true});
    *state = &fixture;
    return serve(&fixture, fixture.root, fixture.root) == STATUS_OK ? 0 : -1;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    disconnect(fixture);
    tls_destroy(fixture->tls);
    SSL_CTX_free(fixture->context);
    for (size_t i = 0; i < fixture->identity_count; i++) {
        EVP_PKEY_free(fixture->identities[i].key);
        X509_free(fixture->identities[i].certificate);
    }
    return 0;
}

static void a_version_without_a_listed_suite_is_not_spoken(void **state)
{
    const struct string old[] = {STRING("TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"),
                                 STRING("TLS_EMPTY_RENEGOTIATION_INFO_SCSV")};
    const struct string new[] = {STRING("TLS_AES_128_GCM_SHA256")};
    struct fixture *fixture = *state;

    fixture->settings.ciphers = old;
    fixture->settings.cipher_count = ARRAY_COUNT(old);
    assert_int_equal(serve(fixture, fixture->root, fixture->root), STATUS_OK);
    assert_true(connects(fixture, false));
    assert_string_equal(SSL_get_cipher_name(fixture->client), "ECDHE-ECDSA-AES128-GCM-SHA256");
    fixture->settings.ciphers = new;
    fixture->settings.cipher_count = ARRAY_COUNT(new);
    assert_int_equal(serve(fixture, fixture->root, fixture->root), STATUS_OK);
    assert_true(connects(fixture, false));
    assert_int_equal(SSL_CTX_set_max_proto_version(fixture->context, TLS1_2_VERSION), 1);
    assert_false(connects(fixture, false));
    fixture->settings.new_version = false;
    assert_int_equal(serve(fixture, fixture->root, fixture->root), STATUS_INVALID);
}

static void an_intermediate_authority_is_an_anchor_for_its_own_certificates_only(void **state)
{
    struct fixture *fixture = *state;
    const struct identity *issuing = issue(fixture, fixture->root, (struct profile){.name = "i", .authority = true});

    assert_int_equal(serve(fixture, fixture->root, issuing), STATUS_OK);
    show(fixture, issue(fixture, issuing, (struct profile){.name = "alice"}));
    assert_true(connects(fixture, false));
    assert_string_equal(tls_session_peer(fixture->session), "CN=alice");
    show(fixture, issue(fixture, fixture->root, (struct profile){.name = "bob"}));
    assert_false(connects(fixture, false));
}

static void keys_on_p521_work_with_tls_1_2(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(SSL_CTX_set_max_proto_version(fixture->context, TLS1_2_VERSION), 1);
    show(fixture, issue(fixture, fixture->root, (struct profile){.name = "alice", .curve = "P-521"}));
    assert_true(connects(fixture, false));
    assert_string_equal(tls_session_peer(fixture->session), "CN=alice");
}

static void a_certificate_without_a_subject_has_a_principal(void **state)
{
    struct fixture *fixture = *state;
    const struct identity *named =
        issue(fixture, fixture->root, (struct profile){.alternatives = "DNS:a.example,IP:::1,URI:x:a;b"});

    assert_int_equal(serve(fixture, named, fixture->root), STATUS_OK);
    show(fixture, named);
    assert_true(connects(fixture, false));
    assert_string_equal(tls_session_peer(fixture->session), "SAN=DNS:a.example,IP:::1,URI:x:a\\3Bb");
    assert_true(tls_is_own_subject(fixture->tls, string_of(tls_session_peer(fixture->session))));
    show(fixture, issue(fixture, fixture->root, (struct profile){.alternatives = "DNS:a.example,RID:1.2.3"}));
    assert_true(connects(fixture, false));
    assert_memory_equal(tls_session_peer(fixture->session), "fingerprint=", 12);
    assert_false(tls_is_own_subject(fixture->tls, string_of(tls_session_peer(fixture->session))));
}

static void a_certificate_for_servers_only_is_recognized(void **state)
{
    struct fixture *fixture = *state;
    const struct identity *own = issue(fixture, fixture->root, (struct profile){.name = "s", .usage = "serverAuth"});

    assert_false(tls_is_for_servers_only(fixture->tls));
    assert_int_equal(serve(fixture, own, fixture->root), STATUS_OK);
    assert_true(tls_is_for_servers_only(fixture->tls));
}

static void assert_resumes_until_expiry(struct fixture *fixture)
{
    for (int version = TLS1_2_VERSION; version <= TLS1_3_VERSION; version++) {
        clock_offset_s = 0;
        assert_int_equal(SSL_CTX_set_max_proto_version(fixture->context, version), 1);
        assert_true(connects(fixture, false));
        for (int i = 0; i < 2; i++) {
            assert_true(connects(fixture, true));
            assert_true(SSL_session_reused(fixture->client));
            assert_string_equal(tls_session_peer(fixture->session), "CN=alice");
        }
        clock_offset_s = SHORT_S + 1;
        assert_false(connects(fixture, true));
        assert_int_equal(tls_session_why(fixture->session), STATUS_EXPIRED);
    }
    clock_offset_s = 0;
}

static void a_ticket_expires_with_the_clients_chain(void **state)
{
    struct fixture *fixture = *state;
    const struct identity *issuing =
        issue(fixture, fixture->root, (struct profile){.name = "i", .authority = true, .life_s = SHORT_S});

    show(fixture, issue(fixture, fixture->root, (struct profile){.name = "alice", .life_s = SHORT_S}));
    assert_resumes_until_expiry(fixture);
    show(fixture, issue(fixture, issuing, (struct profile){.name = "alice"}));
    assert_int_equal(SSL_CTX_add1_chain_cert(fixture->context, issuing->certificate), 1);
    assert_resumes_until_expiry(fixture);
}

static void the_smallest_records_fit_the_output(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(SSL_CTX_set_tlsext_max_fragment_length(fixture->context, TLSEXT_max_fragment_length_512), 1);
    assert_true(connects(fixture, false));
    assert_server_sends(fixture);
}

static void both_sides_change_their_keys_on_request(void **state)
{
    struct fixture *fixture = *state;

    assert_true(connects(fixture, false));
    for (int i = 0; i < 2; i++) {
        assert_int_equal(update_keys(fixture, SSL_KEY_UPDATE_REQUESTED), TLS_WANTS_READ);
        assert_server_sends(fixture);
    }
}

static void a_request_for_new_keys_ends_a_session_that_the_kernel_encrypts(void **state)
{
    struct fixture *fixture = *state;
    char byte;
    size_t got;

    kernel_encrypts = true;
    assert_true(connects(fixture, false));
    if (!tls_session_uses_ktls(fixture->session)) {
        skip(); /* OpenSSL was built without kernel TLS */
    }
    assert_int_equal(update_keys(fixture, SSL_KEY_UPDATE_NOT_REQUESTED), TLS_WANTS_READ);
    assert_int_equal(update_keys(fixture, SSL_KEY_UPDATE_REQUESTED), TLS_FAILED);
    assert_int_equal(tls_session_read(fixture->session, &byte, 1, &got, NULL), TLS_FAILED);
    assert_non_null(strstr(tls_session_problem(fixture->session), "KeyUpdate"));
}

static void kernel_tls_can_be_switched_off(void **state)
{
    struct fixture *fixture = *state;

    for (int off = 0; off < 2; off++) {
        SSL *ssl;

        fixture->settings.no_kernel = off != 0;
        assert_int_equal(serve(fixture, fixture->root, fixture->root), STATUS_OK);
        ssl = tls_new_session(fixture->tls, true);
        assert_int_equal((SSL_get_options(ssl) & SSL_OP_ENABLE_KTLS) == 0, off);
        SSL_free(ssl);
        assert_true(connects(fixture, false));
        assert_server_sends(fixture);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_version_without_a_listed_suite_is_not_spoken),
        TEST(an_intermediate_authority_is_an_anchor_for_its_own_certificates_only),
        TEST(keys_on_p521_work_with_tls_1_2),
        TEST(a_certificate_without_a_subject_has_a_principal),
        TEST(a_certificate_for_servers_only_is_recognized),
        TEST(a_ticket_expires_with_the_clients_chain),
        TEST(the_smallest_records_fit_the_output),
        TEST(both_sides_change_their_keys_on_request),
        TEST(kernel_tls_can_be_switched_off),
        TEST(a_request_for_new_keys_ends_a_session_that_the_kernel_encrypts),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
