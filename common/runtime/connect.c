/* Connecting: look the name up on a worker unless it is an address, then try its addresses one after the other. */
#include "common/runtime/secure.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/env/socket_limits.h"
#include "common/runtime/descriptors.h"
#include "common/runtime/host_cache.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <unistd.h>

/* For an address that says nothing, while there are others: whoever connects gives up after a few seconds, and would
 * begin with the same one again. The last has as long as he waits. */
#define CONNECT_PATIENCE_NS NS_PER_SECOND
/* How long a connection attempt waits for its lookup before it tries the last known addresses. */
#define LOOKUP_WAIT_NS (250 * NS_PER_MS)
/* The same for a reconnection to an address that was in use a moment ago. The peer allows only a few round trips for
 * it before it takes this server for dead. */
#define LOOKUP_WAIT_AGAIN_NS (2 * NS_PER_MS)
#define LOST_PEER_NS NS_PER_SECOND
/* NATs and load balancers forget a connection after a few idle minutes; the system's first probe comes after hours. */
#define KEEPALIVE_IDLE_SECONDS 60
#define KEEPALIVE_INTERVAL_SECONDS 10

/* What a stream needs until it is open. Belongs to the stream. */
struct connect_plan {
    struct env_timer patience;
    struct env_timer lookup_timer;
    struct tcp_stream *stream;
    struct host_lookup *lookup; /* in flight, or NULL */
    enum status status;         /* of the look-up, then of the last attempt */
    struct host_addresses addresses;
    size_t next;
};

/* Belongs to its job, and outlives a plan that stops waiting for it. */
struct host_lookup {
    struct env_job job;
    struct connect_plan *plan; /* NULL once abandoned; for the loop only */
    atomic_bool abandoned;     /* for the worker */
    struct host_cache *cache;
    enum status status;
    struct host_addresses addresses;
    uint16_t port;
    char host[NET_HOST_MAX + 1];
};

static void connect_leave_lookup(struct connect_plan *plan)
{
    env_timer_stop(&plan->stream->loop->env, &plan->lookup_timer);
    if (plan->lookup != NULL) {
        plan->lookup->plan = NULL;
        atomic_store(&plan->lookup->abandoned, true);
        plan->lookup = NULL;
    }
}

void connect_forget(struct tcp_stream *stream)
{
    struct connect_plan *plan = stream->plan;

    if (plan == NULL) {
        return;
    }
    stream->plan = NULL;
    env_timer_stop(&stream->loop->env, &plan->patience);
    connect_leave_lookup(plan);
    memory_free(plan);
}

/* On a worker. While a name server is silent, a lookup takes longer than a connection attempt waits. Lookups that were
 * abandoned before they began are skipped, or they would pile up before the next attempt and the end of the process.
 * The result of one that has begun goes to the cache, where the next attempt finds it. */
static void connect_resolve(struct env_job *job)
{
    struct host_lookup *lookup = CONTAINER_OF(job, struct host_lookup, job);
    struct host_addresses *found = &lookup->addresses;

    if (atomic_load(&lookup->abandoned)) {
        return;
    }
    lookup->status = address_resolve(lookup->host, lookup->port, found->items, HOST_ADDRESSES_MAX, &found->count);
    if (lookup->status == STATUS_OK || lookup->status == STATUS_UNKNOWN_HOST) {
        host_cache_store(lookup->cache, lookup->host, lookup->port, found);
    } else {
        /* No name server has answered, which says nothing about the host. */
        (void)host_cache_find(lookup->cache, lookup->host, lookup->port, found);
    }
}

static void connect_resolved(struct env_job *job)
{
    struct host_lookup *lookup = CONTAINER_OF(job, struct host_lookup, job);
    struct connect_plan *plan = lookup->plan;

    if (plan != NULL) {
        plan->status = lookup->status;
        plan->addresses = lookup->addresses;
        connect_leave_lookup(plan);
        connect_next(plan->stream);
    }
    memory_free(lookup);
}

/* The lookup is slow. The timer repeats because the lookup of an earlier attempt may fill the cache first. */
static void connect_try_cache(void *context)
{
    struct connect_plan *plan = context;

    if (host_cache_find(plan->lookup->cache, plan->lookup->host, plan->lookup->port, &plan->addresses)) {
        connect_leave_lookup(plan);
        connect_next(plan->stream);
    } else {
        env_timer_start(&plan->stream->loop->env, &plan->lookup_timer, LOOKUP_WAIT_NS);
    }
}

void connect_note_lost(const struct tcp_stream *stream)
{
    struct runtime_loop *loop = stream->loop;
    struct lost_peer *lost = &loop->lost_peers[loop->lost_count++ % ARRAY_COUNT(loop->lost_peers)];

    (void)snprintf(lost->text, sizeof(lost->text), "%s", stream->peer);
    lost->until_ns = env_now_ns(&loop->env) + LOST_PEER_NS;
}

static uint64_t connect_lookup_wait_ns(struct runtime_loop *loop, const char *host, uint16_t port)
{
    struct host_addresses known = {.count = 0};
    char text[ADDRESS_TEXT_MAX];

    (void)host_cache_find(workers_host_cache(loop->workers), host, port, &known);
    for (size_t i = 0; i < known.count; i++) {
        address_format(&known.items[i], text);
        for (size_t k = 0; k < ARRAY_COUNT(loop->lost_peers); k++) {
            struct lost_peer *lost = &loop->lost_peers[k];

            if (env_now_ns(&loop->env) < lost->until_ns && strcmp(lost->text, text) == 0) {
                lost->until_ns = 0; /* if this attempt fails, the host may have moved */
                return LOOKUP_WAIT_AGAIN_NS;
            }
        }
    }
    return LOOKUP_WAIT_NS;
}

static void connect_begin_lookup(struct connect_plan *plan, const char *host, uint16_t port)
{
    struct runtime_loop *loop = plan->stream->loop;
    struct host_lookup *lookup = memory_alloc_zero(1, sizeof(*lookup));

    lookup->plan = plan;
    lookup->cache = workers_host_cache(loop->workers);
    lookup->port = port;
    memcpy(lookup->host, host, strlen(host) + 1);
    lookup->job.work = connect_resolve;
    lookup->job.done = connect_resolved;
    plan->lookup = lookup;
    env_submit(&loop->env, ENV_LANE_LOOKUP, &lookup->job);
    env_timer_start(&loop->env, &plan->lookup_timer, connect_lookup_wait_ns(loop, host, port));
}

/* A shorter time of the system's is kept. */
static void connect_limit_option(int descriptor, int option, int seconds)
{
    int present = 0;
    socklen_t size = sizeof(present);

    if (getsockopt(descriptor, IPPROTO_TCP, option, &present, &size) != 0 || present > seconds) {
        (void)setsockopt(descriptor, IPPROTO_TCP, option, &seconds, sizeof(seconds));
    }
}

void connect_tune_socket(int descriptor)
{
    static const int one = 1;
    static const int unsent_max = SOCKET_UNSENT_BYTES_MAX;

    (void)setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    (void)setsockopt(descriptor, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_max, sizeof(unsent_max));
    (void)setsockopt(descriptor, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof(one));
    connect_limit_option(descriptor, TCP_KEEPIDLE, KEEPALIVE_IDLE_SECONDS);
    connect_limit_option(descriptor, TCP_KEEPINTVL, KEEPALIVE_INTERVAL_SECONDS);
}

/* Starts connecting `stream` to `address`; what follows is told by its events. */
static enum status connect_attempt(struct tcp_stream *stream, const struct address *address)
{
    const int descriptor = socket(address->as.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    enum status status;
    int error = 0;

    if (descriptor < 0) {
        descriptors_note_error(errno);
        return status_from_errno(errno);
    }
    connect_tune_socket(descriptor);
    if (connect(descriptor, &address->as.any, address->size) != 0) {
        error = errno;
    }
    status = error == 0 || error == EINPROGRESS || error == EINTR ? stream_bind(stream, descriptor)
                                                                  : status_from_errno(error);
    if (status != STATUS_OK) {
        (void)close(descriptor);
        return status;
    }
    stream->state = STREAM_CONNECTING;
    if (error == 0) {
        turn_event_queue(&stream->loop->ready, &stream->event);
    } else {
        stream_watch(stream);
    }
    return STATUS_OK;
}

void connect_next(struct tcp_stream *stream)
{
    struct connect_plan *plan = stream->plan;

    ASSERT(stream->state == STREAM_UNBOUND);
    while (plan->next < plan->addresses.count) {
        plan->status = connect_attempt(stream, &plan->addresses.items[plan->next++]);
        if (plan->status == STATUS_OK) {
            if (plan->next < plan->addresses.count) {
                env_timer_start(&stream->loop->env, &plan->patience, CONNECT_PATIENCE_NS);
            }
            return;
        }
    }
    stream_shut(stream, plan->status);
}

/* The present attempt has failed: on with the next address, once libuv has let go. */
static void connect_fail(struct tcp_stream *stream, enum status why)
{
    env_timer_stop(&stream->loop->env, &stream->plan->patience);
    stream->plan->status = why;
    stream->state = STREAM_RETRYING;
    stream_unbind(stream);
}

static void connect_lose_patience(void *context)
{
    connect_fail(context, STATUS_TIMEOUT);
}

/* TCP can connect a port of this machine's ephemeral range to itself if nobody listens there. */
static bool connect_is_to_itself(int descriptor, const struct address *peer)
{
    struct address own = {.size = sizeof(own.as)};

    return getsockname(descriptor, &own.as.any, &own.size) == 0 && address_equal(&own, peer);
}

void connect_decide(struct tcp_stream *stream)
{
    struct address peer = {.size = sizeof(peer.as)};
    int error = 0;
    socklen_t size = sizeof(error);

    if (getsockopt(stream->descriptor, SOL_SOCKET, SO_ERROR, &error, &size) != 0) {
        error = errno;
    }
    if (error == 0 && getpeername(stream->descriptor, &peer.as.any, &peer.size) != 0) {
        if (errno == ENOTCONN) {
            /* A false alarm: it still connects. */
            stream_watch(stream);
            return;
        }
        error = errno;
    }
    if (error == 0 && connect_is_to_itself(stream->descriptor, &peer)) {
        error = ECONNREFUSED;
    }
    if (error != 0) {
        connect_fail(stream, status_from_errno(error));
        return;
    }
    address_format(&peer, stream->peer);
    if (stream->secure != NULL) {
        connect_forget(stream);
        secure_begin(stream);
        return;
    }
    stream_open(stream, true);
}

struct stream *connect_start_secured(struct net *net, const char *host, uint16_t port, struct tls *tls,
                                     const struct stream_handler *handler, void *context)
{
    struct runtime_loop *loop = loop_of_net(net);
    struct tcp_stream *stream = stream_create(loop, handler, context, NET_ADDRESS_TEXT_MAX);
    struct connect_plan *plan = memory_alloc_zero(1, sizeof(*plan));

    loop_assert_owned(loop);
    if (tls != NULL) {
        secure_attach(stream, tls, host);
    }
    stream->plan = plan;
    env_timer_init(&plan->patience, connect_lose_patience, stream);
    env_timer_init(&plan->lookup_timer, connect_try_cache, plan);
    plan->stream = stream;
    plan->status = STATUS_UNREACHABLE;
    snprintf(stream->peer, NET_ADDRESS_TEXT_MAX, strchr(host, ':') != NULL ? "[%s]:%u" : "%s:%u", host, port);
    if (strlen(host) > NET_HOST_MAX) {
        stream_shut(stream, STATUS_UNREACHABLE);
    } else if (address_parse(host, port, &plan->addresses.items[0])) {
        plan->addresses.count = 1;
        connect_next(stream);
    } else {
        stream->named = true;
        connect_begin_lookup(plan, host, port);
    }
    return &stream->base;
}

struct stream *connect_start(struct net *net, const char *host, uint16_t port, const struct stream_handler *handler,
                             void *context)
{
    return connect_start_secured(net, host, port, NULL, handler, context);
}
