/* The TLS part of a stream. Private to common/runtime.
 *
 *     SHAKING   the handshake, a step at a time on workers: the loop only watches the socket
 *     OPEN      records are decrypted and encrypted on the loop, a limited amount per iteration; file ranges are
 *               read first, by a worker if they are not in the page cache
 *
 * With kernel TLS, an open stream sends like a plaintext one. */
#ifndef RUNTIME_SECURE_H
#define RUNTIME_SECURE_H

#include "common/runtime/stream.h"

/* Enables TLS on the stream. `host` is the server that it connects to; NULL for an accepted connection. */
void secure_attach(struct tcp_stream *stream, struct tls *tls, const char *host);
/* Call when the socket is connected: the stream becomes SHAKING, then OPEN. */
void secure_begin(struct tcp_stream *stream);
/* The socket of a SHAKING stream is ready. */
void secure_handle(struct tcp_stream *stream);
/* Call when a SHAKING stream closes. Releases the socket, at once or after the worker's step. */
void secure_stop(struct tcp_stream *stream);
/* Call when an OPEN stream closes. Sends close_notify, unless a record is partly sent. */
void secure_end(struct tcp_stream *stream);
/* Puts what was encrypted, but not taken by the system, back among the stream's sends. */
void secure_requeue_sends(struct tcp_stream *stream);
/* Frees the stream's TLS state. */
void secure_detach(struct tcp_stream *stream);
/* The same for an OPEN stream without unsent bytes, except that the session is returned. */
struct tls_session *secure_take_session(struct tcp_stream *stream);
/* Opens a new stream on the socket of such a session, and takes the session. */
void secure_resume(struct tcp_stream *stream, struct tls_session *session);

/* Like recv. After a TLS error it closes the stream and fails with EAGAIN. */
ssize_t secure_receive(struct tcp_stream *stream, void *into, size_t size);
/* Call after secure_receive. Schedules another read if the session may have buffered bytes, which polling misses. */
void secure_read_more(struct tcp_stream *stream);
/* Encrypts and writes until everything is sent, the socket is full, or the limit per loop iteration is reached. */
enum write_result secure_write(struct tcp_stream *stream, struct list *taken);
/* Encrypted bytes that the system has not taken. */
size_t secure_unsent(const struct tcp_stream *stream);
/* The kernel encrypts. */
bool secure_uses_ktls(const struct tcp_stream *stream);
/* As stream_subject. */
const char *secure_peer(const struct tcp_stream *stream);

#endif
