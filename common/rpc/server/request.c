/* A request's way out: finished answers leave from the head of the pipeline, in order.
 *
 *     pipeline:  [done] [done] [open] [done]        the first two are encoded and sent, the last waits for the third
 *
 * A request stays in the pipeline until its answer's last byte was taken by the system: what waits in a slow reader's
 * socket counts as in flight, so it stops that connection and no other. */
#include "common/rpc/server/connection.h"

#include "common/base/assert.h"
#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/env/heap_file.h"
#include "common/rpc/deferred_free.h"
#include "common/rpc/server/audit/audit.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/rpc/server/envelope.h"

#include "wire/sasl_authenticate.h"

/* An answer's encoding buffer larger than this is not kept with the request object. */
#define RPC_WRITER_KEPT THRESHOLD("rpc.writer_kept_bytes", 16 * 1024, 0, 500)
#define RPC_SPLICES_KEPT 64
/* An answer from so much memory is encoded on a worker. */
#define RPC_ANSWER_LARGE THRESHOLD("rpc.large_response_bytes", 256 * 1024, 200, 8000)

struct rpc_request *rpc_request_acquire(struct rpc_connection *connection)
{
    struct rpc_server *server = connection->server;
    struct list *link = list_take_first(&server->requests_free);
    struct rpc_request *request;

    if (link != NULL) {
        request = LIST_ENTRY(link, struct rpc_request, link);
        server->requests_free_count--;
    } else {
        request = memory_alloc_zero(1, sizeof(*request));
        list_init(&request->link);
        arena_init(&request->arena, 0);
        writer_init(&request->writer);
    }
    request->connection = connection;
    request->service = server->options.service;
    request->env = server->env;
    request->at = server->env;
    request->listener = connection->listener;
    request->protocol = connection->protocol;
    request->principal = connection->principal.data != NULL ? connection->principal : RPC_ANONYMOUS;
    request->role = connection->role;
    request->holder = connection->holder;
    request->address = string_of(connection->address);
    rpc_groups_attach(request);
    request->by_token = connection->by_token;
    request->by_credential = connection->by_credential;
    request->received_ns = env_now_ns(server->env);
    return request;
}

/* Empties the arena. */
static void rpc_request_clear_arena(struct rpc_request *request)
{
    if (request->arena.total < RPC_REMAINS_LARGE) {
        arena_reset(&request->arena);
        return;
    }
    rpc_remains_leave(request->env, &(struct rpc_remains){.arena = request->arena});
    arena_init(&request->arena, request->arena.limit);
}

static void rpc_request_recycle(struct rpc_server *server, struct rpc_request *request)
{
    struct arena arena;
    struct writer writer;

    rpc_groups_unref(request->held_groups);
    if (request->arena.total + request->writer.buffer.capacity >= RPC_REMAINS_LARGE) {
        rpc_remains_leave(request->env, &(struct rpc_remains){.arena = request->arena, .writer = request->writer});
        arena_init(&request->arena, request->arena.limit);
        writer_init(&request->writer);
    }
    if (server->requests_free_count >= RPC_REQUESTS_KEPT) {
        arena_deinit(&request->arena);
        writer_deinit(&request->writer);
        memory_free(request);
        return;
    }
    arena_reset(&request->arena);
    if (request->writer.buffer.capacity > RPC_WRITER_KEPT || request->writer.splice_capacity > RPC_SPLICES_KEPT) {
        writer_deinit(&request->writer);
        writer_init(&request->writer);
    } else {
        writer_clear(&request->writer);
    }
    arena = request->arena;
    writer = request->writer;
    *request = (struct rpc_request){.arena = arena, .writer = writer};
    list_init(&request->link);
    list_append(&server->requests_free, &request->link);
    server->requests_free_count++;
}

static void rpc_server_update_held_limit(struct rpc_server *server)
{
    server->options.held_bytes_max =
        loop_loan_update(&server->held_loan, server->held_bytes, server->options.held_bytes_max);
}

static void rpc_request_uncount(struct rpc_request *request)
{
    struct rpc_server *server = request->connection->server;

    server->held_bytes -= request->held;
    server->held_by[request->holder] -= request->held;
    server->answer_bytes -= request->answering ? request->held : 0;
    request->held = 0;
}

/* What a request holds. The arena of one that is away is not ours to look at: it counts as before it left. */
static size_t rpc_request_size(const struct rpc_request *request)
{
    if (request->away) {
        return request->held > request->frame_size ? request->held : request->frame_size;
    }
    return sizeof(*request) + request->arena.total + request->borrowed +
           (request->completed || request->encoded ? request->writer.buffer.capacity : 0);
}

/* Its client can take the answer: no other one has to leave before. */
static bool rpc_request_is_next(const struct rpc_request *request)
{
    const struct list *before = request->link.previous;

    return before == &request->connection->pipeline ||
           LIST_ENTRY(before, struct rpc_request, link)->send.sent != NULL;
}

void rpc_request_count(struct rpc_request *request)
{
    struct rpc_server *server = request->connection->server;
    const size_t size = rpc_request_size(request);

    rpc_request_uncount(request);
    request->held = size;
    /* An answer that waits for others before it is not among those that they have to wait for. */
    request->answering = !request->away && request->encoded && rpc_request_is_next(request);
    server->held_bytes += request->held;
    server->held_by[request->holder] += request->held;
    server->answer_bytes += request->answering ? request->held : 0;
    rpc_server_update_held_limit(server);
    if (server->held_bytes > server->options.held_bytes_max && !env_timer_active(&server->retry_timer)) {
        env_timer_start(server->env, &server->retry_timer, RPC_RETRY_NS);
    }
}

void rpc_request_hold(struct rpc_request *request)
{
    struct rpc_server *server = request->connection->server;

    rpc_request_count(request);
    if (server->held_bytes > server->options.held_bytes_max && !server->hurried_in_vain) {
        env_at_turn_end(server->env, &server->hurry_hook);
    }
}

static bool rpc_request_waits(const struct rpc_request *request)
{
    return !request->completed && !request->away && request->cancel != NULL;
}

size_t rpc_connection_waiting_bytes(const struct rpc_connection *connection)
{
    size_t bytes = 0;

    LIST_EACH(link, &connection->pipeline)
    {
        const struct rpc_request *request = LIST_ENTRY(link, struct rpc_request, link);

        bytes += rpc_request_waits(request) ? request->held : 0;
    }
    return bytes;
}

size_t rpc_connection_hurry(struct rpc_connection *connection)
{
    const bool parsing = connection->parsing;
    size_t bytes = 0;

    /* What is completed meanwhile stays in the pipeline until we are through it. */
    connection->parsing = true;
    LIST_EACH(link, &connection->pipeline)
    {
        struct rpc_request *request = LIST_ENTRY(link, struct rpc_request, link);
        void (*cancel)(struct rpc_request *request) = request->cancel;

        if (rpc_request_waits(request)) {
            request->cancel = NULL;
            request->cancelled = true;
            bytes += request->held;
            cancel(request);
        }
    }
    connection->parsing = parsing;
    return bytes;
}

void rpc_request_release(struct rpc_request *request)
{
    struct rpc_server *server = request->connection->server;

    rpc_request_uncount(request);
    rpc_server_update_held_limit(server);
    server->large_count -= request->begun;
    rpc_server_work(server);
    if (request->release != NULL) {
        request->release(request);
    }
    if (request->block != NULL) {
        rpc_server_unref_block(server, request->block);
    }
    rpc_rights_unref(request->rights);
    if (request->enveloped) {
        memory_free((void *)(uintptr_t)request->principal.data);
    }
    list_remove(&request->link);
    rpc_request_recycle(server, request);
}

static void rpc_request_tally(const struct rpc_request *request)
{
    struct rpc_counters *tally = request->tally;
    const uint64_t now_ns = env_clock_ns(request->env);
    const int error = request->encoded ? request->writer.error : 0;
    const size_t bytes_out = request->encoded ? writer_size(&request->writer) : 0;

    histogram_add(&tally->latency, now_ns > request->received_ns ? now_ns - request->received_ns : 0);
    tally->bytes_in += request->frame_size;
    tally->bytes_out += bytes_out;
    rpc_usage_end(request, bytes_out);
    if (UNLIKELY(error != 0)) {
        tally->errors[error < 0 ? 0 : error < RPC_ERRORS ? error : RPC_ERRORS - 1]++;
    }
}

/* The request leaves the pipeline; the connection may read on. */
static void rpc_request_retire(struct rpc_request *request)
{
    struct rpc_connection *connection = request->connection;

    connection->active_ns = env_now_ns(connection->server->env);
    rpc_request_tally(request);
    connection->in_flight--;
    rpc_request_release(request);
    if (connection->blocked) {
        env_at_turn_end(connection->server->env, &connection->resume_hook);
    }
}

/* The oldest request is one that waited to close the connection until all before it was sent. */
static bool rpc_pipeline_closes(const struct rpc_connection *connection)
{
    const struct rpc_request *request;

    if (list_empty(&connection->pipeline)) {
        return false;
    }
    request = LIST_ENTRY(connection->pipeline.next, struct rpc_request, link);
    return request->completed && request->close_after;
}

static void rpc_request_sent(struct send *send, enum status status)
{
    struct rpc_request *request = CONTAINER_OF(send, struct rpc_request, send);
    struct rpc_connection *connection = request->connection;

    const bool last = request->close_after;

    (void)status;
    rpc_request_retire(request);
    if (last) {
        connection->ahead = NULL;
        rpc_connection_close(connection);
    }
    if (rpc_pipeline_closes(connection)) {
        rpc_pipeline_drain(connection);
    }
}

static struct send_part records_send_part(const struct records *records)
{
    const uint8_t *heap = heap_file_data(records->file);

    if (heap != NULL) {
        return (struct send_part){.data = heap + records->offset, .size = records->size};
    }
    return (struct send_part){
        .data = records->data, .file = records->file, .offset = records->offset, .size = records->size};
}

/* Turns buffer and splices into the parts of one send. */
static void rpc_request_gather(struct rpc_request *request)
{
    struct writer *writer = &request->writer;
    struct send_part *parts = arena_need(&request->arena, 2 * writer->splice_count + 1, sizeof(*parts));
    size_t count = 0;
    size_t at = 0;

    for (size_t i = 0; i < writer->splice_count; i++) {
        const struct splice *splice = &writer->splices[i];

        if (splice->at > at) {
            parts[count++] = (struct send_part){.data = writer->buffer.data + at, .size = splice->at - at};
            at = splice->at;
        }
        parts[count++] = records_send_part(&splice->records);
    }
    if (writer->buffer.size > at) {
        parts[count++] = (struct send_part){.data = writer->buffer.data + at, .size = writer->buffer.size - at};
    }
    list_init(&request->send.link);
    request->send.parts = parts;
    request->send.part_count = count;
    request->send.sent = rpc_request_sent;
}

/* An encoded answer has nothing of the frame any more, and without records nothing of the request's memory either: what
 * is large of it is not to wait for a client that takes no answers. */
static void rpc_request_shed(struct rpc_request *request)
{
    if (request->block != NULL) {
        rpc_server_unref_block(request->connection->server, request->block);
        request->block = NULL;
    }
    if (request->writer.splice_count == 0 && request->arena.total + request->borrowed > RPC_HELD_SMALL) {
        if (request->release != NULL) {
            request->release(request);
            request->release = NULL;
            request->borrowed = 0;
        }
        rpc_request_clear_arena(request);
    }
}

/* On the request's loop or on a worker. */
static void rpc_request_encode(struct rpc_request *request)
{
    struct writer *writer = &request->writer;

    if (request->bare) {
        const struct sasl_authenticate_response *response = request->response;

        write_bytes(writer, response->auth_bytes, false);
        request->encoded = true;
        return;
    }
    if (request->throttle_ms > 0 && rpc_throttle_field(request) != NULL) {
        *rpc_throttle_field(request) = request->throttle_ms;
    }
    write_int32(writer, 0);
    response_header_write(request->correlation_id, request->api->key, request->version, writer);
    request->api->response.write(request->response, writer, request->version);
    if (request->enveloped) {
        rpc_envelope_wrap_response(writer, request);
    }
    store_i32(writer->buffer.data, (int32_t)(writer_size(writer) - 4));
    request->encoded = true;
}

static void rpc_request_encoded(struct rpc_request *request)
{
    struct rpc_connection *connection = request->connection;

    rpc_pipeline_drain(connection);
    rpc_connection_reap(connection);
}

static void rpc_request_encode_aside(struct rpc_request *request)
{
    rpc_request_encode(request);
    rpc_request_run_on(request, request->env, rpc_request_encoded);
}

static void rpc_request_send(struct rpc_request *request)
{
    const bool less = request->held > 0;

    rpc_request_shed(request);
    rpc_request_gather(request);
    /* Most answers are gone with the turn: what is too much then is seen to by the retry timer. */
    rpc_request_count(request);
    if (less) {
        rpc_server_work(request->connection->server);
    }
    stream_send(request->connection->stream, &request->send);
}

/* Encoding the answer is a worker's. What a request names at length its answer may repeat. */
static bool rpc_request_has_much_to_tell(const struct rpc_request *request)
{
    return arena_used(&request->arena) + request->borrowed > RPC_ANSWER_LARGE ||
           request->named > RPC_ANSWER_LARGE / READER_ELEMENT_STRING;
}

void rpc_pipeline_drain(struct rpc_connection *connection)
{
    struct list *link = connection->pipeline.next;

    while (link != &connection->pipeline) {
        struct rpc_request *request = LIST_ENTRY(link, struct rpc_request, link);

        link = link->next;
        if (request->send.sent != NULL && connection->stream != NULL) {
            continue; /* on its way */
        }
        if (!request->completed || request->away) {
            if (connection->stream == NULL) {
                continue; /* its handler still has it, or a worker */
            }
            break;
        }
        if (request->metered) {
            rpc_throttle_end(request);
        }
        if (request->silent || connection->stream == NULL || connection->closing) {
            if (request->close_after && connection->stream != NULL && !connection->closing) {
                if (request->link.previous != &connection->pipeline) {
                    break; /* closing would drop the answers that are on their way */
                }
                rpc_connection_close(connection);
            }
            rpc_request_retire(request);
            continue;
        }
        if (!request->encoded && rpc_request_has_much_to_tell(request)) {
            rpc_request_count(request);
            rpc_request_run_aside(request, rpc_request_encode_aside);
            break;
        }
        if (!request->encoded) {
            rpc_request_encode(request);
        }
        rpc_request_send(request);
    }
}

static void rpc_request_arrived(struct env_message *message)
{
    struct rpc_request *request = CONTAINER_OF(message, struct rpc_request, message);

    if (request->at == request->env) {
        request->away = false;
    }
    request->run(request);
}

static void rpc_request_stepped(struct env_step *step)
{
    struct rpc_request *request = CONTAINER_OF(step, struct rpc_request, step);

    request->run(request);
}

void rpc_request_run_later(struct rpc_request *request, void (*run)(struct rpc_request *request))
{
    request->run = run;
    request->step.run = rpc_request_stepped;
    list_init(&request->step.link);
    env_step_later(request->at, &request->step);
}

void rpc_request_run_on(struct rpc_request *request, struct env *env, void (*run)(struct rpc_request *request))
{
    if (request->at == env) {
        run(request);
        return;
    }
    request->run = run;
    if (request->at == NULL) {
        /* The job brings it back. */
        ASSERT(env == request->env);
        return;
    }
    if (request->at == request->env) {
        request->away = true;
    }
    request->at = env;
    request->message.deliver = rpc_request_arrived;
    env_post(env, &request->message);
}

void rpc_request_complete(struct rpc_request *request)
{
    struct rpc_connection *connection = request->connection;

    if (UNLIKELY(request->audited)) {
        rpc_audit_complete(request);
        return;
    }
    if (request->at != request->env) {
        if (request->at == NULL && !request->silent) {
            rpc_request_encode(request);
        }
        rpc_request_run_on(request, request->env, rpc_request_complete);
        return;
    }
    ASSERT(!request->completed);
    request->completed = true;
    rpc_lock_grace_note(&connection->throttle.grace, request);
    request->cancel = NULL;
    if (connection->ahead == request && (request->silent || !request->close_after)) {
        /* What waits behind it goes on when the answer is sent. */
        connection->ahead = NULL;
    }
    request->holds_back = false;
    if (!connection->parsing) {
        rpc_pipeline_drain(connection);
        rpc_connection_reap(connection);
    }
}

void rpc_request_hold_back(struct rpc_request *request)
{
    struct rpc_connection *connection = request->connection;

    ASSERT(request->at == request->env);
    ASSERT(connection->ahead == NULL || connection->ahead == request);
    connection->ahead = request;
    request->holds_back = true;
}

void rpc_request_complete_and_close(struct rpc_request *request)
{
    request->close_after = true;
    rpc_request_complete(request);
}

void rpc_request_complete_silently(struct rpc_request *request)
{
    request->silent = true;
    rpc_request_complete(request);
}

void rpc_request_complete_by_closing(struct rpc_request *request)
{
    request->silent = true;
    request->close_after = true;
    rpc_request_complete(request);
}

void rpc_request_watch_client(struct rpc_request *request)
{
    ASSERT(request->at == request->env);
    if (!request->watches_client && request->connection->stream != NULL && !request->connection->closing) {
        request->watches_client = true;
        stream_resume(request->connection->stream);
    }
}

bool rpc_request_is_deserted(const struct rpc_request *request)
{
    return request->connection->stream == NULL;
}

const char *rpc_request_peer(const struct rpc_request *request)
{
    return request->connection->stream != NULL ? stream_peer(request->connection->stream) : "(closed)";
}

bool rpc_request_sign_in(struct rpc_request *request, struct string principal)
{
    if (!rpc_connection_sign_in(request->connection, principal)) {
        return false;
    }
    request->principal = request->connection->principal;
    request->role = request->connection->role;
    return true;
}

uint64_t rpc_request_connection_serial(const struct rpc_request *request)
{
    return request->connection->serial;
}

void **rpc_request_session(struct rpc_request *request, enum rpc_session_peer peer, void (*gone)(void *session))
{
    struct rpc_connection *connection = request->connection;

    /* The client decides which requests it mixes on a connection, and no handler may see another's session. */
    if (connection->session != NULL && connection->session_gone != NULL && connection->session_gone != gone) {
        void *other = connection->session;

        connection->session = NULL;
        connection->session_gone(other);
    }
    connection->session_gone = gone;
    connection->server_session = peer == RPC_SESSION_SERVER;
    return &connection->session;
}
