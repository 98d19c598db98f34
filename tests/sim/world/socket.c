/* See socket.h. A connection is freed when both ends are closed: whatever is in flight then, nobody would see. */
#include "tests/sim/world/socket.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/threshold.h"
#include "tests/sim/world/inode.h"
#include "tests/sim/world/listener.h"
#include "tests/sim/world/stream.h"

#include <stdio.h>
#include <string.h>

#define SEGMENT_MOST 16384
#define CAPACITY_SPREAD 15
/* The server hears that a client is gone at most so long after the last request that was held. */
#define LINGER_MOST_NS (500 * NS_PER_MS)
#define BYTES_PER_US 1000

enum segment_kind { SEGMENT_DATA, SEGMENT_END, SEGMENT_RESET };

struct sim_segment {
    struct list link;
    enum segment_kind kind;
    uint64_t arrives_ns;
    size_t start; /* bytes that were read */
    size_t size;
    struct inode_loan loan; /* if the bytes are a file's */
    uint8_t bytes[];
};

static struct sim_socket *socket_peer(struct sim_socket *socket)
{
    struct sim_socket *ends = socket->connection->ends;

    return socket == &ends[0] ? &ends[1] : &ends[0];
}

static void segment_free(struct sim_segment *segment)
{
    list_remove(&segment->loan.link);
    sim_free(segment);
}

static void segments_free(struct list *segments)
{
    struct list *link;

    while ((link = list_take_first(segments)) != NULL) {
        segment_free(LIST_ENTRY(link, struct sim_segment, link));
    }
}

static void socket_drop_flight(struct sim_socket *socket)
{
    sim_event_cancel(socket->connection->world, &socket->arrival);
    segments_free(&socket->flight);
}

static bool socket_has_held(const struct sim_socket *socket)
{
    return socket->held && !list_empty(&socket->flight);
}

static void connection_free(struct sim_connection *connection)
{
    for (int i = 0; i < 2; i++) {
        socket_drop_flight(&connection->ends[i]);
        segments_free(&connection->ends[i].received);
    }
    sim_event_cancel(connection->world, &connection->handshake);
    sim_event_cancel(connection->world, &connection->sever);
    list_remove(&connection->link);
    sim_free(connection);
}

static void socket_tell(struct sim_socket *socket)
{
    if (socket->stream != NULL) {
        stream_notice(socket->stream);
    }
}

static void socket_fail(struct sim_socket *socket, enum status why)
{
    socket_drop_flight(socket);
    if (socket->failed == STATUS_OK) {
        socket->failed = why;
    }
    socket_tell(socket);
}

static void socket_plan_arrival(struct sim_socket *socket)
{
    struct sim_world *world = socket->connection->world;
    const struct sim_segment *first;

    if (list_empty(&socket->flight) || sim_event_scheduled(&socket->arrival)) {
        return;
    }
    first = LIST_ENTRY(socket->flight.next, struct sim_segment, link);
    sim_event_schedule(world, &socket->arrival,
                       first->arrives_ns > world->now_ns ? first->arrives_ns - world->now_ns : 0);
}

static struct sim_segment *socket_launch(struct sim_socket *socket, enum segment_kind kind, const uint8_t *data,
                                         size_t size)
{
    struct sim_world *world = socket->connection->world;
    struct sim_process *to = socket_peer(socket)->host;
    struct sim_segment *segment = sim_alloc(sizeof(*segment) + size);
    uint64_t arrives_ns = world->now_ns + cable_delay_ns(socket->host, to) + size * 1000 / BYTES_PER_US;

    segment->kind = kind;
    segment->size = size;
    list_init(&segment->loan.link);
    if (size > 0) {
        memcpy(segment->bytes, data, size);
        if (cable_corrupts(socket->host, to)) {
            segment->bytes[prng_below(&world->prng, size)] ^= (uint8_t)(1U << prng_below(&world->prng, 8));
        }
    }
    /* One connection keeps its order. */
    arrives_ns = arrives_ns > socket->last_arrival_ns ? arrives_ns : socket->last_arrival_ns + 1;
    segment->arrives_ns = arrives_ns;
    socket->last_arrival_ns = arrives_ns;
    list_append(&socket->flight, &segment->link);
    socket_plan_arrival(socket);
    return segment;
}

static void socket_end(struct sim_socket *socket)
{
    if (socket_has_held(socket)) {
        socket->last_arrival_ns += sim_between(socket->connection->world, 0, LINGER_MOST_NS);
    }
    socket_launch(socket, SEGMENT_END, NULL, 0);
}

/* A reset overtakes and drops what is in flight. On a long link it must not drop an earlier reset, or none would reach
 * a peer that keeps sending. */
static void socket_reset(struct sim_socket *socket)
{
    if (!list_empty(&socket->flight) && layout_distance_ns(socket->host, socket_peer(socket)->host) > 0 &&
        LIST_ENTRY(socket->flight.next, struct sim_segment, link)->kind == SEGMENT_RESET) {
        return;
    }
    socket_drop_flight(socket);
    socket_launch(socket, SEGMENT_RESET, NULL, 0);
}

static void socket_receive(struct sim_socket *socket, struct sim_segment *segment)
{
    struct sim_world *world = socket->connection->world;
    const bool answer = socket->closed && segment->kind != SEGMENT_RESET && !socket_has_held(socket);

    sim_note(world, socket->host->index + UINT64_C(0x5e6), crc32c(segment->bytes, segment->size));
    world->counters.segments++;
    world->counters.bytes += segment->size;
    switch (segment->kind) {
    case SEGMENT_DATA:
        if (!socket->closed && !socket->severed) {
            list_append(&socket->received, &segment->link);
            socket_tell(socket);
            return;
        }
        break;
    case SEGMENT_END:
        socket->ended = true;
        socket_tell(socket);
        break;
    case SEGMENT_RESET:
        if (prng_below(&world->prng, 2) == 0) {
            segments_free(&socket->received);
        }
        socket_fail(socket, STATUS_CLOSED);
        break;
    }
    segment_free(segment);
    if (answer) {
        socket_reset(socket);
    }
}

/* Nothing gets through: later again, unless it has been too long. */
static void socket_stall(struct sim_socket *socket)
{
    struct sim_world *world = socket->connection->world;

    if (socket->stalled_ns == 0) {
        socket->stalled_ns = world->now_ns;
    }
    if (world->now_ns - socket->stalled_ns > world->options.tcp_timeout_ns) {
        socket_fail(socket, STATUS_TIMEOUT);
    } else {
        sim_event_schedule(world, &socket->arrival, cable_retry_ns(world, socket->attempts++));
    }
}

static void socket_arrival(struct sim_event *event)
{
    struct sim_socket *socket = CONTAINER_OF(event, struct sim_socket, arrival);
    struct sim_socket *peer = socket_peer(socket);
    struct sim_segment *segment = LIST_ENTRY(socket->flight.next, struct sim_segment, link);

    if (!cable_open(socket->host, peer->host)) {
        socket_stall(socket);
        return;
    }
    /* A lost acknowledgement is a stall, too, although the segment has arrived. */
    if (cable_open(peer->host, socket->host)) {
        socket->stalled_ns = 0;
        socket->attempts = 0;
    } else if (socket->stalled_ns == 0) {
        socket->stalled_ns = socket->connection->world->now_ns;
    } else if (socket->connection->world->now_ns - socket->stalled_ns >
               socket->connection->world->options.tcp_timeout_ns) {
        socket_fail(socket, STATUS_TIMEOUT);
        return;
    }
    list_remove(&segment->link);
    if (socket->connection->late_request != NULL && socket == &socket->connection->ends[0] &&
        segment->kind == SEGMENT_DATA && (socket->closed || socket->severed) && !peer->closed) {
        sim_reached(socket->connection->world, socket->connection->late_request);
        socket->connection->late_request = NULL;
    }
    socket->held = socket->held && socket->last_arrival_ns > socket->connection->world->now_ns;
    socket_plan_arrival(socket);
    socket_receive(peer, segment);
}

size_t socket_room(const struct sim_socket *socket)
{
    return socket->unread < socket->capacity ? socket->capacity - socket->unread : 0;
}

void socket_send(struct sim_socket *socket, const uint8_t *data, size_t size, struct sim_inode *file, uint64_t offset)
{
    struct prng *prng = &socket->connection->world->prng;

    ASSERT(!socket->closed);
    ASSERT(size <= socket_room(socket));
    socket->unread += size;
    while (size > 0) {
        /* Cut anywhere, now and then into single bytes. */
        const size_t most = prng_below(prng, 32) == 0 ? 8 : SEGMENT_MOST;
        const size_t drawn = 1 + (size_t)prng_below(prng, most);
        const size_t step = drawn < size ? drawn : size;
        struct sim_segment *segment = socket_launch(socket, SEGMENT_DATA, data, step);

        if (file != NULL) {
            segment->loan = (struct inode_loan){.offset = offset, .size = step, .bytes = segment->bytes};
            list_init(&segment->loan.link);
            list_append(&file->loans, &segment->loan.link);
        }
        offset += step;
        data += step;
        size -= step;
    }
}

size_t socket_available(const struct sim_socket *socket)
{
    size_t size = 0;

    LIST_EACH(link, &socket->received) {
        const struct sim_segment *segment = LIST_ENTRY(link, struct sim_segment, link);

        size += segment->size - segment->start;
    }
    return size;
}

size_t socket_read(struct sim_socket *socket, uint8_t *into, size_t size)
{
    struct sim_socket *peer = socket_peer(socket);
    const bool was_full = socket_room(peer) == 0;
    size_t got = 0;

    while (got < size && !list_empty(&socket->received)) {
        struct sim_segment *segment = LIST_ENTRY(socket->received.next, struct sim_segment, link);
        const size_t left = segment->size - segment->start;
        const size_t step = left < size - got ? left : size - got;

        memcpy(into + got, segment->bytes + segment->start, step);
        segment->start += step;
        got += step;
        if (segment->start == segment->size) {
            if (segment->loan.changed) {
                sim_reached(socket->connection->world, "file changed under a response in flight");
            }
            list_remove(&segment->link);
            segment_free(segment);
        }
    }
    peer->unread -= got;
    if (was_full && got > 0) {
        /* The peer's system hears of it by an acknowledgement, which is not simulated as a segment. */
        socket_tell(peer);
    }
    return got;
}

static void socket_init(struct sim_socket *socket, struct sim_connection *connection)
{
    struct sim_world *world = connection->world;

    socket->connection = connection;
    socket->capacity =
        SOCKET_CAPACITY_LEAST + (size_t)prng_below(&world->prng, CAPACITY_SPREAD * SOCKET_CAPACITY_LEAST);
    list_init(&socket->received);
    list_init(&socket->flight);
    sim_event_init(&socket->arrival, socket_arrival);
}

void socket_close(struct sim_socket *socket)
{
    struct sim_connection *connection = socket->connection;
    struct sim_socket *peer = socket_peer(socket);
    const bool unread = !list_empty(&socket->received);

    ASSERT(!socket->closed);
    socket->closed = true;
    socket->stream = NULL;
    segments_free(&socket->received);
    if (socket == &connection->ends[0]) {
        sim_event_cancel(connection->world, &connection->handshake);
    }
    if (peer->host == NULL || peer->closed) {
        connection_free(connection);
    } else if (unread && !socket_has_held(socket)) {
        socket_reset(socket);
    } else if (socket->failed == STATUS_OK) {
        socket_end(socket);
    }
}

/* --- mishaps --- */

static void socket_hold(struct sim_socket *socket, uint64_t delay_ns)
{
    const uint64_t until_ns = socket->connection->world->now_ns + delay_ns;

    if (delay_ns > 0 && until_ns > socket->last_arrival_ns) {
        socket->last_arrival_ns = until_ns;
        socket->held = true;
    }
}

static void connection_sever(struct sim_event *event)
{
    struct sim_connection *connection = CONTAINER_OF(event, struct sim_connection, sever);
    struct sim_socket *client = &connection->ends[0];
    struct sim_socket *server = &connection->ends[1];

    if (client->closed || client->failed != STATUS_OK) {
        return;
    }
    sim_say(connection->world, "%s loses a connection to %s", client->host->name, server->host->name);
    if (connection->lost_response != NULL && !list_empty(&server->flight)) {
        sim_reached(connection->world, connection->lost_response);
    }
    socket_end(client);
    client->severed = true;
    client->failed = STATUS_CLOSED;
    socket_tell(client);
}

void socket_tap(struct sim_socket *socket, struct bytes head)
{
    struct sim_connection *connection = socket->connection;
    struct sim_world *world = connection->world;
    struct sim_socket *server = &connection->ends[1];
    struct sim_mishap mishap;

    if (world->tap.see == NULL || socket == server || socket->failed != STATUS_OK ||
        sim_event_scheduled(&connection->sever)) {
        return;
    }
    mishap = world->tap.see(world->tap.context, socket->host, server->host, head);
    socket_hold(socket, mishap.request_ns);
    socket_hold(server, mishap.response_ns);
    if (mishap.request_ns > 0 || mishap.response_ns > 0) {
        connection->late_request = mishap.request_ns > 0 ? mishap.situation : NULL;
        connection->lost_response = mishap.request_ns > 0 ? NULL : mishap.situation;
    }
    if (mishap.reset_ns > 0) {
        sim_event_schedule(world, &connection->sever, mishap.reset_ns);
    }
}

void sim_tap_set(struct sim_world *world, struct sim_tap tap)
{
    world->tap = tap;
}

void sim_hold_responses(struct sim_process *server, struct sim_process *client, uint64_t delay_ns)
{
    LIST_EACH(link, &server->world->connections) {
        struct sim_socket *ends = LIST_ENTRY(link, struct sim_connection, link)->ends;

        if (ends[0].host == client && ends[1].host == server) {
            socket_hold(&ends[1], delay_ns);
        }
    }
}

static void socket_release(struct sim_socket *socket)
{
    struct sim_world *world = socket->connection->world;

    socket->last_arrival_ns = world->now_ns;
    LIST_EACH(link, &socket->flight) {
        LIST_ENTRY(link, struct sim_segment, link)->arrives_ns = ++socket->last_arrival_ns;
    }
    sim_event_cancel(world, &socket->arrival);
    socket_plan_arrival(socket);
}

void sim_release_held(struct sim_world *world)
{
    LIST_EACH(link, &world->connections) {
        struct sim_socket *ends = LIST_ENTRY(link, struct sim_connection, link)->ends;

        for (int i = 0; i < 2; i++) {
            if (ends[i].held) {
                socket_release(&ends[i]);
            }
        }
    }
}

/* --- the life of a connection --- */

static struct sim_process *connection_target(const struct sim_connection *connection)
{
    static const char *const local[] = {"", "localhost", "127.0.0.1", "0.0.0.0", "::1", "::"};

    for (size_t i = 0; i < ARRAY_COUNT(local); i++) {
        if (strcmp(connection->host, local[i]) == 0) {
            return connection->ends[0].host;
        }
    }
    for (unsigned i = 0; i < connection->world->process_count; i++) {
        struct sim_process *process = connection->world->processes[i];

        if (process->isolated == connection->ends[0].host->isolated &&
            strcmp(process_host(process), connection->host) == 0) {
            return process;
        }
    }
    return NULL;
}

static void handshake_retry(struct sim_connection *connection)
{
    struct sim_world *world = connection->world;
    struct sim_socket *client = &connection->ends[0];

    if (world->now_ns - connection->started_ns > 2 * world->options.tcp_timeout_ns) {
        socket_fail(client, STATUS_TIMEOUT);
        return;
    }
    sim_event_schedule(world, &connection->handshake, NS_PER_SECOND + cable_retry_ns(world, client->attempts++));
}

/* The greeting has arrived at `target`. */
static void handshake_greet(struct sim_connection *connection, struct sim_process *target)
{
    struct sim_world *world = connection->world;
    struct sim_socket *client = &connection->ends[0];
    struct sim_socket *server = &connection->ends[1];
    struct sim_listener *listener = listener_find(target, connection->port);

    if (listener == NULL) {
        socket_fail(client, STATUS_REFUSED);
        return;
    }
    connection->greeted = true;
    world->counters.connections++;
    sim_note(world, client->host->index, target->index);
    server->host = target;
    /* TCP's window grows with the distance, so a distant link carries about as much as a near one. */
    for (int i = 0; i < 2; i++) {
        connection->ends[i].capacity *= 1 + (size_t)(layout_distance_ns(client->host, target) / NS_PER_MS);
    }
    snprintf(server->peer, sizeof(server->peer), "%s:%u", client->host->address,
             30000U + (unsigned)(world->counters.connections % 30000));
    listener_welcome(listener, server);
    sim_event_schedule(world, &connection->handshake,
                       cable_delay_ns(target, client->host) - layout_distance_ns(target, client->host));
}

static void connection_handshake(struct sim_event *event)
{
    struct sim_connection *connection = CONTAINER_OF(event, struct sim_connection, handshake);
    struct sim_socket *client = &connection->ends[0];
    struct sim_process *target = connection->greeted ? connection->ends[1].host : connection_target(connection);

    if (client->failed != STATUS_OK) {
        return;
    }
    if (target == NULL) {
        socket_fail(client, STATUS_UNREACHABLE);
    } else if (!cable_open(client->host, target) || !cable_open(target, client->host) ||
               connection->world->now_ns < target->stale_until_ns) {
        handshake_retry(connection);
    } else if (connection->greeted) {
        stream_connected(client->stream);
    } else {
        handshake_greet(connection, target);
    }
}

struct sim_socket *connection_start(struct sim_process *host, struct sim_stream *stream, const char *name,
                                    uint16_t port)
{
    struct sim_world *world = host->world;
    struct sim_connection *connection = sim_alloc(sizeof(*connection));
    struct sim_process *target;

    connection->world = world;
    connection->started_ns = world->now_ns;
    connection->port = port;
    snprintf(connection->host, sizeof(connection->host), "%s", name);
    for (int i = 0; i < 2; i++) {
        socket_init(&connection->ends[i], connection);
    }
    connection->ends[0].host = host;
    connection->ends[0].stream = stream;
    snprintf(connection->ends[0].peer, sizeof(connection->ends[0].peer), "%s:%u", name, port);
    sim_event_init(&connection->handshake, connection_handshake);
    sim_event_init(&connection->sever, connection_sever);
    list_append(&world->connections, &connection->link);
    target = connection_target(connection);
    target = target != NULL ? target : host;
    /* The distance of the way back passes here too: a server accepts, and a client is refused, after a round trip. */
    sim_event_schedule(world, &connection->handshake, cable_delay_ns(host, target) + layout_distance_ns(target, host));
    return &connection->ends[0];
}

void connection_free_all(struct sim_world *world)
{
    while (!list_empty(&world->connections)) {
        connection_free(LIST_ENTRY(world->connections.next, struct sim_connection, link));
    }
}

/* The machine stopped: nothing leaves any more, and the peers do not know. */
static void socket_silence(struct sim_socket *socket)
{
    struct sim_socket *peer = socket_peer(socket);

    socket->closed = true;
    socket->stream = NULL;
    segments_free(&socket->received);
    socket_drop_flight(socket);
    if (socket == &socket->connection->ends[0]) {
        sim_event_cancel(socket->connection->world, &socket->connection->handshake);
    }
    if (peer->host == NULL || peer->closed) {
        connection_free(socket->connection);
    }
}

void connections_abandon(struct sim_process *process, enum sim_crash how)
{
    struct sim_world *world = process->world;
    struct list *link = world->connections.next;

    while (link != &world->connections) {
        struct sim_connection *connection = LIST_ENTRY(link, struct sim_connection, link);

        link = link->next;
        for (int i = 0; i < 2; i++) {
            struct sim_socket *socket = &connection->ends[i];
            /* If this closes the last end, the connection is gone. */
            const bool last = socket->host != NULL && !socket->closed &&
                              (socket_peer(socket)->host == NULL || socket_peer(socket)->closed);

            if (socket->host != process || socket->closed) {
                continue;
            }
            if (how == SIM_POWER_CUT) {
                socket_silence(socket);
            } else {
                socket_close(socket);
            }
            if (last) {
                break;
            }
        }
    }
}

void sim_reset_connections(struct sim_process *a, struct sim_process *b)
{
    LIST_EACH(link, &a->world->connections) {
        struct sim_connection *connection = LIST_ENTRY(link, struct sim_connection, link);
        struct sim_socket *ends = connection->ends;

        const bool there = ends[0].host == a && ends[1].host == b;
        const bool back = ends[0].host == b && ends[1].host == a;

        if (connection->greeted && (there || back)) {
            socket_fail(&ends[0], STATUS_CLOSED);
            socket_fail(&ends[1], STATUS_CLOSED);
        }
    }
}
