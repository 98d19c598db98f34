/* One connection's TLS, on a socket that does not wait.
 *
 *     tls_session_create    at any time
 *     tls_session_handshake     again and again, on a worker: it computes for up to a millisecond
 *     tls_session_read, tls_session_write, tls_session_end     on the connection's loop
 *
 * What is to be sent is encrypted into memory of the caller: so many records leave with one call. Where the kernel
 * encrypts (tls_session_uses_ktls) the caller writes to the socket as if there was no TLS, and never calls
 * tls_session_write. */
#ifndef TLS_SESSION_H
#define TLS_SESSION_H

#include "common/base/status.h"
#include "common/tls/tls.h"

struct tls_session;

/* Plain bytes that one record can have. */
#define TLS_RECORD_BYTES ((size_t)16 * 1024)
/* What a record has beside them, at most. */
#define TLS_RECORD_OVERHEAD ((size_t)256)
/* The smallest limit on a record's plain bytes that a peer can ask for (max_fragment_length, RFC 6066). */
#define TLS_RECORD_BYTES_MIN ((size_t)512)
/* The most that writing `size` plain bytes adds to an output: their records, and a pending KeyUpdate message. */
#define TLS_ENCRYPTED_MAX(size) ((size) + ((size) / TLS_RECORD_BYTES_MIN + 2) * TLS_RECORD_OVERHEAD)

/* Where encrypted bytes go; the session adds to `used`. */
struct tls_output {
    uint8_t *data;
    size_t capacity;
    size_t used;
};

enum tls_progress {
    TLS_DONE,
    TLS_WANTS_READ,  /* the socket has to become readable first */
    TLS_WANTS_WRITE, /* writable */
    TLS_FAILED,      /* see tls_session_why */
};

/* For an accepted connection. `descriptor` is borrowed for the session's life. NULL: no memory. */
struct tls_session *tls_session_accept(struct tls *tls, int descriptor);
/* For one to `host`, a name or an address, which the other side's certificate must be for. */
struct tls_session *tls_session_connect(struct tls *tls, int descriptor, const char *host);
void tls_session_free(struct tls_session *session); /* NULL is allowed */

/* Takes the handshake as far as it gets. */
enum tls_progress tls_session_handshake(struct tls_session *session);
/* What went wrong, in general and in OpenSSL's words; never NULL. */
enum status tls_session_why(const struct tls_session *session);
const char *tls_session_problem(const struct tls_session *session);
/* After the handshake: the subject of the other side's certificate, "CN=node-1,O=Example", as RFC 2253 writes it; for a
 * certificate without a subject, its alternative names (principal.h). NULL: it has shown none. */
const char *tls_session_peer(const struct tls_session *session);
/* The kernel encrypts what is written to the socket. */
bool tls_session_uses_ktls(const struct tls_session *session);

/* Receives and decrypts until `into` is full or the socket is empty. DONE: it is full. WANTS_READ: `*got` bytes came,
 * perhaps none. FAILED with the status END: the peer has closed, after `*got` bytes. TLS protocol messages may be added
 * to `output`. With kernel TLS, a request for new keys fails the session. */
enum tls_progress tls_session_read(struct tls_session *session, void *into, size_t size, size_t *got,
                                   struct tls_output *output);
/* Encrypts all of `data`; `output` must have TLS_ENCRYPTED_MAX(size) bytes free. False: the session cannot go on. */
bool tls_session_write(struct tls_session *session, const void *data, size_t size, struct tls_output *output);
/* Adds the close_notify alert, by which the peer knows that the data was not truncated. */
void tls_session_end(struct tls_session *session, struct tls_output *output);

#endif
