/* See muted_input.h. */
#include "common/rpc/server/muted_input.h"

#include "common/base/endian.h"
#include "common/rpc/server/connection.h"

/* A shorter delay ends soon enough to find out then that the client has gone, without copying its bytes twice. */
#define LISTEN_MIN_NS (250 * NS_PER_MS)
#define SPARE_MIN_BYTES ((size_t)2 * 1024)
#define SPARE_MAX_BYTES ((size_t)256 * 1024)
/* More than the socket buffers of both ends hold with Linux's defaults. It bounds what a client can send with an
 * expired session by keeping its connection muted. */
#define BACKLOG_MAX_BYTES ((size_t)16 * 1024 * 1024)
/* A socket that was watched for this long without bringing a byte has no backlog. */
#define BACKLOG_END_NS NS_PER_SECOND
#define PRODUCE_FLEXIBLE_VERSION 9

static bool session_has_expired(const struct rpc_connection *connection)
{
    return rpc_authenticator_is_done(connection->login) &&
           rpc_authenticator_refuses(connection->login, API_PRODUCE, env_now_ns(connection->server->env)) != NULL;
}

/* Whether the client waits for its login, or for a request that watches it. Requests that it sends without waiting must
 * not be lost at its disconnect, so their first bytes end the listening. */
static bool only_waits(const struct rpc_connection *connection)
{
    const struct rpc_works *works = connection->works;

    return (!list_empty(&works[RPC_WORK_HASH].requests) || !list_empty(&works[RPC_WORK_PROVE].requests) ||
            (connection->ahead != NULL && connection->ahead->watches_client)) &&
           (connection->block == NULL || connection->block->used == connection->block->parsed);
}

bool rpc_muted_input_listens(const struct rpc_connection *connection)
{
    /* A connection that waits for its creation rate has not shown its protocol yet. */
    return connection->frame_last != 0 && connection->upgraded == NULL &&
           (rpc_connection_muted_ns(connection) >= LISTEN_MIN_NS || only_waits(connection));
}

/* Moves the unparsed bytes into a spare block of `capacity`, if the pool has one. */
static void move_to_spare(struct rpc_connection *connection, size_t capacity)
{
    struct rpc_block *block = connection->block;
    struct rpc_block *spare =
        rpc_block_spare(&connection->server->blocks, capacity > SPARE_MIN_BYTES ? capacity : SPARE_MIN_BYTES);

    if (spare == NULL) {
        return;
    }
    spare->holder = connection->holder;
    connection->block = spare;
    connection->throttle.holding_since_ns = 0;
    if (block != NULL) {
        spare->used = block->used - block->parsed;
        memcpy(spare->data, block->data + block->parsed, spare->used);
        rpc_server_unref_block(connection->server, block);
    }
}

struct space rpc_muted_input_space(struct rpc_connection *connection)
{
    struct rpc_block *block = connection->block;
    const size_t have = block != NULL ? block->used - block->parsed : 0;

    if (rpc_muted_input_listens(connection)) {
        if (have < SPARE_MAX_BYTES && (block == NULL || !block->spare || block->used == block->capacity)) {
            move_to_spare(connection, 2 * have < SPARE_MAX_BYTES ? 2 * have : SPARE_MAX_BYTES);
            block = connection->block;
        }
        if (block != NULL && block->used < block->capacity) {
            return (struct space){block->data + block->used, block->capacity - block->used};
        }
    }
    if (connection->throttle.muted_total_ns > 0 && !session_has_expired(connection)) {
        connection->input.backlog = true;
    }
    return (struct space){NULL, 0};
}

void rpc_muted_input_received(struct rpc_connection *connection, size_t size)
{
    struct rpc_muted_input *input = &connection->input;

    if (connection->login == NULL) {
        return;
    }
    if (env_now_ns(connection->server->env) - connection->active_ns >= BACKLOG_END_NS) {
        input->backlog = false;
    }
    if (!session_has_expired(connection)) {
        input->excused_bytes = 0;
        input->late_bytes = 0;
    } else if (input->backlog && input->excused_bytes < BACKLOG_MAX_BYTES) {
        input->excused_bytes += size;
    } else {
        input->late_bytes += size;
    }
}

bool rpc_muted_input_is_excused(const struct rpc_connection *connection, int16_t key, size_t distance)
{
    /* A producer also asks for metadata between its records. Any other client repeats what it gets no response to. */
    return connection->throttle.muted_total_ns > 0 && (key == API_PRODUCE || key == API_METADATA) &&
           distance > connection->input.late_bytes && session_has_expired(connection);
}

static bool is_produce_without_acks(struct bytes frame)
{
    struct request_header header = {0};
    struct reader reader;

    reader_init(&reader, frame, NULL);
    request_header_read(&header, &reader);
    if (!reader_ok(&reader) || header.key != API_PRODUCE) {
        return false;
    }
    (void)read_nullable_string(&reader, header.version >= PRODUCE_FLEXIBLE_VERSION); /* the transactional id */
    return read_int16(&reader) == 0 && reader_ok(&reader);
}

bool rpc_muted_input_salvage(struct rpc_connection *connection)
{
    struct rpc_block *block = connection->block;
    size_t kept = 0;
    size_t at;

    if (block == NULL || connection->throttle.muted_total_ns == 0 || connection->upgraded != NULL ||
        (connection->login != NULL && !rpc_authenticator_is_done(connection->login))) {
        return false;
    }
    for (at = block->parsed; block->used - at >= 4 && block->used - at > connection->input.late_bytes;) {
        const size_t size = load_u32(block->data + at);

        if (size > block->used - at - 4 || size > connection->server->options.frame_size_max) {
            break;
        }
        if (is_produce_without_acks(bytes_of(block->data + at + 4, size))) {
            memmove(block->data + block->parsed + kept, block->data + at, 4 + size);
            kept += 4 + size;
        }
        at += 4 + size;
    }
    block->used = block->parsed + kept;
    connection->input.late_bytes = 0;
    if (kept > 0) {
        move_to_spare(connection, kept);
    }
    return kept > 0;
}
