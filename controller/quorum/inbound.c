/* Connections from other voters. If the controllers use TLS or SASL, raft_open in controller.c has refused every peer
 * that has not authenticated. The voter id that a peer then states is not verified, so what holds is this:
 *
 *     1. Each voter has one connection, and a frame is kept only of those: there are few buffers, whoever connects.
 *     2. The newest connection in a voter's name is his. An honest voter that was put out comes back within a second,
 *        and what he has to say comes with the first bytes. So a liar disturbs him while he goes on connecting, and no
 *        longer; if the older one stayed, a liar who came first would keep him out for good.
 *     3. Who has not said who he is holds a place among a few, until newer ones need it. */
#include "controller/quorum/quorum_state.h"

#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/env/env.h"
#include "common/trace/trace.h"

#define QUORUM_INBOUND_GROW_MAX THRESHOLD("quorum.inbound_kept_bytes", (size_t)64 * 1024, 0, 1000)
/* Connections that have not said yet who sends. Links between followers say nothing for months, so it is not time that
 * ends them, but newer ones. */
#define QUORUM_STRANGERS_MAX 16

void quorum_inbound_shut(struct quorum_inbound *inbound)
{
    if (!inbound->closing) {
        inbound->closing = true;
        inbound->close(inbound->context);
    }
}

static void quorum_limit_strangers(struct quorum *quorum)
{
    struct quorum_inbound *oldest = NULL;
    int count = 0;

    LIST_EACH(link, &quorum->inbounds) {
        struct quorum_inbound *inbound = LIST_ENTRY(link, struct quorum_inbound, link);

        if (inbound->sender == QUORUM_ID_UNKNOWN && !inbound->closing) {
            oldest = oldest != NULL ? oldest : inbound;
            count++;
        }
    }
    if (count > QUORUM_STRANGERS_MAX) {
        quorum_inbound_shut(oldest);
    }
}

struct quorum_inbound *quorum_inbound_open(struct quorum *quorum, void (*close)(void *context), void *context)
{
    struct quorum_inbound *inbound = memory_alloc_zero(1, sizeof(*inbound));

    inbound->quorum = quorum;
    inbound->close = close;
    inbound->context = context;
    inbound->sender = QUORUM_ID_UNKNOWN;
    inbound->lineage = LINEAGE_FIRST;
    list_append(&quorum->inbounds, &inbound->link);
    quorum_limit_strangers(quorum);
    return inbound;
}

/* The end of a voter's connection is the first sign that he is gone. */
static void quorum_inbound_forget(struct quorum_inbound *inbound)
{
    struct quorum *quorum = inbound->quorum;
    struct quorum_peer *peer =
        inbound->sender == QUORUM_ID_UNKNOWN ? NULL : quorum_peer_of(quorum, inbound->sender);

    if (peer == NULL || peer->inbound != inbound) {
        return;
    }
    peer->inbound = NULL;
    peer->greeted_ns = 0;
    peer->announces = false;
    if (!quorum->failed) {
        peers_greet(quorum, false);
        quorum_enter(quorum);
        core_lose_peer(&quorum->core, quorum_now_ms(quorum), peer->id);
        quorum_perform(quorum);
    }
}

/* The first header says who sends; the connection replaces an older one of the same sender (Q11). */
static bool quorum_inbound_identify(struct quorum_inbound *inbound, int32_t sender)
{
    struct quorum *quorum = inbound->quorum;
    struct quorum_peer *peer = quorum_peer_of(quorum, sender);
    struct quorum_inbound *older;

    if (peer == NULL || (inbound->sender != QUORUM_ID_UNKNOWN && inbound->sender != sender) ||
        !peers_admit(quorum, sender, inbound->lineage)) {
        return false;
    }
    if (inbound->sender == QUORUM_ID_UNKNOWN) {
        inbound->sender = sender;
        older = peer->inbound;
        peer->inbound = inbound;
        peer->confirmed_index = 0;
        peer->last_caught_up_ns = 0;
        peer->announces = peer->refused = false;
        peers_greet(quorum, false);
        link_retry_now(&peer->link);
        if (quorum->handler->connected != NULL) {
            quorum->handler->connected(quorum->context, sender);
        }
        if (older != NULL && quorum->options.rules.q11_one_connection) {
            quorum_inbound_shut(older);
        }
    }
    return true;
}

void quorum_refuse_peer(struct quorum *quorum, int32_t id)
{
    struct quorum_peer *peer = quorum_peer_of(quorum, id);

    if (peer != NULL) {
        peer->refused = true;
    }
}

bool quorum_refuses_peer(const struct quorum *quorum, int32_t id)
{
    const struct quorum_peer *peer = quorum_peer_of(quorum, id);

    return peer != NULL && peer->refused && peer->inbound != NULL;
}

/* A hello that is addressed to nobody comes from a bootstrap connection, which must not replace its sender's link. */
static bool quorum_inbound_hello(struct quorum_inbound *inbound, const struct edge_message *message)
{
    struct quorum *quorum = inbound->quorum;

    inbound->lineage = message->hello.lineage;
    inbound->dynamic = message->hello.dynamic;
    return peers_admit(quorum, message->sender, inbound->lineage) && peers_greeted(quorum, message) &&
           (message->receiver == QUORUM_ID_UNKNOWN || quorum_inbound_identify(inbound, message->sender));
}

static bool quorum_inbound_frame(struct quorum_inbound *inbound, struct bytes frame)
{
    struct quorum *quorum = inbound->quorum;
    struct core *core = &quorum->core;
    struct history_announcement announcement;
    struct edge_message message;
    struct quorum_peer *peer;
    bool good;

    if (edge_decode(frame, core->options.limits, &message) != STATUS_OK) {
        return false;
    }
    if (message.kind == EDGE_HELLO) {
        return quorum_inbound_hello(inbound, &message);
    }
    message.dynamic = inbound->dynamic;
    peer = quorum_peer_of(quorum, message.sender);
    if (history_announcement_decode(&message, &announcement)) {
        guard_hear(quorum, peer, announcement);
        return !quorum->failed;
    }
    link_heard(&peer->link);
    /* The connection stays: each new one makes both sides reconnect at once, which would never end. */
    if (!guard_admits(quorum, peer, &message)) {
        edge_message_deinit(&message);
        return true;
    }
    peer->last_contact_ns = env_now_ns(quorum->env);
    quorum_enter(quorum);
    good = core_receive(core, quorum_now_ms(quorum), &message);
    if (!good) {
        trace_error("committed_entry_contradicted", T_INT("controller", message.sender), T_UINT("term", message.term),
                    T_UINT("committed", core->commit_index));
        guard_report_foreign(quorum, message.sender);
    }
    const uint64_t match_index = core_match_index(core, message.sender);

    if (core->leading && message.kind == EDGE_APPEND_RESULT && message.append_result.rejected == 0 &&
        message.append_result.last_index >= match_index) {
        peer->confirmed_index = match_index;
        if (match_index == log_last(&core->log)) {
            peer->last_caught_up_ns = env_now_ns(quorum->env);
        }
    }
    edge_message_deinit(&message);
    if (!quorum->failed) {
        quorum_perform(quorum);
    }
    return good && !quorum->failed;
}

bool quorum_inbound_bytes(struct quorum_inbound *inbound, struct bytes data)
{
    size_t at = 0;
    bool good = true;

    if (inbound->quorum == NULL || inbound->quorum->failed || inbound->closing) {
        return false;
    }
    buffer_append(&inbound->buffer, data.data, data.size);
    while (good && !inbound->closing) {
        const struct bytes rest = {inbound->buffer.data + at, inbound->buffer.size - at};
        size_t size;
        const enum status status = edge_frame_size(inbound->quorum->core.options.identity,
                                                   inbound->quorum->core.options.limits, rest, &size);

        if (status == STATUS_END) {
            break;
        }
        good = status == STATUS_OK &&
               (edge_frame_is_hello(rest) || quorum_inbound_identify(inbound, edge_frame_sender(rest)));
        if (!good || size > rest.size) {
            break;
        }
        inbound->quorum->frames_in++;
        inbound->quorum->bytes_in += size;
        good = quorum_inbound_frame(inbound, bytes_of(rest.data, size));
        at += good ? size : 0;
    }
    inbound->buffer.size -= at;
    if (inbound->buffer.size > 0 && at > 0) {
        memmove(inbound->buffer.data, inbound->buffer.data + at, inbound->buffer.size);
    }
    if (inbound->buffer.size == 0 && inbound->buffer.capacity > QUORUM_INBOUND_GROW_MAX) {
        buffer_deinit(&inbound->buffer);
    }
    return good && !inbound->closing;
}

void quorum_inbound_closed(struct quorum_inbound *inbound)
{
    if (inbound->quorum != NULL) {
        quorum_inbound_forget(inbound);
    }
    list_remove(&inbound->link);
    buffer_deinit(&inbound->buffer);
    memory_free(inbound);
}

void quorum_close_inbounds(struct quorum *quorum)
{
    for (struct list *link; (link = list_take_first(&quorum->inbounds)) != NULL;) {
        struct quorum_inbound *inbound = LIST_ENTRY(link, struct quorum_inbound, link);

        inbound->quorum = NULL;
        quorum_inbound_shut(inbound);
    }
}
