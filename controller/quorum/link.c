/* Outgoing connections between controllers. */
#include "controller/quorum/link.h"

#include "common/base/assert.h"
#include "common/base/backoff.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/rpc/client/client_authenticator.h"
#include "common/trace/trace.h"

#include <stdio.h>

/* So long the receiver of a snapshot has to write it before it gets another. */
#define LINK_INSTALL_NS NS_PER_SECOND
#define LINK_BACKOFF_MIN_NS (20 * NS_PER_MS)
#define LINK_BACKOFF_MAX_NS NS_PER_SECOND
/* Connecting, not getting rid of any byte, or hearing nothing, for this long: the connection is given up. */
#define LINK_PATIENCE_NS (5 * NS_PER_SECOND)
#define LINK_CHECK_NS NS_PER_SECOND
/* When the log first says that connections fail, and how often after that. */
#define LINK_WARN_FIRST_NS (3 * NS_PER_SECOND)
#define LINK_WARN_AGAIN_NS (30 * NS_PER_SECOND)
/* A connection that lasted this long has worked, even if nothing was sent: a silent voter is given up sooner. */
#define LINK_WORKED_NS (2 * LINK_PATIENCE_NS)
#define LINK_QUEUE_BYTES_MAX ((size_t)32 * 1024 * 1024)
/* A snapshot that takes longer is overtaken by a newer one: meanwhile the log grows. */
#define LINK_SNAPSHOT_PATIENCE_NS (300 * NS_PER_SECOND)
/* Before the connection is up only the newest messages are worth anything. */
#define LINK_CLOSED_BYTES_MAX THRESHOLD("quorum.closed_link_bytes", (size_t)256 * 1024, 200, 2000)

const uint8_t quorum_preamble[QUORUM_PREAMBLE_SIZE] = {'M', 'L', 'R', 'A', 'F', 'T', 0, 1};

/* One connection's life. It outlives the link until the stream says that it is closed. */
struct link_stream {
    struct link *link; /* NULL: the link went away */
    struct stream *stream;
    bool timed_out;    /* we closed it because nothing moved */
    bool redirected;   /* we closed it because the voter has another address */
    uint8_t byte;      /* nothing is ever received here */
};

struct link_frame {
    struct send send;
    struct send_part part;
    struct buffer data;
    struct link_stream *owner; /* set when it was given to the stream */
    uint64_t ticket;
    bool chunk;
};

static void link_connect(void *context);
static void link_snapshot_next(struct link *link);

static void link_frame_free(struct link_frame *frame)
{
    buffer_deinit(&frame->data);
    memory_free(frame);
}

static void link_drop_held(struct link *link)
{
    struct list *first;

    while ((first = list_take_first(&link->held)) != NULL) {
        struct link_frame *frame = LIST_ENTRY(first, struct link_frame, send.link);

        link->queued_bytes -= frame->data.size;
        link_frame_free(frame);
    }
}

void link_init(struct link *link, struct env *env, struct edge_identity identity, const struct quorum_voter *voter,
               void (*met)(void *context), void *context)
{
    *link = (struct link){.env = env,
                          .identity = identity,
                          .voter = *voter,
                          .other = *voter,
                          .met = met,
                          .context = context,
                          .backoff_ns = LINK_BACKOFF_MIN_NS};
    env_timer_init(&link->timer, link_connect, link);
    list_init(&link->held);
}

void link_deinit(struct link *link)
{
    link->closed = true;
    env_timer_stop(link->env, &link->timer);
    link_drop_held(link);
    link_stop_snapshot(link);
    if (link->stream != NULL) {
        link->stream->link = NULL;
        stream_close(link->stream->stream);
        link->stream = NULL;
    }
    memory_free(link->subject);
    link->subject = NULL;
    buffer_deinit(&link->hello);
}

static void link_sent(struct send *send, enum status status)
{
    struct link_frame *frame = CONTAINER_OF(send, struct link_frame, send);
    struct link *link = frame->owner->link;

    if (link != NULL && link->stream == frame->owner) {
        link->queued_bytes -= frame->data.size;
        link->sent_ns = env_now_ns(link->env);
        if (frame->chunk) {
            link->snapshot_busy = false;
            if (status == STATUS_OK) {
                link_snapshot_next(link);
            }
        }
    }
    link_frame_free(frame);
}

static void link_give(struct link *link, struct link_frame *frame)
{
    frame->owner = link->stream;
    frame->part = (struct send_part){.data = frame->data.data, .size = frame->data.size};
    frame->send.parts = &frame->part;
    frame->send.part_count = 1;
    frame->send.sent = link_sent;
    link->frames_out++;
    link->bytes_out += frame->data.size;
    stream_send(link->stream->stream, &frame->send);
}

static void link_release(struct link *link)
{
    while (link->open && !list_empty(&link->held)) {
        struct link_frame *frame = LIST_ENTRY(link->held.next, struct link_frame, send.link);

        if (frame->ticket > link->durable_ticket) {
            break;
        }
        list_remove(&frame->send.link);
        link_give(link, frame);
    }
}

static struct link_frame *link_frame_create(struct buffer *data, uint64_t ticket, bool chunk)
{
    struct link_frame *frame = memory_alloc_zero(1, sizeof(*frame));

    frame->data = *data;
    buffer_init(data);
    frame->ticket = ticket;
    frame->chunk = chunk;
    list_init(&frame->send.link);
    return frame;
}

static void link_enqueue(struct link *link, struct link_frame *frame)
{
    /* While it connects, sent_ns says since when: what is dropped and queued anew does not prolong that. */
    if (link->open && link->queued_bytes == 0) {
        link->sent_ns = env_now_ns(link->env);
    }
    if (link->unanswered_ns == 0) {
        link->unanswered_ns = env_now_ns(link->env);
    }
    link->queued_bytes += frame->data.size;
    list_append(&link->held, &frame->send.link);
    link_release(link);
}

void link_send(struct link *link, struct buffer *frame, uint64_t ticket)
{
    if (!link->open && link->queued_bytes + frame->size > LINK_CLOSED_BYTES_MAX) {
        link_drop_held(link);
    }
    if (link->queued_bytes + frame->size > LINK_QUEUE_BYTES_MAX) {
        buffer_deinit(frame);
        return;
    }
    link_enqueue(link, link_frame_create(frame, ticket, false));
}

void link_heard(struct link *link)
{
    link->unanswered_ns = 0;
    link->heard = true;
    if (link->open) {
        link->failing_ns = 0;
    }
}

void link_retry_now(struct link *link)
{
    if (link->stream == NULL && !link->closed) {
        env_timer_start(link->env, &link->timer, 1);
    }
}

void link_durable(struct link *link, uint64_t ticket)
{
    link->durable_ticket = ticket;
    link_release(link);
}

/* Ahead of the frames that are held. */
static void link_give_copy(struct link *link, struct bytes data)
{
    struct buffer copy = {0};

    if (link->queued_bytes == 0) {
        link->sent_ns = env_now_ns(link->env);
    }
    buffer_append(&copy, data.data, data.size);
    link->queued_bytes += data.size;
    link_give(link, link_frame_create(&copy, 0, false));
}

void link_greet(struct link *link, struct bytes hello, bool again)
{
    const bool changed = hello.size != link->hello.size ||
                         (hello.size > 0 && memcmp(hello.data, link->hello.data, hello.size) != 0);

    buffer_clear(&link->hello);
    if (hello.size == 0) {
        return;
    }
    buffer_append(&link->hello, hello.data, hello.size);
    if (link->open && (changed || again)) {
        link_give_copy(link, hello);
    }
}

static void link_know(struct link *link, const char *subject)
{
    if (subject != NULL && (link->subject == NULL || strcmp(link->subject, subject) != 0)) {
        memory_free(link->subject);
        link->subject = memory_copy_text(subject, strlen(subject));
    }
}

static void link_opened(void *context)
{
    struct link_stream *stream = context;
    struct link *link = stream->link;

    if (link == NULL) {
        return;
    }
    link->open = true;
    link_know(link, stream_subject(stream->stream));
    link->opened_ns = env_now_ns(link->env);
    link->sent_ns = env_now_ns(link->env);
    link_give_copy(link, bytes_of(quorum_preamble, sizeof(quorum_preamble)));
    if (link->hello.size > 0) {
        link_give_copy(link, buffer_bytes(&link->hello));
    }
    link_release(link);
    link_snapshot_next(link);
    link->met(link->context);
}

/* Closes; nothing may be sent until the stream says that it is closed. */
static void link_shut(struct link_stream *stream)
{
    if (stream->link != NULL) {
        stream->link->open = false;
    }
    stream_close(stream->stream);
}

void link_aim(struct link *link, const char *host, uint16_t port)
{
    struct quorum_voter *slot = link->open ? &link->other : &link->voter;

    if (link->voter.port == port && strcmp(link->voter.host, host) == 0) {
        return;
    }
    if (!link->open) {
        link->other = link->voter;
    }
    snprintf(slot->host, sizeof(slot->host), "%s", host);
    slot->port = port;
    link->backoff_ns = LINK_BACKOFF_MIN_NS;
    if (!link->open && link->stream != NULL) {
        link->stream->redirected = true; /* the old address may not even refuse the connection */
        link_shut(link->stream);
    }
}

/* The other side never sends; a byte from it is a mistake that link_received ends. */
static struct space link_space(void *context)
{
    struct link_stream *stream = context;

    return (struct space){&stream->byte, sizeof(stream->byte)};
}

static void link_received(void *context, size_t size)
{
    struct link_stream *stream = context;

    (void)size;
    link_shut(stream);
}

static void link_wait(struct link *link)
{
    env_timer_start(link->env, &link->timer, link->backoff_ns);
    link->backoff_ns = backoff_next(link->backoff_ns, LINK_BACKOFF_MIN_NS, LINK_BACKOFF_MAX_NS);
}

static void link_note_failure(struct link *link, enum status why)
{
    const uint64_t now_ns = env_now_ns(link->env);
    const bool connected = link->opened_ns != 0;
    /* The last frame between two followers is often a vote response, to which nothing comes back. So one timeout after
     * the voter was heard is no failure; a voter that ignores requests times out again. */
    const bool idle = connected && why == STATUS_TIMEOUT && link->heard;

    link->heard = link->heard && !connected;
    if (idle) {
        link->failing_ns = 0;
        return;
    }
    if (link->failing_ns == 0 || (connected && now_ns - link->opened_ns >= LINK_WORKED_NS)) {
        link->failing_ns = connected ? now_ns : link->sent_ns;
    }
    if (now_ns - link->failing_ns < LINK_WARN_FIRST_NS || now_ns < link->warn_ns) {
        return;
    }
    trace_warn("controller_unreachable", T_INT("controller", link->voter.id), T_TEXT("host", link->voter.host),
               T_UINT("port", link->voter.port), T_UINT("seconds", (now_ns - link->failing_ns) / NS_PER_SECOND),
               T_STATUS("why", why),
               T_TEXT("to_do", connected ? "the peer accepts connections but does not respond: check its log, and that "
                                           "it has the same cluster.id and, if set, controller.quorum.voters"
                                         : "check that the peer is running at this address"));
    link->warn_ns = now_ns + LINK_WARN_AGAIN_NS;
}

static void link_stream_closed(void *context, enum status why)
{
    struct link_stream *stream = context;
    struct link *link = stream->link;

    if (link != NULL) {
        link_note_failure(link, stream->timed_out ? STATUS_TIMEOUT : why);
        if (!stream->redirected && (link->opened_ns == 0 || env_now_ns(link->env) - link->opened_ns < LINK_WORKED_NS)) {
            const struct quorum_voter failed = link->voter;

            link->voter = link->other;
            link->other = failed;
        }
        /* What was on its way is lost; what the receiver has of a snapshot too. */
        if (link->opened_ns != 0 && env_now_ns(link->env) - link->opened_ns >= LINK_BACKOFF_MAX_NS) {
            link->backoff_ns = LINK_BACKOFF_MIN_NS;
        }
        link->stream = NULL;
        link->open = false;
        link_drop_held(link);
        link->queued_bytes = 0;
        link->snapshot_offset = 0;
        link->snapshot_busy = false;
        link->snapshot_sent_index = 0;
        link->unanswered_ns = 0;
        link->opened_ns = 0;
        link_wait(link);
    }
    memory_free(stream);
}

static const struct stream_handler link_handler = {
    .opened = link_opened,
    .space = link_space,
    .received = link_received,
    .closed = link_stream_closed,
};

static bool link_is_stuck(const struct link *link, uint64_t now_ns)
{
    if ((!link->open || link->queued_bytes > 0) && now_ns - link->sent_ns >= LINK_PATIENCE_NS) {
        return true;
    }
    return link->open && link->unanswered_ns != 0 && now_ns - link->unanswered_ns >= LINK_PATIENCE_NS;
}

/* The timer: connects, or gives up a connection that leads nowhere. */
static void link_connect(void *context)
{
    struct link *link = context;

    if (link->stream == NULL) {
        link->stream = memory_alloc_zero(1, sizeof(*link->stream));
        link->stream->link = link;
        link->sent_ns = env_now_ns(link->env);
        link->stream->stream = rpc_connect(link->env, link->voter.host, link->voter.port, link->voter.tls,
                                           link->voter.identity, &link_handler, link->stream);
    } else if (link_is_stuck(link, env_now_ns(link->env))) {
        link->stream->timed_out = true;
        link_shut(link->stream);
        return;
    }
    env_timer_start(link->env, &link->timer, LINK_CHECK_NS);
}

void link_send_snapshot(struct link *link, struct snapshot *snapshot, uint64_t term)
{
    const uint64_t now_ns = env_now_ns(link->env);

    if (link->snapshot != NULL && link->snapshot->about.index == snapshot->about.index &&
        link->snapshot_term == term) {
        return;
    }
    /* The library repeats itself until the receiver says that it has begun to write. */
    if (link->snapshot_sent_index == snapshot->about.index && link->snapshot_term == term &&
        now_ns - link->snapshot_sent_ns < LINK_INSTALL_NS) {
        return;
    }
    link_stop_snapshot(link);
    link->snapshot = snapshot_ref(snapshot);
    link->snapshot_term = term;
    if (link->snapshot_begun_index != snapshot->about.index) {
        link->snapshot_begun_index = snapshot->about.index;
        link->snapshot_begun_ns = now_ns;
    }
    link_snapshot_next(link);
}

bool link_holds_snapshot(const struct link *link, bool behind)
{
    return (link->snapshot != NULL || (link->snapshot_sent_index != 0 && behind)) &&
           env_now_ns(link->env) - link->snapshot_begun_ns < LINK_SNAPSHOT_PATIENCE_NS;
}

void link_stop_snapshot(struct link *link)
{
    snapshot_unref(link->snapshot);
    link->snapshot = NULL;
    link->snapshot_offset = 0;
}

/* Queues the next chunk if none is under way. */
static void link_snapshot_next(struct link *link)
{
    const struct snapshot *snapshot = link->snapshot;
    struct edge_message message = {.kind = EDGE_SNAPSHOT_CHUNK};
    struct edge_chunk *chunk = &message.chunk;
    struct buffer frame = {0};
    size_t left;

    if (snapshot == NULL || !link->open || link->snapshot_busy) {
        return;
    }
    left = snapshot->data.size - link->snapshot_offset;
    message.receiver = link->voter.id;
    message.sender_term = link->snapshot_term;
    message.term = link->snapshot_term;
    chunk->last_index = snapshot->about.index;
    chunk->last_term = snapshot->about.term;
    chunk->configuration_index = snapshot->about.configuration_index;
    chunk->total = snapshot->data.size;
    chunk->offset = link->snapshot_offset;
    chunk->crc = snapshot->crc;
    chunk->configuration = buffer_bytes(&snapshot->about.configuration);
    chunk->data = bytes_of(snapshot->data.data + link->snapshot_offset,
                           left < EDGE_CHUNK_BYTES_MAX ? left : EDGE_CHUNK_BYTES_MAX);
    edge_encode(link->identity, &message, &frame);
    link->snapshot_offset += chunk->data.size;
    link->snapshot_busy = true;
    if (link->snapshot_offset == snapshot->data.size) {
        link->snapshot_sent_index = snapshot->about.index;
        link->snapshot_sent_ns = env_now_ns(link->env);
        link_stop_snapshot(link);
    }
    /* The term of a leader is durable since its election. */
    link_enqueue(link, link_frame_create(&frame, 0, true));
}
