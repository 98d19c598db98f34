/* The client side of SASL authentication (SaslHandshake, SaslAuthenticate), below whatever the stream is for. */
#include "common/rpc/client/client_authenticator.h"

#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/sasl/client.h"
#include "common/trace/trace.h"
#include "common/wire/api.h"
#include "common/wire/error.h"

#include "wire/sasl_authenticate.h"
#include "wire/sasl_handshake.h"

/* Of both requests: SaslHandshake 0 would have messages without headers follow. */
#define VERSION 1
/* Limits on the responses of a server that is not authenticated yet. */
#define RESPONSE_MAX 65536
#define RESPONSE_ARENA ((size_t)1024 * 1024)
/* Servers refuse to re-authenticate a connection sooner than this. */
#define RENEWAL_MIN_NS NS_PER_SECOND

struct authenticator {
    struct stream base; /* what the user has */
    struct env *env;
    struct stream *stream; /* the real one */
    const struct stream_handler *handler; /* the user's */
    void *context;
    const struct sasl_identity *identity;
    struct sasl_client exchange;
    bool authenticated;  /* further bytes are the user's */
    bool handshake_done; /* the mechanism is agreed on */
    bool working;        /* a worker has the exchange */
    _Atomic bool user_closed; /* the worker reads it */
    bool stream_closed;  /* while a worker had the exchange, so step_done frees the authenticator */
    enum status why;     /* the failure for which we closed the stream */
    uint64_t renewal_ns; /* when the session is due for renewal, on env_clock_ns; 0: never */
    uint64_t progress_ns; /* when the last request was sent */
    int32_t correlation_id;
    uint8_t size_bytes[4];
    size_t got;
    uint8_t *frame; /* NULL: its size is read */
    uint32_t frame_size;
    struct env_job job;
    enum status status; /* of the worker's step */
    struct bytes challenge;
    struct bytes message;
    struct arena arena; /* of the server's last response */
};

/* A message on its way. */
struct outgoing {
    struct send send;
    struct send_part part;
    struct writer writer;
};

static void authenticator_free(struct authenticator *auth)
{
    sasl_client_deinit(&auth->exchange);
    arena_deinit(&auth->arena);
    memory_free(auth->frame);
    memory_free(auth);
}

static void fail(struct authenticator *auth, enum status why, struct string text)
{
    trace_warn("login_refused", T_TEXT("server", stream_peer(auth->stream)),
               T_TEXT("mechanism", sasl_mechanism_name(auth->identity->mechanism)), T_STRING("why", text));
    auth->why = why;
    stream_close(auth->stream);
}

static void sent(struct send *send, enum status status)
{
    struct outgoing *out = CONTAINER_OF(send, struct outgoing, send);

    (void)status;
    scram_cleanse(out->writer.buffer.data, out->writer.buffer.size);
    writer_deinit(&out->writer);
    memory_free(out);
}

static void send_request(struct authenticator *auth, int16_t key, const void *request)
{
    struct outgoing *out = memory_alloc_zero(1, sizeof(*out));
    const struct request_header header = {
        .key = key, .version = VERSION, .correlation_id = ++auth->correlation_id, .client_id = STRING("millrace")};

    auth->progress_ns = env_now_ns(auth->env);
    writer_init(&out->writer);
    write_int32(&out->writer, 0);
    request_header_write(&header, &out->writer);
    api_find(key)->request.write(request, &out->writer, VERSION);
    store_i32(out->writer.buffer.data, (int32_t)(out->writer.buffer.size - 4));
    out->part = (struct send_part){.data = out->writer.buffer.data, .size = out->writer.buffer.size};
    list_init(&out->send.link);
    out->send.parts = &out->part;
    out->send.part_count = 1;
    out->send.sent = sent;
    stream_send(auth->stream, &out->send);
}

static void begin_exchange(struct authenticator *auth)
{
    struct env *env = auth->env;

    sasl_client_init(&auth->exchange, auth->identity, (uint64_t[2]){env_random(env), env_now_ns(env)});
}

static void opened(void *context)
{
    struct authenticator *auth = context;
    const struct sasl_handshake_request request = {
        .mechanism = string_of(sasl_mechanism_name(auth->identity->mechanism))};

    send_request(auth, API_SASL_HANDSHAKE, &request);
}

static struct space space(void *context)
{
    struct authenticator *auth = context;

    if (auth->authenticated) {
        return auth->handler->space(auth->context);
    }
    if (auth->frame == NULL) {
        return (struct space){auth->size_bytes + auth->got, sizeof(auth->size_bytes) - auth->got};
    }
    return (struct space){auth->frame + auth->got, auth->frame_size - auth->got};
}

static void run_step(struct env_job *job)
{
    struct authenticator *auth = CONTAINER_OF(job, struct authenticator, job);

    /* Hashing for connections that have timed out in the queue would make their successors time out too. */
    if (!auth->user_closed) {
        auth->status = sasl_client_step(&auth->exchange, auth->challenge, &auth->message);
    }
}

static void step_done(struct env_job *job)
{
    struct authenticator *auth = CONTAINER_OF(job, struct authenticator, job);

    auth->working = false;
    if (auth->stream_closed) {
        authenticator_free(auth);
        return;
    }
    if (auth->why != STATUS_OK || auth->user_closed) {
        return;
    }
    memory_free(auth->frame);
    auth->frame = NULL;
    auth->got = 0;
    if (auth->status != STATUS_OK) {
        fail(auth, STATUS_LOGIN_REFUSED,
             auth->identity->mechanism == SASL_OAUTHBEARER ? STRING("the bearer token is missing or was refused")
                                                           : STRING("the server's SCRAM signature is invalid"));
        return;
    }
    if (auth->message.data != NULL) {
        const struct sasl_authenticate_request request = {.auth_bytes = auth->message};

        send_request(auth, API_SASL_AUTHENTICATE, &request);
    } else {
        auth->authenticated = true;
        if (auth->handler->opened != NULL) {
            auth->handler->opened(auth->context);
        }
    }
    stream_resume(auth->stream);
}

/* Runs the next step of the exchange on a worker, because it may take milliseconds. Meanwhile nothing is received, so
 * the frame stays valid. */
static void submit_step(struct authenticator *auth, struct bytes challenge)
{
    auth->challenge = challenge;
    auth->working = true;
    auth->job.work = run_step;
    auth->job.done = step_done;
    env_submit(auth->env, ENV_LANE_COMPUTE, &auth->job);
}

static void on_handshake(struct authenticator *auth, const struct sasl_handshake_response *response)
{
    if (response->error_code != ERROR_NONE) {
        fail(auth, STATUS_LOGIN_UNKNOWN,
             response->error_code == ERROR_UNSUPPORTED_SASL_MECHANISM
                 ? STRING("the server does not offer this mechanism: see its sasl.enabled.mechanisms")
                 : STRING("the server's listener does not use SASL"));
        return;
    }
    auth->handshake_done = true;
    submit_step(auth, bytes_of("", 0));
}

/* Renews at half of the lifetime: the server checks for expiry when it reads a request, which can be long after the
 * request was sent if it waits behind others. */
static void plan_renewal(struct authenticator *auth, int64_t lifetime_ms)
{
    const bool expires = lifetime_ms > 0 && lifetime_ms < INT64_MAX / (int64_t)NS_PER_MS;
    const uint64_t half_ns = expires ? (uint64_t)lifetime_ms * NS_PER_MS / 2 : 0;

    auth->renewal_ns = expires ? env_clock_ns(auth->env) + (half_ns > RENEWAL_MIN_NS ? half_ns : RENEWAL_MIN_NS) : 0;
}

static void on_authenticate(struct authenticator *auth, const struct sasl_authenticate_response *response)
{
    if (response->error_code != ERROR_NONE) {
        fail(auth, STATUS_LOGIN_REFUSED, response->error_message);
        return;
    }
    plan_renewal(auth, response->session_lifetime_ms);
    submit_step(auth, response->auth_bytes);
}

static void frame_arrived(struct authenticator *auth)
{
    const int16_t key = auth->handshake_done ? API_SASL_AUTHENTICATE : API_SASL_HANDSHAKE;
    const struct message_type *type = &api_find(key)->response;
    struct reader reader;
    void *response;
    bool expected;

    arena_reset(&auth->arena);
    response = arena_need(&auth->arena, 1, type->size);
    type->init(response);
    reader_init(&reader, bytes_of(auth->frame, auth->frame_size), &auth->arena);
    expected = response_header_read(key, VERSION, &reader) == auth->correlation_id;
    type->read(response, &reader, VERSION);
    if (!expected || !reader_ok(&reader)) {
        fail(auth, STATUS_CORRUPT, STRING("the server sent a malformed response"));
    } else if (auth->handshake_done) {
        on_authenticate(auth, response);
    } else {
        on_handshake(auth, response);
    }
}

static void received(void *context, size_t size)
{
    struct authenticator *auth = context;

    if (auth->authenticated) {
        auth->handler->received(auth->context, size);
        return;
    }
    auth->got += size;
    if (auth->frame == NULL) {
        if (auth->got < sizeof(auth->size_bytes)) {
            return;
        }
        auth->frame_size = load_u32(auth->size_bytes);
        if (auth->frame_size < 4 || auth->frame_size > RESPONSE_MAX) {
            fail(auth, STATUS_CORRUPT, STRING("the server sent a malformed response"));
            return;
        }
        auth->frame = memory_alloc(auth->frame_size);
        auth->got = 0;
        return;
    }
    if (auth->got == auth->frame_size) {
        frame_arrived(auth);
    }
}

static void drained(void *context)
{
    const struct authenticator *auth = context;

    if (auth->authenticated && auth->handler->drained != NULL) {
        auth->handler->drained(auth->context);
    }
}

static void closed(void *context, enum status why)
{
    struct authenticator *auth = context;

    auth->handler->closed(auth->context, auth->why != STATUS_OK ? auth->why : why);
    auth->stream_closed = true;
    if (!auth->working) {
        authenticator_free(auth);
    }
}

static const struct stream_handler HANDLER = {
    .opened = opened, .space = space, .received = received, .drained = drained, .closed = closed};

/* --- the user's end --- */

static struct authenticator *authenticator_of(const struct stream *stream)
{
    return CONTAINER_OF((struct stream *)(uintptr_t)stream, struct authenticator, base);
}

static void user_sends(struct stream *stream, struct send *send)
{
    stream_send(authenticator_of(stream)->stream, send);
}

static size_t user_unsent(const struct stream *stream)
{
    return stream_unsent(authenticator_of(stream)->stream);
}

static void user_resumes(struct stream *stream)
{
    stream_resume(authenticator_of(stream)->stream);
}

static void user_closes(struct stream *stream)
{
    struct authenticator *auth = authenticator_of(stream);

    auth->user_closed = true;
    stream_close(auth->stream);
}

static const char *user_peer(const struct stream *stream)
{
    return stream_peer(authenticator_of(stream)->stream);
}

static const char *user_subject(const struct stream *stream)
{
    return stream_subject(authenticator_of(stream)->stream);
}

static const struct net_ops USER_OPS = {.send = user_sends,
                                        .unsent = user_unsent,
                                        .resume = user_resumes,
                                        .close = user_closes,
                                        .peer = user_peer,
                                        .subject = user_subject};
static const struct net USER_NET = {&USER_OPS};

struct stream *rpc_connect(struct env *env, const char *host, uint16_t port, struct tls *tls,
                           const struct sasl_identity *identity, const struct stream_handler *handler, void *context)
{
    struct authenticator *auth;

    if (identity == NULL) {
        return net_connect_secured(env->net, host, port, tls, handler, context);
    }
    auth = memory_alloc_zero(1, sizeof(*auth));
    *auth = (struct authenticator){.base = {.net = (struct net *)(uintptr_t)&USER_NET},
                                   .env = env,
                                   .handler = handler,
                                   .context = context,
                                   .identity = identity};
    arena_init(&auth->arena, RESPONSE_ARENA);
    begin_exchange(auth);
    auth->stream = net_connect_secured(env->net, host, port, tls, &HANDLER, auth);
    return &auth->base;
}

uint64_t rpc_connect_progress_ns(const struct stream *stream)
{
    return stream->net == &USER_NET ? authenticator_of(stream)->progress_ns : 0;
}

uint64_t rpc_session_left_ns(const struct stream *stream)
{
    const struct authenticator *auth = stream->net == &USER_NET ? authenticator_of(stream) : NULL;

    if (auth == NULL || auth->renewal_ns == 0) {
        return UINT64_MAX;
    }
    /* Not the loop's cached time, which is stale in a command that was blocked on its output. */
    const uint64_t now_ns = env_clock_ns(auth->env);

    return auth->renewal_ns > now_ns ? auth->renewal_ns - now_ns : 0;
}

void rpc_reauthenticate(struct stream *stream)
{
    struct authenticator *auth = authenticator_of(stream);

    auth->authenticated = false;
    auth->handshake_done = false;
    sasl_client_deinit(&auth->exchange);
    begin_exchange(auth);
    opened(auth);
}
