/* Sessions: a handshake on the socket itself, then records into the caller's memory. */
#include "common/tls/session.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/tls/context.h"
#include "common/tls/principal.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>

/* Received at once, if there is so much: two records and what surrounds them. */
#define READ_AHEAD_BYTES ((size_t)40 * 1024)

struct tls_session {
    SSL *ssl;
    BIO_METHOD *method; /* of the output */
    struct tls_output *output; /* while a call is in the session */
    bool connecting;
    enum status why;
    char problem[160];
    char *peer;
};

/* --- the output, as OpenSSL sees it --- */

static int output_write(BIO *bio, const char *data, size_t size, size_t *written)
{
    struct tls_session *session = BIO_get_data(bio);
    struct tls_output *output = session->output;

    if (output == NULL || output->capacity - output->used < size) {
        return 0;
    }
    memcpy(output->data + output->used, data, size);
    output->used += size;
    *written = size;
    return 1;
}

static long output_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

static bool output_install(struct tls_session *session)
{
    BIO *bio;

    session->method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "output");
    if (session->method == NULL || BIO_meth_set_write_ex(session->method, output_write) != 1 ||
        BIO_meth_set_ctrl(session->method, output_control) != 1) {
        return false;
    }
    bio = BIO_new(session->method);
    if (bio == NULL) {
        return false;
    }
    BIO_set_data(bio, session);
    BIO_set_init(bio, 1);
    SSL_set0_wbio(session->ssl, bio);
    return true;
}

/* --- beginning and end --- */

/* OpenSSL hands a direction to the kernel only if its BIO is a socket BIO. Receiving never gets one: a peer may change
 * its keys at any time (KeyUpdate), which the kernel cannot follow before Linux 6.14. Sending gets one from SSL_set_fd
 * only if kernel TLS is allowed, because that call already attaches the kernel's TLS layer to the socket. */
static bool socket_install(SSL *ssl, int descriptor)
{
    BIO *bio;

    if ((SSL_get_options(ssl) & SSL_OP_ENABLE_KTLS) != 0) {
        (void)SSL_set_fd(ssl, descriptor);
    } else {
        bio = BIO_new(BIO_s_socket());
        (void)BIO_set_fd(bio, descriptor, BIO_NOCLOSE);
        SSL_set0_wbio(ssl, bio);
    }
    bio = BIO_new_fd(descriptor, BIO_NOCLOSE);
    SSL_set0_rbio(ssl, bio);
    return bio != NULL && SSL_get_wbio(ssl) != NULL;
}

static struct tls_session *session_create(struct tls *tls, int descriptor, bool accepting)
{
    struct tls_session *session;
    SSL *ssl = tls_new_session(tls, accepting);

    if (ssl == NULL || !socket_install(ssl, descriptor)) {
        SSL_free(ssl);
        ERR_clear_error();
        return NULL;
    }
    session = memory_alloc_zero(1, sizeof(*session));
    session->ssl = ssl;
    session->connecting = !accepting;
    return session;
}

struct tls_session *tls_session_accept(struct tls *tls, int descriptor)
{
    struct tls_session *session = session_create(tls, descriptor, true);

    if (session != NULL) {
        SSL_set_accept_state(session->ssl);
    }
    return session;
}

struct tls_session *tls_session_connect(struct tls *tls, int descriptor, const char *host)
{
    struct tls_session *session = session_create(tls, descriptor, false);
    struct in6_addr address;
    bool is_address;
    bool fits = true;

    if (session == NULL) {
        return NULL;
    }
    SSL_set_connect_state(session->ssl);
    is_address = inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1;
    if (!tls_allows_any_host(tls)) {
        fits = is_address ? X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session->ssl), host) == 1
                          : X509_VERIFY_PARAM_set1_host(SSL_get0_param(session->ssl), host, 0) == 1;
    }
    if (!fits || (!is_address && SSL_set_tlsext_host_name(session->ssl, host) != 1)) {
        tls_session_free(session);
        ERR_clear_error();
        return NULL;
    }
    return session;
}

void tls_session_free(struct tls_session *session)
{
    if (session == NULL) {
        return;
    }
    SSL_free(session->ssl);
    BIO_meth_free(session->method);
    memory_free(session->peer);
    memory_free(session);
}

/* --- what went wrong --- */

static enum status status_of_verification(long result)
{
    switch (result) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
    case X509_V_ERR_CERT_NOT_YET_VALID:
        return STATUS_EXPIRED;
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
        return STATUS_OTHER_HOST;
    default:
        return STATUS_UNTRUSTED;
    }
}

/* Remembers why the session has ended, from OpenSSL's queue of errors, which is empty then. */
static void session_fail(struct tls_session *session, int error, int system_error)
{
    const unsigned long first = ERR_peek_error();
    const long verified = SSL_get_verify_result(session->ssl);
    const char *text = ERR_reason_error_string(first);

    if (ERR_GET_LIB(first) == ERR_LIB_SSL && ERR_GET_REASON(first) == SSL_R_CERTIFICATE_VERIFY_FAILED) {
        session->why = status_of_verification(verified);
        text = X509_verify_cert_error_string(verified);
    } else if (ERR_GET_LIB(first) == ERR_LIB_SSL && ERR_GET_REASON(first) > SSL_AD_REASON_OFFSET) {
        session->why = STATUS_TLS_REFUSED;
        snprintf(session->problem, sizeof(session->problem), "the peer sent a TLS alert: %s",
                 SSL_alert_desc_string_long(ERR_GET_REASON(first) - SSL_AD_REASON_OFFSET));
        ERR_clear_error();
        return;
    } else if (error == SSL_ERROR_ZERO_RETURN || (error == SSL_ERROR_SYSCALL && system_error == 0)) {
        session->why = STATUS_END;
        text = "the peer closed the connection";
    } else if (error == SSL_ERROR_SYSCALL) {
        session->why = status_from_errno(system_error);
        text = strerror(system_error);
    } else if (ERR_GET_LIB(first) == ERR_LIB_SSL && ERR_GET_REASON(first) == SSL_R_WRONG_VERSION_NUMBER) {
        session->why = STATUS_NO_TLS;
    } else {
        session->why = STATUS_TLS_FAILED;
    }
    snprintf(session->problem, sizeof(session->problem), "%s", text != NULL ? text : "unknown");
    ERR_clear_error();
}

/* Translates `done`, the result of an OpenSSL call. */
static enum tls_progress session_progress(struct tls_session *session, int done)
{
    const int system_error = errno;
    const int error = SSL_get_error(session->ssl, done);

    if (error == SSL_ERROR_NONE) {
        return TLS_DONE;
    }
    if (error == SSL_ERROR_WANT_READ) {
        return TLS_WANTS_READ;
    }
    if (error == SSL_ERROR_WANT_WRITE) {
        return TLS_WANTS_WRITE;
    }
    session_fail(session, error, system_error);
    return TLS_FAILED;
}

enum status tls_session_why(const struct tls_session *session)
{
    return session->why;
}

const char *tls_session_problem(const struct tls_session *session)
{
    return session->problem;
}

/* --- the handshake --- */

/* From now on records leave through the caller's memory, unless the kernel makes them. */
static enum tls_progress session_begin(struct tls_session *session)
{
    const X509 *certificate = SSL_get0_peer_certificate(session->ssl);

    session->peer = certificate != NULL ? tls_principal_of(certificate) : NULL;
    if (BIO_get_ktls_send(SSL_get_wbio(session->ssl)) == 0 && !output_install(session)) {
        session->why = STATUS_TLS_FAILED;
        return TLS_FAILED;
    }
    SSL_set_default_read_buffer_len(session->ssl, READ_AHEAD_BYTES);
    SSL_set_read_ahead(session->ssl, 1);
    return TLS_DONE;
}

enum tls_progress tls_session_handshake(struct tls_session *session)
{
    enum tls_progress progress;

    ERR_clear_error();
    errno = 0;
    progress = session_progress(session, SSL_do_handshake(session->ssl));
    if (progress == TLS_DONE) {
        return session_begin(session);
    }
    if (progress == TLS_FAILED && session->connecting &&
        (session->why == STATUS_END || session->why == STATUS_CLOSED) &&
        BIO_number_read(SSL_get_rbio(session->ssl)) == 0) {
        /* No byte came in response to the ClientHello: a server without TLS rejects that as a malformed request. */
        session->why = STATUS_NO_TLS;
    }
    return progress;
}

const char *tls_session_peer(const struct tls_session *session)
{
    return session->peer;
}

bool tls_session_uses_ktls(const struct tls_session *session)
{
    return session->method == NULL;
}

/* --- records --- */

/* A peer's KeyUpdate may request that we change our sending keys too. OpenSSL does so in the next tls_session_write,
 * which never comes where the kernel encrypts, and the kernel's keys cannot be replaced. The session ends rather than
 * go on with keys that the peer considers used up; Kafka's clients reconnect and retry. */
static enum tls_progress session_check_keys(struct tls_session *session, enum tls_progress progress)
{
    if (!tls_session_uses_ktls(session) || SSL_get_key_update_type(session->ssl) == SSL_KEY_UPDATE_NONE) {
        return progress;
    }
    session->why = STATUS_TLS_FAILED;
    snprintf(session->problem, sizeof(session->problem),
             "the peer requested new keys (KeyUpdate), which requires a new connection with kernel TLS: see "
             "ssl.kernel.enable");
    return TLS_FAILED;
}

enum tls_progress tls_session_read(struct tls_session *session, void *into, size_t size, size_t *got,
                                   struct tls_output *output)
{
    enum tls_progress progress = session_check_keys(session, TLS_DONE);

    *got = 0;
    session->output = output;
    ERR_clear_error();
    while (progress == TLS_DONE && *got < size) {
        size_t count = 0;
        int done;

        errno = 0;
        done = SSL_read_ex(session->ssl, (uint8_t *)into + *got, size - *got, &count);
        progress = session_progress(session, done);
        *got += count;
        if (progress == TLS_DONE && count < TLS_RECORD_BYTES && *got < size && SSL_has_pending(session->ssl) == 0) {
            progress = TLS_WANTS_READ; /* the socket is probably empty; if not, the loop's poll reports it */
        }
    }
    session->output = NULL;
    return session_check_keys(session, progress);
}

bool tls_session_write(struct tls_session *session, const void *data, size_t size, struct tls_output *output)
{
    size_t written = 0;
    int done;

    ASSERT(output->capacity - output->used >= TLS_ENCRYPTED_MAX(size));
    session->output = output;
    ERR_clear_error();
    errno = 0;
    done = SSL_write_ex(session->ssl, data, size, &written);
    session->output = NULL;
    if (done != 1) {
        (void)session_progress(session, done);
        return false;
    }
    ASSERT(written == size);
    return true;
}

void tls_session_end(struct tls_session *session, struct tls_output *output)
{
    session->output = output;
    (void)SSL_shutdown(session->ssl);
    session->output = NULL;
    ERR_clear_error();
}
