/* One client's connection.
 *
 * Frames are parsed in place. A block is filled from the socket; complete frames in it become requests that hold a
 * reference; a frame that does not fit into the rest of its block moves, as far as it has come, into a new one that is
 * large enough:
 *
 *     [ frame 1 ][ frame 2 ][ half of fram...      ->      [ half of frame 3 .......... room for the rest ]
 *     0        parsed      used         capacity
 *
 * A frame's claimed size is believed at once up to RPC_FRAME_TRUSTED; larger blocks double as the bytes really come. */
#include "common/rpc/server/connection.h"

#include "common/base/assert.h"
#include "common/base/buffer.h"
#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/rpc/server/audit/audit.h"
#include "common/rpc/server/auth/access.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/rpc/server/envelope.h"
#include "common/rpc/server/quota/crowding.h"
#include "common/trace/trace.h"

#include "wire/sasl_authenticate.h"

#include <stdio.h>

#define RPC_FRAME_TRUSTED (2 * 1024 * 1024)
/* Of frames from this size on no receive brings a part that would have to be moved, if it can be foreseen. */
#define RPC_FRAME_ALIGNED_MIN THRESHOLD("rpc.aligned_frame_bytes", (size_t)16 * 1024, 64, 1000)
/* Smaller frames move to their request's arena: thousands of waiting fetches must not hold a receive block each. */
#define RPC_FRAME_COPIED_MAX THRESHOLD("rpc.copied_frame_bytes", 4096, 16, 500)
/* With this much on its way to the client no further request of it is started: answers take memory until they are
 * sent. */
#define RPC_UNSENT_MAX THRESHOLD("rpc.unsent_bytes", 1024 * 1024, 1, 2000)
/* What decoding may allocate beside the frame: structures are larger than the bytes they come from. */
#define RPC_ARENA_BASE (16 * 1024 * 1024)
#define RPC_ARENA_PER_BYTE 16
#define RPC_ARENA_MAX (128 * 1024 * 1024)
/* Topics, partitions, settings... that a request may name, together. What a handler does and takes is in proportion to
 * it, up to a microsecond and 600 bytes for each, and nobody else's turn comes meanwhile. */
#define RPC_REQUEST_ELEMENTS_MAX (1U << 17)
/* Of these a frame that is not small may name so many to be decoded at once; if it turns out to name more, a worker
 * begins anew. */
#define RPC_REQUEST_ELEMENTS_FEW THRESHOLD("rpc.decoded_on_loop", 512, 1, 8)
/* Kafka's request header needs at least key, version and correlation id. */
#define RPC_FRAME_SIZE_MIN 8

static struct space rpc_connection_space(void *context);
static void rpc_connection_received(void *context, size_t size);
static void rpc_connection_closed(void *context, enum status why);

static const struct stream_handler RPC_CONNECTION_HANDLER = {
    .space = rpc_connection_space,
    .received = rpc_connection_received,
    .closed = rpc_connection_closed,
};

static void rpc_connection_resume_later(void *context)
{
    rpc_connection_resume(context);
}

struct rpc_connection *rpc_connection_open(struct rpc_server *server, struct net_accepted *accepted, uint32_t listener,
                                           struct rpc_place *place)
{
    struct rpc_connection *connection = memory_alloc_zero(1, sizeof(*connection));

    connection->server = server;
    connection->listener = listener;
    connection->protocol =
        listener < server->options.protocol_count ? server->options.protocols[listener] : SECURITY_PLAINTEXT;
    connection->login = security_needs_sasl(connection->protocol)
                            ? rpc_authenticator_create(server->options.logins[listener])
                            : NULL;
    connection->role =
        connection->login != NULL ? CALLER_UNAUTHENTICATED : rpc_access_role(connection, RPC_ANONYMOUS, false);
    connection->place = place;
    connection->active_ns = env_now_ns(server->env);
    /* Peers of another protocol have to sign in, too, before they show which it is. */
    connection->started = server->options.upgrade == NULL || connection->login != NULL;
    list_init(&connection->link);
    list_init(&connection->starved_link);
    list_init(&connection->postponed_link);
    list_init(&connection->trial_link);
    list_init(&connection->pipeline);
    for (int kind = 0; kind < RPC_WORK_KINDS; kind++) {
        list_init(&connection->works[kind].link);
        list_init(&connection->works[kind].requests);
    }
    env_hook_init(&connection->resume_hook, rpc_connection_resume_later, connection);
    connection->stream = net_adopt(server->env->net, accepted, &RPC_CONNECTION_HANDLER, connection);
    if (connection->stream == NULL) {
        rpc_place_leave(place, server->env);
        rpc_authenticator_destroy(connection->login);
        memory_free(connection);
        return NULL;
    }
    snprintf(connection->address, sizeof(connection->address), "%.*s",
             STRING_ARGS(ip_address_of_peer(stream_peer(connection->stream))));
    list_append(&server->connections, &connection->link);
    server->stats.connections++;
    server->stats.by_listener[rpc_listener_place(listener)]++;
    server->stats.connections_total++;
    connection->serial = ++server->last_serial;
    connection->usage.opened_ns = connection->active_ns;
    rpc_throttle_init(connection);
    rpc_throttle_mute(connection, rpc_place_delay_ns(place));
    rpc_crowding_identify(connection);
    return connection;
}

bool rpc_connection_sign_in(struct rpc_connection *connection, struct string principal)
{
    if (connection->principal.data != NULL) {
        return string_equal(connection->principal, principal);
    }
    connection->principal = (struct string){memory_copy_text(principal.data, principal.size), principal.size};
    connection->role = rpc_access_role(connection, principal, false);
    rpc_rights_unref(connection->rights);
    connection->rights = NULL;
    connection->throttle.limits_offset = -1;
    rpc_crowding_identify(connection);
    return true;
}

void rpc_connection_close(struct rpc_connection *connection)
{
    connection->closing = true;
    list_remove(&connection->trial_link);
    if (connection->stream != NULL) {
        stream_close(connection->stream);
    } else if (connection->lingering) {
        /* It ends in rpc_connection_linger, because the caller may be walking the list of connections. */
        connection->block->used = connection->block->parsed;
        env_at_turn_end(connection->server->env, &connection->resume_hook);
    }
}

/* So many requests in flight of a connection that the service knows are listened behind, whatever others hold. */
#define RPC_KNOWN_HEARD 8

static bool rpc_connection_is_known(const struct rpc_connection *connection)
{
    return connection->session != NULL && connection->server_session;
}

/* True if answers must be given, or taken by the client, or a throttle time must pass, before it is listened
 * to again. */
static bool rpc_connection_is_full(const struct rpc_connection *connection)
{
    const struct rpc_server *server = connection->server;
    /* Those whom the service knows may have the word that the requests that hold the memory wait for. */
    const uint32_t heard = rpc_connection_is_known(connection) ? RPC_KNOWN_HEARD : 0;

    return connection->ahead != NULL || connection->in_flight >= server->options.requests_in_flight_max ||
           connection->throttle.muted_until_ns != 0 ||
           (connection->in_flight > heard && rpc_connection_holds_too_much(connection)) ||
           (connection->stream != NULL && stream_unsent(connection->stream) >= RPC_UNSENT_MAX);
}

/* How many bytes of the incomplete frame that starts at `parsed` the block should have room for: what its sender is
 * trusted with, and twice as much whenever a larger block is full. */
static size_t rpc_connection_wanted(const struct rpc_block *block, size_t have)
{
    const size_t frame = 4 + (size_t)load_u32(block->data + block->parsed);
    const size_t believed =
        block->used == block->capacity && 2 * have > RPC_FRAME_TRUSTED ? 2 * have : RPC_FRAME_TRUSTED;
    const size_t wanted = frame < believed ? frame : believed;

    return wanted > have ? wanted : have;
}

/* Makes sure that the block has room for more of the current frame. False: no memory now. */
static bool rpc_connection_make_room(struct rpc_connection *connection)
{
    struct rpc_block *block = connection->block;
    struct rpc_block *next;
    size_t have;
    size_t wanted = RPC_BLOCK_SIZE;
    bool fits;

    if (block == NULL) {
        const size_t alike = connection->frame_last < RPC_FRAME_TRUSTED ? connection->frame_last : RPC_BLOCK_SIZE;

        connection->block = rpc_block_acquire(&connection->server->blocks, connection->holder, alike);
        if (connection->block == NULL && alike > RPC_BLOCK_SIZE) {
            connection->block = rpc_block_acquire(&connection->server->blocks, connection->holder, RPC_BLOCK_SIZE);
        }
        return connection->block != NULL;
    }
    have = block->used - block->parsed;
    if (have < 4 || (have <= RPC_PREFACE_SIZE && block->parsed == 0)) {
        /* Nothing is known of the frame's size, or no more than its first bytes speak for it. */
        fits = block->capacity - block->used >= 4 * RPC_FRAME_SIZE_MIN;
    } else {
        wanted = rpc_connection_wanted(block, have);
        fits = block->used < block->capacity && block->parsed + wanted <= block->capacity;
    }
    if (fits) {
        return true;
    }
    next = rpc_block_extend(block, wanted);
    if (next == NULL) {
        return false;
    }
    memcpy(next->data, block->data + block->parsed, have);
    next->used = have;
    connection->block = next;
    rpc_server_unref_block(connection->server, block);
    return true;
}

/* How far the block is to be filled. Frames of a connection most often are alike: then a receive that ends where a
 * frame will end spares moving the half one behind it. Of small frames many halves are cheaper than one more
 * receive. */
static size_t rpc_connection_fill(const struct rpc_connection *connection)
{
    const struct rpc_block *block = connection->block;
    const size_t alike = connection->frame_last;
    const size_t have = block->used - block->parsed;
    size_t end = block->parsed + alike;

    if (alike < RPC_FRAME_ALIGNED_MIN) {
        return block->capacity;
    }
    if (have >= 4) {
        end = block->parsed + 4 + (size_t)load_u32(block->data + block->parsed);
    }
    if (end <= block->used || end > block->capacity) {
        return block->capacity;
    }
    return end + (block->capacity - end) / alike * alike;
}

static void rpc_connection_starve(struct rpc_connection *connection)
{
    struct rpc_server *server = connection->server;

    list_remove(&connection->starved_link);
    list_append(&server->starved, &connection->starved_link);
    env_at_turn_end(server->env, &server->reclaim_hook);
    if (!env_timer_active(&server->stall_timer)) {
        env_timer_start(server->env, &server->stall_timer, RPC_STALL_LOOK_NS);
    }
}

/* The connection has had its share of this turn: it goes on in a later one, after those that came before it. */
static void rpc_connection_postpone(struct rpc_connection *connection)
{
    if (list_empty(&connection->postponed_link)) {
        list_append(&connection->server->postponed, &connection->postponed_link);
        env_at_turn_end(connection->server->env, &connection->server->turn_hook);
        connection->blocked = true;
    }
}

/* Where clients have used up the memory, peers do not wait for it, nor does whom the service knows. The latter may keep
 * half a frame, so there is a bound. */
static bool rpc_connection_borrow(struct rpc_connection *connection)
{
    struct rpc_block_pool *pool = &connection->server->blocks;

    if (connection->block != NULL ||
        (connection->upgraded == NULL && (!rpc_connection_is_known(connection) || pool->lent >= RPC_BLOCKS_LENT))) {
        return false;
    }
    connection->block = rpc_block_lend(pool);
    return true;
}

/* The first bytes lie in receive memory like those behind them, now that there is some. */
static void rpc_connection_move_first(struct rpc_connection *connection)
{
    struct rpc_block *block = connection->block;

    if (connection->first_size > 0) {
        memcpy(block->data, connection->first, connection->first_size);
        block->used = connection->first_size;
        connection->first_size = 0;
    }
}

static struct space rpc_connection_space(void *context)
{
    struct rpc_connection *connection = context;

    if (connection->closing) {
        return (struct space){NULL, 0};
    }
    if (rpc_connection_is_full(connection)) {
        connection->blocked = true;
        return rpc_muted_input_space(connection);
    }
    /* Also where a complete frame waits for a later turn: it needs no more room. */
    if (rpc_connection_has_had_its_share(connection) || !list_empty(&connection->postponed_link)) {
        rpc_connection_postpone(connection);
        return (struct space){NULL, 0};
    }
    if (!connection->started) {
        return (struct space){connection->first + connection->first_size, RPC_PREFACE_SIZE - connection->first_size};
    }
    if (!rpc_connection_make_room(connection) && !rpc_connection_borrow(connection)) {
        rpc_connection_starve(connection);
        return (struct space){NULL, 0};
    }
    rpc_connection_move_first(connection);
    return (struct space){connection->block->data + connection->block->used,
                          rpc_connection_fill(connection) - connection->block->used};
}

static const struct rpc_route *rpc_route_find(const struct rpc_server *server, int16_t key)
{
    return key >= 0 && key <= API_KEY_MAX ? server->route_of_key[key] : NULL;
}

static void rpc_connection_reject(struct rpc_connection *connection, const char *why, int16_t key, int16_t version)
{
    const char *peer = connection->stream != NULL ? stream_peer(connection->stream) : connection->address;

    connection->server->stats.bad_frames_total++;
    trace_info("connection_rejected", T_TEXT("peer", peer), T_TEXT("why", why), T_INT("api_key", key),
               T_INT("api_version", version));
    rpc_connection_close(connection);
}

static void rpc_request_reject_malformed(const struct rpc_request *request)
{
    rpc_connection_reject(request->connection, "the request is malformed or has too many elements", request->api->key,
                          request->version);
}

/* Decodes the body; false if its bytes are wrong, or if it names more than `elements_max` things. */
static bool rpc_request_decode(struct rpc_request *request, struct reader *reader, uint32_t elements_max)
{
    const struct api *api = request->api;

    request->body = arena_need(&request->arena, 1, api->request.size);
    request->response = arena_need(&request->arena, 1, api->response.size);
    api->request.init(request->body);
    api->response.init(request->response);
    if (request->version_unknown) {
        return true;
    }
    reader->elements_left = elements_max;
    api->request.read(request->body, reader, request->version);
    request->named = elements_max - reader->elements_left;
    /* Not reader_done: Kafka ignores what is left over, and librdkafka sends three bytes too many. */
    return reader_ok(reader);
}

/* Keeps the frame's bytes for as long as the request lives: where they are, or copied. */
static const uint8_t *rpc_request_keep(struct rpc_request *request, const uint8_t *at, size_t size)
{
    uint8_t *copy;

    if (size > RPC_FRAME_COPIED_MAX) {
        request->block = rpc_block_ref(request->connection->block);
        return at;
    }
    copy = arena_need(&request->arena, size, 1);
    memcpy(copy, at, size);
    return copy;
}

/* The decoded request goes to its handler, while the connection is `parsing`. */
static void rpc_request_start(struct rpc_request *request)
{
    struct rpc_connection *connection = request->connection;
    const size_t named = request->named < RPC_REQUEST_ELEMENTS_FEW ? request->named : RPC_REQUEST_ELEMENTS_FEW;
    size_t used = arena_used(&request->arena);
    uint64_t begun_ns = 0;
    bool timed = false;

    /* What handlers take from now on is in proportion to what was decoded. */
    request->arena.limit = SIZE_MAX / 2;
    connection->server->stats.requests_total++;
    rpc_usage_begin(request);
    if (rpc_server_has_quotas(connection->server)) {
        rpc_throttle_begin(request);
        timed = request->metered && connection->throttle.limits[QUOTA_REQUEST].key != 0;
        begun_ns = timed ? env_clock_ns(request->env) : 0;
    }
    if (rpc_access_admits(request)) {
        rpc_order_begin(request);
        request->route->handle(request);
    }
    if (timed) {
        /* The simulator's clock stands still within a turn, so its runs stay repeatable. */
        connection->throttle.busy_ns += env_clock_ns(connection->server->env) - begun_ns;
    }
    /* What a handler takes tells what it does, or how much the request names: of one that travels nothing else is
     * known. */
    used = (request->away ? used : arena_used(&request->arena)) / RPC_COST_BYTES;
    rpc_connection_spend(connection, 1 + (used > named ? used : named));
    /* Completed at once: it is still there, because nothing else takes it out while frames are parsed. */
    if (request->completed) {
        rpc_pipeline_drain(connection);
    } else {
        rpc_request_hold(request);
    }
}

/* A request that names much, while a worker decodes it; in its arena. */
struct rpc_decoding {
    struct reader reader;
    bool right;
};

static void rpc_request_decoded(struct rpc_request *request)
{
    struct rpc_connection *connection = request->connection;
    const struct rpc_decoding *decoding = request->aside;

    if (!decoding->right && !connection->closing) {
        rpc_request_reject_malformed(request);
    }
    if (connection->closing) {
        rpc_request_complete_silently(request);
        return;
    }
    connection->parsing = true;
    rpc_request_start(request);
    connection->parsing = false;
    rpc_pipeline_drain(connection);
}

static void rpc_request_decode_aside(struct rpc_request *request)
{
    struct rpc_decoding *decoding = request->aside;

    decoding->right = rpc_request_decode(request, &decoding->reader, RPC_REQUEST_ELEMENTS_MAX);
    rpc_request_run_on(request, request->env, rpc_request_decoded);
}

/* Begins anew with the request's body, behind `reader`. */
static void rpc_request_decode_later(struct rpc_request *request, const struct reader *reader)
{
    struct rpc_decoding *decoding;

    arena_reset(&request->arena);
    decoding = arena_need(&request->arena, 1, sizeof(*decoding));
    decoding->reader = *reader;
    request->aside = decoding;
    request->large = true;
    rpc_connection_spend(request->connection, RPC_REQUEST_ELEMENTS_FEW);
    rpc_request_run_aside(request, rpc_request_decode_aside);
    rpc_request_hold(request);
}

/* Reads the header and finds the API; false if the connection was closed for it. */
static bool rpc_request_identify(struct rpc_request *request, struct reader *reader)
{
    struct rpc_connection *connection = request->connection;
    struct request_header header = {0};
    const struct rpc_route *route;
    const char *refusal;

    request_header_read(&header, reader);
    route = rpc_route_find(connection->server, header.key);
    request->api = route != NULL ? api_find(header.key) : NULL;
    if (!reader_ok(reader) || request->api == NULL) {
        rpc_connection_reject(connection, reader_ok(reader) ? "unknown API key" : "malformed request header",
                              header.key, header.version);
        return false;
    }
    refusal = connection->login != NULL
                  ? rpc_authenticator_refuses(connection->login, header.key, env_now_ns(request->env))
                  : NULL;
    if (refusal != NULL &&
        !rpc_muted_input_is_excused(connection, header.key,
                                    connection->block->used - connection->block->parsed + request->frame_size)) {
        rpc_connection_reject(connection, refusal, header.key, header.version);
        return false;
    }
    request->route = route;
    request->tally = &connection->server->tallies[route - connection->server->options.routes];
    request->version = header.version;
    request->correlation_id = header.correlation_id;
    request->client_id = header.client_id;
    if (header.version < route->api->version_min || header.version > route->api->version_max ||
        header.version < request->api->version_min) {
        if (header.key != API_API_VERSIONS) {
            trace_warn("client_version_unsupported", T_TEXT("peer", connection->address),
                       T_STRING("client_id", header.client_id), T_TEXT("request", request->api->name),
                       T_INT("version", header.version));
            rpc_connection_reject(connection, "unsupported version", header.key, header.version);
            return false;
        }
        /* KIP-511: a client newer than us learns what we speak from an answer in version 0. */
        request->version_unknown = true;
        request->version = 0;
    }
    return true;
}

/* If the identified request is an Envelope from a member, it becomes the request inside. Any other Envelope goes on to
 * be refused. False if the connection was closed. */
static bool rpc_request_unwrap(struct rpc_request *request, struct reader *reader)
{
    int16_t key;

    if (request->api->key != API_ENVELOPE || !rpc_request_is_from_member(request) ||
        !rpc_envelope_open(request, reader)) {
        return true;
    }
    if (!rpc_request_identify(request, reader)) {
        return false;
    }
    key = request->api->key;
    /* These are about the connection, which is the forwarder's. */
    if (key == API_ENVELOPE || key == API_SASL_HANDSHAKE || key == API_SASL_AUTHENTICATE) {
        rpc_connection_reject(request->connection, "the request cannot be forwarded", key, request->version);
        return false;
    }
    return true;
}

/* The frame is one of SASL's own messages: a SaslAuthenticate without its header. */
static void rpc_connection_token(struct rpc_connection *connection, const uint8_t *at, size_t size)
{
    const struct rpc_server *server = connection->server;
    struct rpc_request *request = rpc_request_acquire(connection);
    struct sasl_authenticate_request *body;

    request->api = api_find(API_SASL_AUTHENTICATE);
    request->route = rpc_route_find(server, API_SASL_AUTHENTICATE);
    request->tally = &server->tallies[request->route - server->options.routes];
    request->bare = true;
    request->frame_size = size + 4;
    request->arena.limit = RPC_ARENA_BASE;
    body = arena_need(&request->arena, 1, sizeof(*body));
    body->auth_bytes = bytes_of(rpc_request_keep(request, at, size), size);
    request->body = body;
    request->response = arena_need(&request->arena, 1, request->api->response.size);
    request->api->response.init(request->response);
    list_append(&connection->pipeline, &request->link);
    connection->in_flight++;
    rpc_request_start(request);
}

/* The frame of `size` bytes at `at`, the last that was parsed, becomes a request in the pipeline and is started. If a
 * quota defers it, it is unparsed again. */
static void rpc_connection_frame(struct rpc_connection *connection, const uint8_t *at, size_t size)
{
    struct rpc_request *request = rpc_request_acquire(connection);
    /* Workers do nothing for a client that has gone. */
    const bool small = size <= RPC_FRAME_COPIED_MAX || connection->lingering;
    const size_t limit = RPC_ARENA_BASE + RPC_ARENA_PER_BYTE * size;
    struct reader reader;
    struct reader behind_header;
    bool right;

    request->arena.limit = limit < RPC_ARENA_MAX ? limit : RPC_ARENA_MAX;
    request->frame_size = size + 4;
    request->frame = rpc_request_keep(request, at, size);
    reader_init(&reader, bytes_of(request->frame, size), &request->arena);
    if (!rpc_request_identify(request, &reader) || !rpc_request_unwrap(request, &reader)) {
        rpc_request_release(request);
        return;
    }
    behind_header = reader;
    right = rpc_request_decode(request, &reader, small ? RPC_REQUEST_ELEMENTS_MAX : RPC_REQUEST_ELEMENTS_FEW);
    if (!right && small) {
        rpc_request_reject_malformed(request);
        rpc_request_release(request);
        return;
    }
    request->body = right ? request->body : NULL;
    if (rpc_server_has_quotas(connection->server) && rpc_throttle_defers(request)) {
        connection->block->parsed -= request->frame_size;
        rpc_request_release(request);
        return;
    }
    list_append(&connection->pipeline, &request->link);
    connection->in_flight++;
    if (right) {
        rpc_request_start(request);
    } else {
        rpc_request_decode_later(request, &behind_header);
    }
}

static void rpc_connection_close_upgraded(void *connection)
{
    rpc_connection_close(connection);
}

static void rpc_connection_upgrade(struct rpc_connection *connection)
{
    const struct rpc_server_options *options = &connection->server->options;
    const struct string proven = connection->role == CALLER_MEMBER ? connection->principal : STRING_NULL;

    if (connection->role < CALLER_PRESUMED_MEMBER) {
        trace_warn("peer_refused", T_TEXT("peer", stream_peer(connection->stream)),
                   T_STRING("principal", connection->principal),
                   T_TEXT("why", "the peer claims to be a controller but is not a member: see cluster.members"));
        rpc_connection_close(connection);
        return;
    }
    connection->upgraded = options->upgrade->open(options->service, proven, rpc_connection_close_upgraded, connection);
    if (connection->upgraded == NULL) {
        rpc_connection_close(connection);
    }
}

/* The caller has authenticated by SASL and goes on in the other protocol. True: its first bytes are there, or some of
 * them, and nothing is to be read as a frame. */
static bool rpc_connection_upgrades(struct rpc_connection *connection)
{
    const struct rpc_upgrade *upgrade = connection->server->options.upgrade;
    struct rpc_block *block = connection->block;
    const size_t have = block->used - block->parsed;

    if (upgrade == NULL || !rpc_authenticator_is_done(connection->login) ||
        memcmp(block->data + block->parsed, upgrade->preface.data, have < RPC_PREFACE_SIZE ? have : RPC_PREFACE_SIZE) !=
            0) {
        return false;
    }
    if (have >= RPC_PREFACE_SIZE) {
        block->parsed += RPC_PREFACE_SIZE;
        rpc_connection_upgrade(connection);
    }
    return true;
}

/* The first bytes tell which protocol it is. They need no receive memory: a peer gets in when clients have used it up.
 * False: there is nothing to parse. */
static bool rpc_connection_sniff(struct rpc_connection *connection, size_t size)
{
    const struct rpc_upgrade *upgrade = connection->server->options.upgrade;

    connection->first_size += (uint8_t)size;
    if (memcmp(connection->first, upgrade->preface.data, connection->first_size) != 0) {
        connection->started = true;
        if (!rpc_connection_make_room(connection)) {
            return false;
        }
        rpc_connection_move_first(connection);
        return true;
    }
    if (connection->first_size == RPC_PREFACE_SIZE) {
        connection->started = true;
        connection->first_size = 0;
        rpc_connection_upgrade(connection);
    }
    return false;
}

static void rpc_connection_drop_block(struct rpc_connection *connection)
{
    rpc_server_unref_block(connection->server, connection->block);
    connection->block = NULL;
    connection->lingering = false;
    connection->throttle.holding_since_ns = 0;
}

bool rpc_connection_reclaim(struct rpc_connection *connection)
{
    /* A lingering connection drops its own block, and then ends. */
    if (connection->block == NULL || connection->block->used > connection->block->parsed || connection->lingering) {
        return false;
    }
    rpc_connection_drop_block(connection);
    return true;
}

/* Whether a frame of `size` bytes has to wait for a later turn. */
static bool rpc_connection_must_wait(const struct rpc_connection *connection, size_t size)
{
    const struct rpc_server *server = connection->server;

    return rpc_connection_has_had_its_share(connection) ||
           (size > RPC_FRAME_COPIED_MAX && env_spent(server->env, &server->budget) >= RPC_TURN_MOST);
}

/* NULL, or what is wrong with the size that a frame announces. */
static const char *rpc_connection_size_problem(const struct rpc_connection *connection, int32_t size)
{
    const uint32_t size_max =
        rpc_authenticator_frame_max(connection->login, connection->server->options.frame_size_max);

    /* The first bytes of a TLS handshake (RFC 8446, 5.1), taken for a frame's size. */
    if (connection->frame_last == 0 && (uint32_t)size >> 16 == 0x1603) {
        return "the client uses TLS but the listener does not: check security.protocol";
    }
    if (size < (rpc_authenticator_takes_tokens(connection->login) ? 0 : RPC_FRAME_SIZE_MIN) ||
        (uint32_t)size > size_max) {
        return "frame size out of range";
    }
    return NULL;
}

static void rpc_connection_parse(struct rpc_connection *connection)
{
    struct rpc_server *server = connection->server;

    connection->parsing = true;
    while (!connection->closing && !rpc_connection_is_full(connection)) {
        struct rpc_block *block = connection->block;
        const size_t have = block != NULL ? block->used - block->parsed : 0;
        const bool tokens = rpc_authenticator_takes_tokens(connection->login);
        const char *problem;
        int32_t size;

        if (have == 0) {
            break;
        }
        if (connection->upgraded != NULL) {
            const struct bytes data = bytes_of(block->data + block->parsed, block->used - block->parsed);

            block->parsed = block->used;
            if (data.size > 0 && !server->options.upgrade->bytes(connection->upgraded, data)) {
                rpc_connection_close(connection);
            }
            break;
        }
        if (rpc_connection_upgrades(connection)) {
            if (have < RPC_PREFACE_SIZE) {
                break;
            }
            continue;
        }
        if (have < 4) {
            break;
        }
        size = load_i32(block->data + block->parsed);
        problem = rpc_connection_size_problem(connection, size);
        if (problem != NULL) {
            rpc_connection_reject(connection, problem, -1, -1);
            break;
        }
        if (have - 4 < (size_t)size ||
            (!tokens && rpc_order_waits(connection, load_i16(block->data + block->parsed + 4)))) {
            break;
        }
        if (rpc_connection_must_wait(connection, (size_t)size)) {
            rpc_connection_postpone(connection);
            break;
        }
        block->parsed += 4 + (size_t)size;
        connection->frame_ns = connection->active_ns;
        connection->frame_last = 4 + (size_t)size;
        (tokens ? rpc_connection_token : rpc_connection_frame)(connection, block->data + block->parsed - (size_t)size,
                                                               (size_t)size);
    }
    connection->parsing = false;
    rpc_pipeline_drain(connection);
    connection->blocked = connection->blocked || rpc_connection_is_full(connection);
    /* A connection at rest holds no receive memory. */
    (void)rpc_connection_reclaim(connection);
}

static void rpc_connection_received(void *context, size_t size)
{
    struct rpc_connection *connection = context;

    if (connection->protocol == SECURITY_SSL && connection->principal.data == NULL &&
        !rpc_connection_admit_certificate(connection)) {
        rpc_connection_close(connection);
        return;
    }
    /* A delegation token may carry a member's name without its role. */
    if (!connection->greeted || (connection->holder == RPC_HOLDER_MEMBERS && connection->role != CALLER_MEMBER)) {
        connection->greeted = true;
        rpc_crowding_identify(connection);
    }
    rpc_muted_input_received(connection, size);
    connection->active_ns = env_now_ns(connection->server->env);
    if (!connection->started) {
        connection->frame_ns = connection->active_ns;
        if (rpc_connection_sniff(connection, size)) {
            rpc_connection_parse(connection);
        }
        return;
    }
    if (connection->block->used == connection->block->parsed) {
        connection->frame_ns = connection->active_ns;
    }
    connection->block->used += size;
    ASSERT(connection->block->used <= connection->block->capacity);
    rpc_connection_spend(connection, size / RPC_COST_RECEIVED);
    rpc_connection_parse(connection);
}

/* Starts what a closed connection has left behind, one request at a time. The connection may be gone afterwards. */
static void rpc_connection_linger(struct rpc_connection *connection)
{
    struct rpc_block *block = connection->block;

    if (block->parsed < block->used && connection->in_flight == 0 && connection->throttle.muted_until_ns == 0) {
        const size_t size = load_u32(block->data + block->parsed);

        block->parsed += 4 + size;
        connection->parsing = true;
        rpc_connection_frame(connection, block->data + block->parsed - size, size);
        connection->parsing = false;
        rpc_pipeline_drain(connection);
    }
    if (block->parsed == block->used) {
        rpc_connection_drop_block(connection);
        rpc_connection_reap(connection);
    }
}

void rpc_connection_resume(struct rpc_connection *connection)
{
    if (connection->stream == NULL && !connection->parsing) {
        (connection->lingering ? rpc_connection_linger : rpc_connection_reap)(connection);
        return;
    }
    if (connection->closing || connection->parsing || !list_empty(&connection->postponed_link)) {
        return;
    }
    connection->blocked = false;
    /* Time in which we did not read is not the client's. */
    connection->frame_ns = env_now_ns(connection->server->env);
    if (stream_unsent(connection->stream) == 0) {
        connection->active_ns = connection->frame_ns;
    }
    rpc_connection_parse(connection);
    if (!connection->closing && (!connection->blocked || rpc_muted_input_listens(connection))) {
        stream_resume(connection->stream);
    }
}

static void rpc_connection_closed(void *context, enum status why)
{
    struct rpc_connection *connection = context;

    rpc_audit_closed(connection, why);
    connection->lingering = (!connection->closing || connection->evicted) && !connection->server->stopping &&
                            rpc_muted_input_salvage(connection);
    connection->stream = NULL;
    connection->closing = true;
    list_remove(&connection->trial_link);
    list_remove(&connection->starved_link);
    list_remove(&connection->postponed_link);
    if (connection->upgraded != NULL) {
        connection->server->options.upgrade->closed(connection->upgraded);
        connection->upgraded = NULL;
    }
    if (connection->lingering) {
        rpc_place_leave(connection->place, connection->server->env);
        connection->place = NULL;
        connection->blocked = true; /* so it is resumed whenever a request or a delay ends */
        env_at_turn_end(connection->server->env, &connection->resume_hook);
    } else if (connection->block != NULL) {
        rpc_connection_drop_block(connection);
    }
    (void)rpc_connection_hurry(connection);
    rpc_connection_drop_works(connection);
    connection->parsing = false;
    rpc_pipeline_drain(connection);
    rpc_connection_reap(connection);
}
