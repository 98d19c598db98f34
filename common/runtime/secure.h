/* What a stream with TLS has beside the others. Private to common/runtime.
 *
 *     SHAKING   the handshake, a step at a time on workers: the loop only watches the socket
 *     OPEN      records are decrypted and encrypted on the loop, a part of them a turn; parts of files are read
 *               first, by a worker if they are not in memory
 *
 * Where the kernel encrypts, an open stream sends as if it was plain. */
#ifndef RUNTIME_SECURE_H
#define RUNTIME_SECURE_H

#include "common/runtime/stream.h"

/* The stream will have TLS. `host`: whom it connects to; NULL: it was accepted. */
void secure_attach(struct tcp_stream *stream, struct tls *tls, const char *host);
/* The socket is there: the stream begins to be SHAKING, then OPEN. */
void secure_begin(struct tcp_stream *stream);
/* The socket of a SHAKING stream is ready. */
void secure_handle(struct tcp_stream *stream);
/* The stream was SHAKING and closes: it lets go of the socket, perhaps later. */
void secure_stop(struct tcp_stream *stream);
/* It was OPEN and closes: says farewell, if nothing is half sent. */
void secure_end(struct tcp_stream *stream);
/* Puts what was encrypted, but not taken by the system, back among the stream's sends. */
void secure_requeue_sends(struct tcp_stream *stream);
/* When the stream is gone. */
void secure_detach(struct tcp_stream *stream);

/* As recv. If the stream cannot go on it is closed, and there is nothing (EAGAIN). */
ssize_t secure_receive(struct tcp_stream *stream, void *into, size_t size);
/* After that: if there are bytes that the socket will not tell of, the stream's turn comes again. */
void secure_read_more(struct tcp_stream *stream);
/* Encrypts and writes until everything is taken, the system has enough, or the turn's share is used up. */
enum write_result secure_write(struct tcp_stream *stream, struct list *taken);
/* Encrypted bytes that the system has not taken. */
size_t secure_unsent(const struct tcp_stream *stream);
/* The kernel encrypts. */
bool secure_uses_ktls(const struct tcp_stream *stream);
/* As stream_subject. */
const char *secure_peer(const struct tcp_stream *stream);

#endif
