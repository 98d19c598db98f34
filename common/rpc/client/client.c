/* The calling side: connect, agree on versions, then calls and answers first in, first out.
 *
 *     connecting --opened--> greeting --ApiVersions answered--> open --close or error--> closed
 *
 * When a SASL session is due for renewal (KIP-368), new requests are held back until the outstanding responses have
 * arrived and the stream has authenticated again. An idle connection is renewed by its next call.
 *
 * An answer is received into memory of its own, which the call then owns: views in the decoded response stay valid for
 * as long as the call does. */
#include "common/rpc/client/client.h"

#include "common/base/assert.h"
#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/base/version.h"
#include "common/env/net.h"
#include "common/rpc/client/client_authenticator.h"
#include "common/rpc/deferred_free.h"
#include "common/rpc/server/envelope.h"
#include "common/wire/error.h"
#include "wire/api_versions.h"

#include <stdio.h>

/* TCP, TLS, SCRAM and ApiVersions together take no more. */
#define RPC_OPEN_ROUND_TRIPS_MAX 8
/* Besides the opening, the news of a close and the first request have to travel. The rest is for jitter. */
#define RPC_RECONNECT_FACTOR 3
/* What a decoded response may take beside its bytes. */
#define RPC_CLIENT_ARENA_BASE (16 * 1024 * 1024)
#define RPC_CLIENT_ARENA_PER_BYTE 16
/* So many bytes are decoded at once, whatever the call says. */
#define RPC_CLIENT_DECODE_AT_ONCE THRESHOLD("rpc.client_decode_bytes", (size_t)4 * 1024, 0, 500)
/* ApiVersions is asked in this version first; a server that does not know it answers in version 0 (KIP-511). */
#define RPC_CLIENT_GREETING_VERSION 3

enum rpc_client_state { RPC_CLIENT_CONNECTING, RPC_CLIENT_GREETING, RPC_CLIENT_OPEN, RPC_CLIENT_CLOSING };

struct rpc_client {
    struct env *env;
    struct stream *stream;
    const struct rpc_client_handler *handler;
    void *context;
    enum rpc_client_state state;
    enum status why; /* of our own closing */
    char *client_id;
    uint32_t response_size_max;
    int32_t next_correlation_id;
    struct list pending;  /* of struct rpc_call, in the order sent */
    struct list decoding; /* of those that have their answer, and have not ended */
    struct list held;     /* of struct rpc_client_send, by `send.link`: they wait for the session's renewal */
    uint32_t outstanding; /* responses to requests that were given to the stream */
    bool renewing;
    bool throttled;
    uint64_t muted_until_ns; /* by the last throttle time; 0 unless `throttled` */
    uint64_t connect_timeout_ns;
    uint64_t created_ns;
    uint64_t progress_ns; /* when the greeting began, then when it ended */
    uint64_t round_trip_ns;
    struct env_timer connect_timer;
    struct rpc_call greeting;
    uint8_t size_bytes[4];
    size_t size_got;
    uint8_t *frame; /* of the answer being received; NULL while its size is */
    size_t frame_size;
    size_t frame_got;
    size_t frame_room;
    uint8_t *spare; /* memory of an answer that is done with, for the next one; NULL: none */
    size_t spare_size;
};

/* Answers of many kilobytes would cost fresh pages each. More is not kept. */
#define RPC_CLIENT_SPARE_MIN THRESHOLD("rpc.client_spare_bytes", (size_t)16 * 1024, 16, 1000)
#define RPC_CLIENT_SPARE_MAX ((size_t)2 * 1024 * 1024)

/* One encoded request on its way. */
struct rpc_client_send {
    struct send send;
    struct writer writer;
    struct send_part part;
    struct rpc_call *call; /* that ends with the sending; NULL: it waits for an answer */
};

static void rpc_client_stream_opened(void *context);
static struct space rpc_client_space(void *context);
static void rpc_client_received(void *context, size_t size);
static void rpc_client_stream_closed(void *context, enum status why);

static const struct stream_handler RPC_CLIENT_HANDLER = {
    .opened = rpc_client_stream_opened,
    .space = rpc_client_space,
    .received = rpc_client_received,
    .closed = rpc_client_stream_closed,
};

static void rpc_client_fail(struct rpc_client *client, enum status why)
{
    if (client->state != RPC_CLIENT_CLOSING) {
        client->state = RPC_CLIENT_CLOSING;
        client->why = why;
        stream_close(client->stream);
    }
}

uint64_t rpc_client_progress_ns(const struct rpc_client *client)
{
    return client->state == RPC_CLIENT_CONNECTING ? rpc_connect_progress_ns(client->stream) : client->progress_ns;
}

uint64_t rpc_client_round_trip_ns(const struct rpc_client *client)
{
    return client->round_trip_ns;
}

uint64_t rpc_client_session_left_ns(const struct rpc_client *client)
{
    return list_empty(&client->held) ? rpc_session_left_ns(client->stream) : 0;
}

/* A fast response shows that a slow opening was not due to the link, but for example to a peer that was starting. */
int32_t rpc_client_reconnect_ms(const struct rpc_client *client)
{
    const uint64_t opening_ns = client->progress_ns - client->created_ns;
    const uint64_t limit_ns = RPC_OPEN_ROUND_TRIPS_MAX * client->round_trip_ns;

    return (int32_t)(RPC_RECONNECT_FACTOR * (opening_ns < limit_ns ? opening_ns : limit_ns) / NS_PER_MS);
}

static void rpc_client_connect_timeout(void *context)
{
    struct rpc_client *client = context;
    const uint64_t waited_ns = env_now_ns(client->env) - rpc_client_progress_ns(client);

    if (waited_ns < client->connect_timeout_ns) {
        env_timer_start(client->env, &client->connect_timer, client->connect_timeout_ns - waited_ns);
    } else {
        rpc_client_fail(client, STATUS_TIMEOUT);
    }
}

struct rpc_client *rpc_client_open(struct env *env, const struct rpc_client_options *options,
                                   const struct rpc_client_handler *handler, void *context)
{
    struct rpc_client *client = memory_alloc_zero(1, sizeof(*client));

    client->env = env;
    client->handler = handler;
    client->context = context;
    client->client_id = memory_copy_text(options->client_id, strlen(options->client_id));
    client->response_size_max = options->response_size_max;
    list_init(&client->pending);
    list_init(&client->decoding);
    list_init(&client->held);
    client->throttled = options->throttled;
    client->connect_timeout_ns = options->connect_timeout_ms * NS_PER_MS;
    client->created_ns = env_now_ns(env);
    client->round_trip_ns = UINT64_MAX;
    env_timer_init(&client->connect_timer, rpc_client_connect_timeout, client);
    env_timer_start(env, &client->connect_timer, client->connect_timeout_ns);
    client->stream = rpc_connect(env, options->host, options->port, options->tls, options->identity,
                                 &RPC_CLIENT_HANDLER, client);
    return client;
}

void rpc_client_close(struct rpc_client *client)
{
    rpc_client_fail(client, STATUS_OK);
}

void rpc_call_init(struct rpc_call *call, void (*done)(struct rpc_call *call), void *context)
{
    *call = (struct rpc_call){.done = done, .context = context};
    list_init(&call->link);
    arena_init(&call->arena, RPC_CLIENT_ARENA_BASE);
}

void rpc_call_deinit(struct rpc_call *call)
{
    ASSERT(!call->pending);
    arena_deinit(&call->arena);
    memory_free(call->frame);
    call->frame = NULL;
    call->response = NULL;
}

size_t rpc_call_size(const struct rpc_call *call)
{
    return call->arena.total + call->frame_size;
}

void rpc_call_reuse(struct rpc_call *call, struct rpc_client *client)
{
    if (call->frame != NULL && client->spare == NULL && call->frame_room >= RPC_CLIENT_SPARE_MIN &&
        call->frame_room <= RPC_CLIENT_SPARE_MAX) {
        client->spare = call->frame;
        client->spare_size = call->frame_room;
        call->frame = NULL;
        call->frame_size = 0;
    }
    rpc_call_leave(call, client->env);
}

/* Room for an answer of client->frame_size bytes. */
static void rpc_client_take_room(struct rpc_client *client)
{
    client->frame_room = client->frame_size;
    if (client->frame_size >= RPC_CLIENT_SPARE_MIN && client->spare_size >= client->frame_size) {
        client->frame = client->spare;
        client->frame_room = client->spare_size;
        client->spare = NULL;
        client->spare_size = 0;
        return;
    }
    if (client->frame_size >= RPC_CLIENT_SPARE_MIN && client->frame_size <= RPC_CLIENT_SPARE_MAX) {
        memory_free(client->spare); /* too small: the next ones may be as large as this */
        client->spare = NULL;
        client->spare_size = 0;
        client->frame_room = RPC_CLIENT_SPARE_MIN;
        while (client->frame_room < client->frame_size) {
            client->frame_room *= 2;
        }
    }
    client->frame = memory_alloc(client->frame_room);
}

void rpc_call_leave(struct rpc_call *call, struct env *env)
{
    if (rpc_call_size(call) >= RPC_REMAINS_LARGE) {
        rpc_remains_leave(env, &(struct rpc_remains){.arena = call->arena, .frame = call->frame});
        arena_init(&call->arena, call->arena.limit);
        call->frame = NULL;
    }
    rpc_call_deinit(call);
}

static void rpc_call_end(struct rpc_call *call, enum status status)
{
    ASSERT(call->pending);
    call->pending = false;
    call->status = status;
    list_remove(&call->link);
    call->done(call);
}

static void rpc_call_finish(struct rpc_call *call, enum status status)
{
    env_timer_stop(call->client->env, &call->timer);
    rpc_call_end(call, status);
}

static void rpc_call_timeout(void *context)
{
    struct rpc_call *call = context;
    struct rpc_client *client = call->client;
    const uint64_t now_ns = env_now_ns(client->env);
    const uint64_t deadline_ns = client->muted_until_ns + call->timeout_ms * NS_PER_MS;

    if (client->muted_until_ns > 0 && now_ns < deadline_ns) {
        env_timer_start(client->env, &call->timer, deadline_ns - now_ns);
        return;
    }
    /* Answers are matched in order, so nothing behind this one can be believed: the connection goes. What is still
     * being sent ends with it. */
    if (!call->unanswered) {
        rpc_call_finish(call, STATUS_TIMEOUT);
    }
    rpc_client_fail(client, STATUS_TIMEOUT);
}

static void rpc_client_sent(struct send *send, enum status status)
{
    struct rpc_client_send *out = CONTAINER_OF(send, struct rpc_client_send, send);
    struct rpc_call *call = out->call;

    writer_deinit(&out->writer);
    memory_free(out);
    if (call != NULL) {
        rpc_call_finish(call, status);
    }
}

static void rpc_client_give(struct rpc_client *client, struct rpc_client_send *out)
{
    client->outstanding += out->call == NULL ? 1 : 0;
    stream_send(client->stream, &out->send);
}

/* Starts the renewal that held requests wait for, once the stream is free for it. */
static void rpc_client_renew(struct rpc_client *client)
{
    if (!list_empty(&client->held) && client->outstanding == 0 && !client->renewing &&
        client->state != RPC_CLIENT_CLOSING) {
        client->renewing = true;
        rpc_reauthenticate(client->stream);
    }
}

static void rpc_client_transmit(struct rpc_client *client, struct rpc_call *call, const void *request)
{
    struct rpc_client_send *out = memory_alloc_zero(1, sizeof(*out));
    struct writer *writer = &out->writer;
    const struct request_header header = {
        .key = call->key,
        .version = call->version,
        .correlation_id = call->correlation_id,
        .client_id = string_of(client->client_id),
    };
    size_t at = 0;

    writer_init(writer);
    write_int32(writer, 0);
    request_header_write(&header, writer);
    api_find(call->key)->request.write(request, writer, call->version);
    if (call->enveloped) {
        rpc_envelope_wrap_request(writer, &header, call->sender);
    }
    store_i32(writer->buffer.data, (int32_t)(writer_size(writer) - 4));
    /* Records that were spliced are copied here: the caller's memory need not outlive the call. */
    if (writer->splice_count > 0) {
        struct buffer flat;

        buffer_init(&flat);
        for (size_t i = 0; i < writer->splice_count; i++) {
            const struct splice *splice = &writer->splices[i];

            ASSERT(splice->records.file == NULL);
            buffer_append(&flat, writer->buffer.data + at, splice->at - at);
            buffer_append(&flat, splice->records.data, splice->records.size);
            at = splice->at;
        }
        buffer_append(&flat, writer->buffer.data + at, writer->buffer.size - at);
        writer_deinit(writer);
        writer_init(writer);
        writer->buffer = flat;
    }
    out->part = (struct send_part){.data = writer->buffer.data, .size = writer->buffer.size};
    list_init(&out->send.link);
    out->send.parts = &out->part;
    out->send.part_count = 1;
    out->send.sent = rpc_client_sent;
    out->call = call->unanswered ? call : NULL;
    if (rpc_client_session_left_ns(client) > 0) {
        rpc_client_give(client, out);
    } else {
        list_append(&client->held, &out->send.link);
        rpc_client_renew(client);
    }
}

static void rpc_client_start(struct rpc_client *client, struct rpc_call *call, int16_t key, int16_t version,
                             const void *request, uint32_t timeout_ms)
{
    ASSERT(!call->pending);
    call->client = client;
    call->key = key;
    call->version = version;
    call->correlation_id = client->next_correlation_id++;
    call->pending = true;
    env_timer_init(&call->timer, rpc_call_timeout, call);
    call->started_ns = env_now_ns(client->env);
    call->timeout_ms = timeout_ms;
    env_timer_start(client->env, &call->timer, timeout_ms * NS_PER_MS);
    if (!call->unanswered) {
        list_append(&client->pending, &call->link);
    }
    call->enveloped = call->sender != NULL;
    rpc_client_transmit(client, call, request);
}

void rpc_client_call(struct rpc_client *client, struct rpc_call *call, int16_t key, int16_t version,
                     const void *request,
                     uint32_t timeout_ms)
{
    ASSERT(client->state == RPC_CLIENT_OPEN || client->state == RPC_CLIENT_CLOSING);
    if (client->state == RPC_CLIENT_CLOSING) {
        /* Never inside this call: it is finished with the others when the stream reports its end. */
        call->client = client;
        call->pending = true;
        env_timer_init(&call->timer, rpc_call_timeout, call);
        list_append(&client->pending, &call->link);
        return;
    }
    rpc_client_start(client, call, key, version, request, timeout_ms);
}

static struct api_versions_request rpc_client_introduction(void)
{
    struct api_versions_request request;

    api_versions_request_init(&request);
    request.client_software_name = STRING("millrace");
    request.client_software_version = STRING(MILLRACE_VERSION);
    return request;
}

static void rpc_client_greet(struct rpc_client *client, int16_t version)
{
    const struct api_versions_request request = rpc_client_introduction();

    rpc_client_start(client, &client->greeting, API_API_VERSIONS, version, &request, 10000);
}

void rpc_client_ping(struct rpc_client *client, struct rpc_call *call, uint32_t timeout_ms)
{
    const struct api_versions_request request = rpc_client_introduction();

    rpc_client_call(client, call, API_API_VERSIONS, client->greeting.version, &request, timeout_ms);
}

static void rpc_client_greeted(struct rpc_call *call)
{
    struct rpc_client *client = call->context;
    const struct api_versions_response *response = call->response;
    const int16_t version = call->version;

    if (call->status != STATUS_OK || client->state != RPC_CLIENT_GREETING) {
        return;
    }
    if (response->error_code == 35 && version > 0) {
        rpc_call_deinit(call);
        rpc_call_init(call, rpc_client_greeted, client);
        rpc_client_greet(client, 0);
        return;
    }
    if (response->error_code != 0) {
        rpc_client_fail(client, STATUS_UNSUPPORTED);
        return;
    }
    client->state = RPC_CLIENT_OPEN;
    client->progress_ns = env_now_ns(client->env);
    env_timer_stop(client->env, &client->connect_timer);
    client->handler->opened(client->context, client);
}

static void rpc_client_stream_opened(void *context)
{
    struct rpc_client *client = context;
    struct list *link;

    if (client->renewing) {
        client->renewing = false;
        while (client->state != RPC_CLIENT_CLOSING && (link = list_take_first(&client->held)) != NULL) {
            rpc_client_give(client, LIST_ENTRY(link, struct rpc_client_send, send.link));
        }
    }
    if (client->state != RPC_CLIENT_CONNECTING) {
        return;
    }
    client->state = RPC_CLIENT_GREETING;
    client->progress_ns = env_now_ns(client->env);
    rpc_call_init(&client->greeting, rpc_client_greeted, client);
    rpc_client_greet(client, RPC_CLIENT_GREETING_VERSION);
}

static struct space rpc_client_space(void *context)
{
    struct rpc_client *client = context;

    if (client->state == RPC_CLIENT_CLOSING) {
        return (struct space){NULL, 0};
    }
    if (client->frame == NULL) {
        return (struct space){client->size_bytes + client->size_got, sizeof(client->size_bytes) - client->size_got};
    }
    return (struct space){client->frame + client->frame_got, client->frame_size - client->frame_got};
}

static enum status rpc_call_decode(struct rpc_call *call)
{
    const struct message_type *type = &api_find(call->key)->response;
    struct reader reader;
    int16_t version = call->version;

    call->arena.limit = RPC_CLIENT_ARENA_BASE + RPC_CLIENT_ARENA_PER_BYTE * call->frame_size;
    call->response = arena_need(&call->arena, 1, type->size);
    type->init(call->response);
    reader_init(&reader, bytes_of(call->frame, call->frame_size), &call->arena);
    if (call->enveloped && rpc_envelope_open_response(&reader, call->correlation_id, &call->pins) != ERROR_NONE) {
        return STATUS_LOGIN_REFUSED; /* the server does not take us for a member, or cannot read the principal */
    }
    if (response_header_read(call->key, version, &reader) != call->correlation_id) {
        return STATUS_CORRUPT;
    }
    /* A server that does not know the asked version of ApiVersions answers in version 0 with error 35 first. */
    if (call->key == API_API_VERSIONS && reader_left(&reader) >= 2 && load_i16(reader.at) == 35) {
        version = 0;
    }
    type->read(call->response, &reader, version);
    return reader_ok(&reader) ? STATUS_OK : STATUS_CORRUPT; /* bytes left over are ignored, as by Kafka's clients */
}

uint32_t rpc_call_throttle_ms(const struct rpc_call *call)
{
    const ptrdiff_t offset = api_find(call->key)->throttle_offset;
    int32_t throttle_ms = 0;

    if (call->response != NULL && offset >= 0) {
        memcpy(&throttle_ms, (const char *)call->response + offset, sizeof(throttle_ms));
    }
    return throttle_ms > 0 ? (uint32_t)throttle_ms : 0;
}

/* On the client's loop or on a worker. */
static void rpc_call_work(struct env_job *job)
{
    struct rpc_call *call = CONTAINER_OF(job, struct rpc_call, job);

    call->status = rpc_call_decode(call);
}

static void rpc_call_decoded(struct env_job *job)
{
    struct rpc_call *call = CONTAINER_OF(job, struct rpc_call, job);

    if (call->status != STATUS_OK) {
        call->response = NULL;
        if (call->client != NULL) {
            rpc_client_fail(call->client, call->status);
        }
    } else if (call->client != NULL && call->client->throttled && rpc_call_throttle_ms(call) > 0) {
        call->client->muted_until_ns = env_now_ns(call->client->env) + rpc_call_throttle_ms(call) * NS_PER_MS;
    }
    rpc_call_end(call, call->status);
}

/* The frame is the answer to the first of the pending calls, which takes it. */
static void rpc_client_answer(struct rpc_client *client)
{
    struct rpc_call *call;
    uint8_t *frame = client->frame;

    client->frame = NULL;
    client->size_got = 0;
    if (list_empty(&client->pending) || client->outstanding == 0) {
        memory_free(frame);
        rpc_client_fail(client, STATUS_CORRUPT);
        return;
    }
    client->outstanding--;
    rpc_client_renew(client);
    call = LIST_ENTRY(client->pending.next, struct rpc_call, link);
    if (env_now_ns(client->env) - call->started_ns < client->round_trip_ns) {
        client->round_trip_ns = env_now_ns(client->env) - call->started_ns;
    }
    env_timer_stop(client->env, &call->timer);
    list_remove(&call->link);
    list_append(&client->decoding, &call->link);
    call->frame = frame;
    call->frame_size = client->frame_size;
    call->frame_room = client->frame_room;
    call->job.work = rpc_call_work;
    call->job.done = rpc_call_decoded;
    if (call->patient && call->frame_size > RPC_CLIENT_DECODE_AT_ONCE) {
        env_submit(client->env, ENV_LANE_REQUESTS, &call->job);
    } else {
        rpc_call_work(&call->job);
        rpc_call_decoded(&call->job);
    }
}

static void rpc_client_received(void *context, size_t size)
{
    struct rpc_client *client = context;

    if (client->frame == NULL) {
        client->size_got += size;
        if (client->size_got < sizeof(client->size_bytes)) {
            return;
        }
        client->frame_size = load_u32(client->size_bytes);
        if (client->frame_size < 4 || client->frame_size > client->response_size_max) {
            rpc_client_fail(client, STATUS_TOO_LARGE);
            return;
        }
        rpc_client_take_room(client);
        client->frame_got = 0;
        return;
    }
    client->frame_got += size;
    if (client->frame_got == client->frame_size) {
        rpc_client_answer(client);
    }
}

static void rpc_client_stream_closed(void *context, enum status why)
{
    struct rpc_client *client = context;
    const bool by_us = client->state == RPC_CLIENT_CLOSING;
    const enum status cause = by_us ? client->why : why == STATUS_END || why == STATUS_OK ? STATUS_CLOSED : why;
    struct list *link;

    client->state = RPC_CLIENT_CLOSING;
    env_timer_stop(client->env, &client->connect_timer);
    while ((link = list_take_first(&client->held)) != NULL) {
        rpc_client_sent(LIST_ENTRY(link, struct send, link), cause == STATUS_OK ? STATUS_CLOSED : cause);
    }
    while (!list_empty(&client->pending)) {
        struct rpc_call *call = LIST_ENTRY(client->pending.next, struct rpc_call, link);

        rpc_call_finish(call, cause == STATUS_OK ? STATUS_CLOSED : cause);
    }
    while ((link = list_take_first(&client->decoding)) != NULL) {
        LIST_ENTRY(link, struct rpc_call, link)->client = NULL;
    }
    client->handler->closed(client->context, client, cause);
    if (client->greeting.done != NULL) {
        rpc_call_deinit(&client->greeting);
    }
    memory_free(client->frame);
    memory_free(client->spare);
    memory_free(client->client_id);
    memory_free(client);
}

int16_t rpc_client_version(const struct rpc_client *client, int16_t key, int16_t version_max)
{
    const struct api_versions_response *features = client->greeting.response;
    const struct api *api = api_find(key);

    if (features == NULL || api == NULL) {
        return -1;
    }
    for (int32_t i = 0; i < features->api_keys_count; i++) {
        if (features->api_keys[i].api_key == key) {
            int16_t version = features->api_keys[i].max_version;

            version = version < api->version_max ? version : api->version_max;
            version = version < version_max ? version : version_max;
            return version >= features->api_keys[i].min_version && version >= api->version_min ? version : -1;
        }
    }
    return -1;
}

const char *rpc_client_peer(const struct rpc_client *client)
{
    return stream_peer(client->stream);
}

const struct api_versions_response *rpc_client_features(const struct rpc_client *client)
{
    return client->greeting.response;
}
