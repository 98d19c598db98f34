/* Streams with TLS.
 *
 * Sending: queued data is encrypted piece by piece into a buffer that all streams of the loop share, and sent with
 * one call. The stream stores what the kernel does not accept, and encrypts no more until that has been sent:
 *
 *     sends:   [ taken | encrypted: `sent` | plain: `sends` ]
 *                        its remainder: `left`
 *
 * Handshakes: a worker owns the socket for one step, up to a millisecond; meanwhile the loop neither polls nor
 * closes it. A client's first step uses the private key. It waits in the loop's `hellos` until the workers have room,
 * so later steps and outgoing connections never wait behind more than a few of them. */
#include "common/runtime/secure.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/env/admission.h"
#include "common/tls/session.h"
#include "common/trace/trace.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

/* The most plaintext that is encrypted at once. */
#define PIECE_BYTES (8 * TLS_RECORD_BYTES)
/* One stream's limit per loop iteration, which takes about a tenth of a millisecond. */
#define WRITE_BYTES_PER_TURN (2 * PIECE_BYTES)
/* Limits the TLS protocol messages that are buffered for a peer that does not read them. */
#define LEFT_BYTES_MAX (2 * PIECE_BYTES)
/* The most bytes that a worker prefetches into the page cache at once. */
#define PREFETCH_BYTES ((size_t)1024 * 1024)
/* For a client's first byte, and again for a handshake from its first step. Waiting in `hellos` does not count. */
#define HANDSHAKE_TIMEOUT_NS (10 * NS_PER_SECOND)
/* How often a client in `hellos` is checked for having disconnected. */
#define HELLO_CHECK_NS NS_PER_SECOND
/* While a loop has fewer handshake steps in flight, each first yields the CPU, so that the loop does not wait for a
 * series of them. With more they do not yield: beside a loop that never sleeps, that costs a whole time slice. */
#define YIELDING_STEPS_MAX 128
/* How long a rejected client has to read the TLS alert. */
#define LINGER_NS NS_PER_SECOND
/* The first byte of every client that speaks TLS. */
#define TLS_HANDSHAKE_RECORD 0x16

struct secure_desk {
    uint8_t plain[PIECE_BYTES];
    uint8_t encrypted[TLS_ENCRYPTED_MAX(PIECE_BYTES)];
};

/* A worker's read into the page cache; left behind by a stream that closes. */
struct secure_prefetch {
    struct env_job job;
    struct tcp_stream *stream; /* NULL: it is gone */
    struct file *file;
    uint64_t offset;
    size_t size;
};

struct secure {
    struct tcp_stream *stream;
    struct tls *tls;
    struct tls_session *session; /* NULL before the handshake */
    struct env_job job;          /* the handshake's next step */
    struct list hello_link;      /* in the loop's `hellos` */
    uint64_t hello_ns;           /* since when */
    bool first_step;             /* counted in the loop's `first_steps` */
    bool busy;                   /* a worker has the socket */
    bool yields;                 /* that worker yields the CPU first */
    enum tls_progress progress;
    struct env_timer timer;
    enum status refusal;         /* not OK: why the client was rejected; it is still connected */
    bool more;                   /* the session may have buffered bytes that polling does not show */
    struct list sent;            /* encrypted, but the last byte is not taken */
    uint8_t *left;               /* encrypted bytes that the system did not take; NULL: none */
    size_t left_at;
    size_t left_size;
    struct secure_prefetch *prefetch; /* NULL: nothing is waited for */
    char host[];                 /* empty: accepted */
};

static struct secure_desk *secure_desk(struct runtime_loop *loop)
{
    if (loop->desk == NULL) {
        loop->desk = memory_alloc(sizeof(*loop->desk));
    }
    return loop->desk;
}

static struct tls_output secure_output(struct secure_desk *desk)
{
    return (struct tls_output){.data = desk->encrypted, .capacity = sizeof(desk->encrypted)};
}

/* --- the handshake --- */

/* Logs for accepted connections only: the owner of an outgoing one gets the reason when its stream closes. */
static void secure_log_refusal(const struct secure *secure, const char *why)
{
    struct address own = {.size = sizeof(own.as)};
    char text[ADDRESS_TEXT_MAX] = "";

    if (secure->host[0] != '\0' || (secure->session != NULL && tls_session_why(secure->session) == STATUS_END)) {
        return; /* an outgoing connection, or the client has disconnected by itself */
    }
    if (getsockname(secure->stream->descriptor, &own.as.any, &own.size) == 0) {
        address_format(&own, text);
    }
    trace_info("tls_refused", T_TEXT("peer", secure->stream->peer), T_TEXT("listener", text), T_TEXT("why", why));
}

/* Rejects a client. Its input is read and discarded until it disconnects: closing with unread input would reset the
 * connection, and the client could lose the alert that gives the reason. */
static void secure_refuse(struct secure *secure, enum status why, const char *text)
{
    struct tcp_stream *stream = secure->stream;

    secure_log_refusal(secure, text);
    if (secure->host[0] != '\0') {
        stream_shut(stream, why);
        return;
    }
    secure->refusal = why;
    (void)shutdown(stream->descriptor, SHUT_WR);
    env_timer_start(&stream->loop->env, &secure->timer, LINGER_NS);
    stream->reading = true;
    stream_watch(stream);
}

static void secure_discard_input(struct secure *secure)
{
    struct tcp_stream *stream = secure->stream;
    struct secure_desk *desk = secure_desk(stream->loop);
    const ssize_t got = recv(stream->descriptor, desk->plain, sizeof(desk->plain), 0);

    if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR)) {
        stream_shut(stream, secure->refusal);
    }
}

/* Also while the client's bytes are still unread. */
static bool secure_peer_has_left(const struct secure *secure)
{
    struct pollfd watched = {.fd = secure->stream->descriptor, .events = POLLRDHUP};

    return poll(&watched, 1, 0) > 0;
}

static void secure_timed_out(void *context)
{
    struct secure *secure = context;

    if (!list_empty(&secure->hello_link)) {
        if (secure_peer_has_left(secure)) {
            stream_shut(secure->stream, STATUS_END);
        } else {
            env_timer_start(&secure->stream->loop->env, &secure->timer, HELLO_CHECK_NS);
        }
        return;
    }
    if (secure->refusal != STATUS_OK) {
        stream_shut(secure->stream, secure->refusal);
        return;
    }
    secure_log_refusal(secure, "the TLS handshake timed out");
    stream_shut(secure->stream, STATUS_TIMEOUT);
}

/* On a worker. */
static void secure_step(struct env_job *job)
{
    struct secure *secure = CONTAINER_OF(job, struct secure, job);
    const int descriptor = secure->stream->descriptor;

    if (secure->yields) {
        env_give_way(job->env);
    }
    if (secure->session == NULL) {
        secure->session = secure->host[0] == '\0' ? tls_session_accept(secure->tls, descriptor)
                                                  : tls_session_connect(secure->tls, descriptor, secure->host);
    }
    secure->progress = secure->session != NULL ? tls_session_handshake(secure->session) : TLS_FAILED;
}

static void secure_start_step(struct secure *secure)
{
    struct runtime_loop *loop = secure->stream->loop;

    secure->busy = true;
    secure->yields = loop->shake_steps <= YIELDING_STEPS_MAX;
    env_submit(&loop->env, ENV_LANE_HANDSHAKE, &secure->job);
}

/* Starts first steps while the workers have room. One is in flight even if other loops fill the lane, because only the
 * end of a step calls this again. */
static void secure_admit(struct runtime_loop *loop)
{
    while (!list_empty(&loop->hellos) &&
           (loop->first_steps == 0 || workers_have_room(loop->workers, ENV_LANE_HANDSHAKE))) {
        struct secure *secure = LIST_ENTRY(loop->hellos.next, struct secure, hello_link);

        if (admission_is_overloaded(&loop->env, secure->hello_ns)) {
            secure = LIST_ENTRY(loop->hellos.previous, struct secure, hello_link);
            if (secure_peer_has_left(secure)) {
                stream_shut(secure->stream, STATUS_END);
                continue;
            }
        }
        list_remove(&secure->hello_link);
        secure->first_step = true;
        loop->first_steps++;
        env_timer_start(&loop->env, &secure->timer, HANDSHAKE_TIMEOUT_NS);
        secure_start_step(secure);
    }
}

static void secure_stepped(struct env_job *job)
{
    struct secure *secure = CONTAINER_OF(job, struct secure, job);
    struct tcp_stream *stream = secure->stream;

    secure->busy = false;
    stream->loop->shake_steps--;
    stream->loop->first_steps -= secure->first_step ? 1 : 0;
    secure->first_step = false;
    secure_admit(stream->loop);
    if (stream->state == STREAM_CLOSING) {
        stream_unbind(stream);
        return;
    }
    switch (secure->progress) {
    case TLS_DONE:
        env_timer_stop(&stream->loop->env, &secure->timer);
        stream_open(stream, secure->host[0] != '\0');
        break;
    case TLS_WANTS_READ:
        stream->reading = true;
        stream_watch(stream);
        break;
    case TLS_WANTS_WRITE:
        stream->waiting = true;
        stream_watch(stream);
        break;
    case TLS_FAILED:
        secure_refuse(secure, secure->session != NULL ? tls_session_why(secure->session) : STATUS_TLS_FAILED,
                      secure->session != NULL ? tls_session_problem(secure->session) : "out of memory");
        break;
    }
}

static void secure_submit(struct secure *secure)
{
    struct tcp_stream *stream = secure->stream;
    struct runtime_loop *loop = stream->loop;

    loop->shake_steps++;
    stream->reading = false;
    stream->waiting = false;
    stream_watch(stream);
    secure->job.work = secure_step;
    secure->job.done = secure_stepped;
    if (secure->host[0] != '\0' || secure->session != NULL) {
        secure_start_step(secure);
        return;
    }
    ASSERT(list_empty(&secure->hello_link));
    secure->hello_ns = env_now_ns(&loop->env);
    list_append(&loop->hellos, &secure->hello_link);
    env_timer_start(&loop->env, &secure->timer, HELLO_CHECK_NS);
    secure_admit(loop);
}

void secure_attach(struct tcp_stream *stream, struct tls *tls, const char *host)
{
    const size_t size = host != NULL ? strlen(host) + 1 : 1;
    struct secure *secure = memory_alloc_zero(1, sizeof(*secure) + size);

    secure->stream = stream;
    secure->tls = tls;
    memcpy(secure->host, host != NULL ? host : "", size);
    env_timer_init(&secure->timer, secure_timed_out, secure);
    list_init(&secure->hello_link);
    list_init(&secure->sent);
    stream->secure = secure;
}

void secure_begin(struct tcp_stream *stream)
{
    struct secure *secure = stream->secure;

    stream->state = STREAM_SHAKING;
    env_timer_start(&stream->loop->env, &secure->timer, HANDSHAKE_TIMEOUT_NS);
    if (secure->host[0] != '\0') {
        secure_submit(secure);
        return;
    }
    stream->reading = true;
    stream_watch(stream);
}

/* Checks that the client starts with TLS. A plaintext client gets no alert, which it would read as a frame size. False:
 * the stream has ended or was rejected, or no byte has arrived yet. */
static bool secure_peek_hello(struct secure *secure)
{
    struct tcp_stream *stream = secure->stream;
    uint8_t first;
    const ssize_t got = recv(stream->descriptor, &first, 1, MSG_PEEK);

    if (got < 0) {
        if (errno != EAGAIN && errno != EINTR) {
            stream_shut(stream, status_from_errno(errno));
        }
        return false;
    }
    if (got == 0) {
        stream_shut(stream, STATUS_END);
        return false;
    }
    if (first != TLS_HANDSHAKE_RECORD) {
        secure_refuse(secure, STATUS_NO_TLS,
                      "the listener requires TLS but the client does not use it: check security.protocol");
        return false;
    }
    return true;
}

void secure_handle(struct tcp_stream *stream)
{
    struct secure *secure = stream->secure;

    if (secure->refusal != STATUS_OK) {
        secure_discard_input(secure);
    } else if (!secure->busy && (secure->host[0] != '\0' || secure->session != NULL || secure_peek_hello(secure))) {
        secure_submit(secure);
    }
}

/* --- the end --- */

void secure_stop(struct tcp_stream *stream)
{
    struct secure *secure = stream->secure;

    env_timer_stop(&stream->loop->env, &secure->timer);
    if (!list_empty(&secure->hello_link)) {
        list_remove(&secure->hello_link);
        stream->loop->shake_steps--;
    }
    if (secure->busy) {
        turn_event_cancel(&stream->event);
        (void)shutdown(stream->descriptor, SHUT_RDWR);
    } else {
        stream_unbind(stream);
    }
}

void secure_end(struct tcp_stream *stream)
{
    struct secure *secure = stream->secure;
    struct tls_output output = secure_output(secure_desk(stream->loop));

    if (secure->left == NULL) {
        tls_session_end(secure->session, &output);
        if (output.used > 0) {
            (void)!send(stream->descriptor, output.data, output.used, MSG_NOSIGNAL | MSG_DONTWAIT);
        }
    }
}

void secure_requeue_sends(struct tcp_stream *stream)
{
    list_move_all(&stream->secure->sent, &stream->sends);
    list_move_all(&stream->sends, &stream->secure->sent);
}

void secure_detach(struct tcp_stream *stream)
{
    struct secure *secure = stream->secure;

    if (secure->prefetch != NULL) {
        secure->prefetch->stream = NULL;
    }
    tls_session_free(secure->session);
    memory_free(secure->left);
    memory_free(secure);
    stream->secure = NULL;
}

/* --- moving to another loop --- */

struct tls_session *secure_take_session(struct tcp_stream *stream)
{
    struct tls_session *session = stream->secure->session;

    ASSERT(stream->secure->left == NULL && list_empty(&stream->secure->sent));
    stream->secure->session = NULL;
    secure_detach(stream);
    return session;
}

void secure_resume(struct tcp_stream *stream, struct tls_session *session)
{
    secure_attach(stream, NULL, NULL);
    stream->secure->session = session;
    stream->secure->more = true;
    stream_open(stream, false);
    secure_read_more(stream);
}

/* --- receiving --- */

/* Queues messages that TLS itself produced during a read; they are sent before the next encrypted data. */
static void secure_queue_output(struct secure *secure, const struct tls_output *output)
{
    struct tcp_stream *stream = secure->stream;

    if (output->used == 0) {
        return;
    }
    if (secure->left_size + output->used > LEFT_BYTES_MAX) {
        stream_shut(stream, STATUS_TLS_FAILED);
        return;
    }
    secure->left = memory_resize(secure->left, secure->left_at + secure->left_size + output->used, 1);
    memcpy(secure->left + secure->left_at + secure->left_size, output->data, output->used);
    secure->left_size += output->used;
    if (!stream->waiting) {
        turn_event_queue(&stream->loop->flush, &stream->flush);
    }
}

ssize_t secure_receive(struct tcp_stream *stream, void *into, size_t size)
{
    struct secure *secure = stream->secure;
    struct tls_output output = secure_output(secure_desk(stream->loop));
    size_t got;
    const enum tls_progress progress = tls_session_read(secure->session, into, size, &got, &output);

    secure->more = progress == TLS_DONE || (progress == TLS_FAILED && got > 0);
    if (got > 0) {
        secure_queue_output(secure, &output);
        return (ssize_t)got;
    }
    if (progress == TLS_FAILED && tls_session_why(secure->session) == STATUS_END) {
        return 0;
    }
    if (progress == TLS_FAILED) {
        secure_log_refusal(secure, tls_session_problem(secure->session));
        stream_shut(stream, tls_session_why(secure->session));
    } else {
        secure_queue_output(secure, &output);
    }
    errno = EAGAIN;
    return -1;
}

void secure_read_more(struct tcp_stream *stream)
{
    if (stream->secure->more) {
        stream->events |= UV_READABLE;
        turn_event_queue(&stream->loop->ready, &stream->event);
    }
}

/* --- sending --- */

static void prefetch_work(struct env_job *job)
{
    const struct secure_prefetch *prefetch = CONTAINER_OF(job, struct secure_prefetch, job);

    file_warm(prefetch->file, prefetch->offset, prefetch->size);
}

static void prefetch_done(struct env_job *job)
{
    struct secure_prefetch *prefetch = CONTAINER_OF(job, struct secure_prefetch, job);
    struct tcp_stream *stream = prefetch->stream;

    file_unref(prefetch->file);
    memory_free(prefetch);
    if (stream == NULL) {
        return;
    }
    stream->secure->prefetch = NULL;
    if (stream->state == STREAM_OPEN && !stream->waiting) {
        turn_event_queue(&stream->loop->flush, &stream->flush);
    }
}

static void prefetch_start(struct secure *secure, const struct send_part *part)
{
    struct secure_prefetch *prefetch = memory_alloc_zero(1, sizeof(*prefetch));

    *prefetch = (struct secure_prefetch){
        .job = {.work = prefetch_work, .done = prefetch_done},
        .stream = secure->stream,
        .file = file_ref(part->file),
        .offset = part->offset,
        .size = part->size < PREFETCH_BYTES ? part->size : PREFETCH_BYTES,
    };
    secure->prefetch = prefetch;
    env_submit_to(&secure->stream->loop->env, ENV_LANE_READ, part->file->drive, &prefetch->job);
}

/* Adds bytes of `part` to the piece that is being gathered in `plain`. OK: all that fit, or all there is. */
static enum status secure_take(const struct send_part *part, uint8_t *plain, size_t *size)
{
    const size_t room = PIECE_BYTES - *size;
    const size_t wanted = part->size < room ? part->size : room;
    size_t got = wanted;

    if (part->file == NULL) {
        memcpy(plain + *size, part->data, wanted);
    } else {
        const enum status status = file_read_cached(part->file, part->offset, plain + *size, wanted, &got);

        if (status != STATUS_OK || got < wanted) {
            if (status != STATUS_COLD) {
                file_suspect(part->file);
            }
            /* The file is shorter than the size announced to the peer, so the connection has to be closed. */
            return status != STATUS_OK ? status : STATUS_IO;
        }
    }
    *size += got;
    return STATUS_OK;
}

/* The next plaintext to send: a large part in place, or else a piece gathered in `plain`. OK with an empty piece:
 * nothing is left, or a worker is prefetching the data. */
static enum status secure_gather(struct secure *secure, uint8_t *plain, struct bytes *piece)
{
    struct tcp_stream *stream = secure->stream;
    size_t first = stream->part;
    size_t size = 0;

    LIST_EACH(link, &stream->sends) {
        const struct send *send = LIST_ENTRY(link, struct send, link);

        for (size_t i = first; i < send->part_count; i++) {
            const struct send_part *part = &send->parts[i];
            enum status status;

            if (size == 0 && part->file == NULL && part->size >= TLS_RECORD_BYTES) {
                *piece = bytes_of(part->data, part->size < PIECE_BYTES ? part->size : PIECE_BYTES);
                return STATUS_OK;
            }
            status = part->size > 0 ? secure_take(part, plain, &size) : STATUS_OK;
            if (status == STATUS_COLD && size == 0) {
                prefetch_start(secure, part);
            }
            *piece = bytes_of(plain, size);
            if (status != STATUS_OK || size == PIECE_BYTES) {
                return size > 0 || status == STATUS_COLD ? STATUS_OK : status;
            }
        }
        first = 0;
    }
    return STATUS_OK;
}

/* Hands `size` encrypted bytes to the system; `*taken` of them went. What is still to be encrypted shares packets with
 * them: a piece is a little longer than what a packet holds. */
static enum write_result secure_hand_over(const struct tcp_stream *stream, const uint8_t *data, size_t size,
                                          size_t *taken)
{
    const int flags = MSG_NOSIGNAL | (stream->unsent > 0 ? MSG_MORE : 0);
    const ssize_t count = TEMP_FAILURE_RETRY(send(stream->descriptor, data, size, flags));

    *taken = 0;
    if (count < 0) {
        return errno == EAGAIN ? WRITE_WAITS : WRITE_FAILED;
    }
    *taken = (size_t)count;
    return (size_t)count < size ? WRITE_WAITS : WRITE_GOES_ON;
}

/* Sends the encrypted bytes that the kernel did not accept earlier. */
static enum write_result secure_write_left(struct secure *secure)
{
    enum write_result result;
    size_t taken;

    if (secure->left == NULL) {
        return WRITE_GOES_ON;
    }
    result = secure_hand_over(secure->stream, secure->left + secure->left_at, secure->left_size, &taken);
    secure->left_at += taken;
    secure->left_size -= taken;
    if (secure->left_size == 0) {
        memory_free(secure->left);
        secure->left = NULL;
        secure->left_at = 0;
    }
    return result;
}

/* Encrypts `piece` and writes it. */
static enum write_result secure_write_piece(struct secure *secure, struct bytes piece, struct tls_output output)
{
    struct tcp_stream *stream = secure->stream;
    enum write_result result;
    size_t taken;

    if (!tls_session_write(secure->session, piece.data, piece.size, &output)) {
        secure_log_refusal(secure, tls_session_problem(secure->session));
        errno = EIO;
        return WRITE_FAILED;
    }
    stream_consume(stream, piece.size, &secure->sent);
    result = secure_hand_over(stream, output.data, output.used, &taken);
    if (result == WRITE_WAITS) {
        secure->left = memory_copy(output.data + taken, output.used - taken);
        secure->left_at = 0;
        secure->left_size = output.used - taken;
    }
    return result;
}

enum write_result secure_write(struct tcp_stream *stream, struct list *taken)
{
    struct secure *secure = stream->secure;
    struct secure_desk *desk = secure_desk(stream->loop);
    enum write_result result = secure_write_left(secure);
    size_t written = 0;

    while (result == WRITE_GOES_ON && secure->prefetch == NULL && written < WRITE_BYTES_PER_TURN) {
        struct bytes piece = BYTES_NULL;
        const enum status status = secure_gather(secure, desk->plain, &piece);

        if (status != STATUS_OK) {
            errno = EIO;
            return WRITE_FAILED;
        }
        if (piece.size == 0) {
            /* Nothing is left, but perhaps parts without bytes. */
            if (secure->prefetch == NULL) {
                stream_consume(stream, 0, &secure->sent);
            }
            break;
        }
        result = secure_write_piece(secure, piece, secure_output(desk));
        written += piece.size;
    }
    if (result == WRITE_GOES_ON) {
        list_move_all(taken, &secure->sent);
    }
    return result == WRITE_GOES_ON && secure->prefetch != NULL ? WRITE_RESTS : result;
}

size_t secure_unsent(const struct tcp_stream *stream)
{
    return stream->secure->left_size;
}

bool secure_uses_ktls(const struct tcp_stream *stream)
{
    return tls_session_uses_ktls(stream->secure->session);
}

const char *secure_peer(const struct tcp_stream *stream)
{
    return stream->secure->session != NULL ? tls_session_peer(stream->secure->session) : NULL;
}
