/* The calling side of signing in (SaslHandshake, SaslAuthenticate), below whatever the stream is for. */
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
/* The answers of a server that has not proved anything yet. */
#define ANSWER_MAX 65536
#define ANSWER_ARENA ((size_t)1024 * 1024)
/* Servers refuse to re-authenticate a connection sooner than this. */
#define RENEWAL_MIN_NS NS_PER_SECOND

struct entrance {
    struct stream base; /* what the user has */
    struct env *env;
    struct stream *stream; /* the real one */
    const struct stream_handler *handler; /* the user's */
    void *context;
    const struct sasl_identity *identity;
    struct sasl_client exchange;
    bool in;         /* the rest is the user's */
    bool shaken;     /* the mechanism is agreed on */
    bool working;    /* a worker has the exchange */
    bool dismissed;  /* the user has closed it */
    bool gone;       /* the stream, while a worker had it */
    enum status why; /* we closed it for that */
    uint64_t renewal_ns; /* when the session is due for renewal, on env_clock_ns; 0: never */
    int32_t correlation_id;
    uint8_t size_bytes[4];
    size_t got;
    uint8_t *frame; /* NULL: its size is read */
    uint32_t frame_size;
    struct env_job job;
    enum status status; /* of the worker's step */
    struct bytes answer;
    struct bytes message;
    struct arena arena; /* of the server's last answer */
};

/* A message on its way. */
struct outgoing {
    struct send send;
    struct send_part part;
    struct writer writer;
};

static void entrance_free(struct entrance *entrance)
{
    sasl_client_deinit(&entrance->exchange);
    arena_deinit(&entrance->arena);
    memory_free(entrance->frame);
    memory_free(entrance);
}

static void give_up(struct entrance *entrance, enum status why, struct string text)
{
    trace_warn("login_refused", T_TEXT("server", stream_peer(entrance->stream)),
               T_TEXT("mechanism", sasl_mechanism_name(entrance->identity->mechanism)), T_STRING("why", text));
    entrance->why = why;
    stream_close(entrance->stream);
}

static void sent(struct send *send, enum status status)
{
    struct outgoing *out = CONTAINER_OF(send, struct outgoing, send);

    (void)status;
    scram_forget(out->writer.buffer.data, out->writer.buffer.size);
    writer_deinit(&out->writer);
    memory_free(out);
}

static void say(struct entrance *entrance, int16_t key, const void *request)
{
    struct outgoing *out = memory_alloc_zero(1, sizeof(*out));
    const struct request_header header = {
        .key = key, .version = VERSION, .correlation_id = ++entrance->correlation_id, .client_id = STRING("millrace")};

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
    stream_send(entrance->stream, &out->send);
}

static void begin_exchange(struct entrance *entrance)
{
    struct env *env = entrance->env;

    sasl_client_init(&entrance->exchange, entrance->identity, (uint64_t[2]){env_random(env), env_now_ns(env)});
}

static void opened(void *context)
{
    struct entrance *entrance = context;
    const struct sasl_handshake_request request = {
        .mechanism = string_of(sasl_mechanism_name(entrance->identity->mechanism))};

    say(entrance, API_SASL_HANDSHAKE, &request);
}

static struct space space(void *context)
{
    struct entrance *entrance = context;

    if (entrance->in) {
        return entrance->handler->space(entrance->context);
    }
    if (entrance->frame == NULL) {
        return (struct space){entrance->size_bytes + entrance->got, sizeof(entrance->size_bytes) - entrance->got};
    }
    return (struct space){entrance->frame + entrance->got, entrance->frame_size - entrance->got};
}

static void work(struct env_job *job)
{
    struct entrance *entrance = CONTAINER_OF(job, struct entrance, job);

    entrance->status = sasl_client_step(&entrance->exchange, entrance->answer, &entrance->message);
}

static void worked(struct env_job *job)
{
    struct entrance *entrance = CONTAINER_OF(job, struct entrance, job);

    entrance->working = false;
    if (entrance->gone) {
        entrance_free(entrance);
        return;
    }
    if (entrance->why != STATUS_OK || entrance->dismissed) {
        return;
    }
    memory_free(entrance->frame);
    entrance->frame = NULL;
    entrance->got = 0;
    if (entrance->status != STATUS_OK) {
        give_up(entrance, STATUS_LOGIN_REFUSED, STRING("the server's SCRAM signature is invalid"));
        return;
    }
    if (entrance->message.data != NULL) {
        const struct sasl_authenticate_request request = {.auth_bytes = entrance->message};

        say(entrance, API_SASL_AUTHENTICATE, &request);
    } else {
        entrance->in = true;
        if (entrance->handler->opened != NULL) {
            entrance->handler->opened(entrance->context);
        }
    }
    stream_resume(entrance->stream);
}

/* The next step of the exchange, which may take milliseconds. Meanwhile there is no room for what comes, and the frame
 * stays. */
static void go_on(struct entrance *entrance, struct bytes answer)
{
    entrance->answer = answer;
    entrance->working = true;
    entrance->job.work = work;
    entrance->job.done = worked;
    env_submit(entrance->env, ENV_LANE_COMPUTE, &entrance->job);
}

static void handshake_answered(struct entrance *entrance, const struct sasl_handshake_response *response)
{
    if (response->error_code != ERROR_NONE) {
        give_up(entrance, STATUS_LOGIN_UNKNOWN,
                response->error_code == ERROR_UNSUPPORTED_SASL_MECHANISM
                    ? STRING("the server does not offer this mechanism: see its sasl.enabled.mechanisms")
                    : STRING("the server's listener does not use SASL"));
        return;
    }
    entrance->shaken = true;
    go_on(entrance, bytes_of("", 0));
}

/* Renews at half of the lifetime: the server checks for expiry when it reads a request, which can be long after the
 * request was sent if it waits behind others. */
static void plan_renewal(struct entrance *entrance, int64_t lifetime_ms)
{
    const bool expires = lifetime_ms > 0 && lifetime_ms < INT64_MAX / (int64_t)NS_PER_MS;
    const uint64_t half_ns = expires ? (uint64_t)lifetime_ms * NS_PER_MS / 2 : 0;

    entrance->renewal_ns =
        expires ? env_clock_ns(entrance->env) + (half_ns > RENEWAL_MIN_NS ? half_ns : RENEWAL_MIN_NS) : 0;
}

static void authenticate_answered(struct entrance *entrance, const struct sasl_authenticate_response *response)
{
    if (response->error_code != ERROR_NONE) {
        give_up(entrance, STATUS_LOGIN_REFUSED, response->error_message);
        return;
    }
    plan_renewal(entrance, response->session_lifetime_ms);
    go_on(entrance, response->auth_bytes);
}

static void frame_arrived(struct entrance *entrance)
{
    const int16_t key = entrance->shaken ? API_SASL_AUTHENTICATE : API_SASL_HANDSHAKE;
    const struct message_type *type = &api_find(key)->response;
    struct reader reader;
    void *response;
    bool expected;

    arena_reset(&entrance->arena);
    response = arena_need(&entrance->arena, 1, type->size);
    type->init(response);
    reader_init(&reader, bytes_of(entrance->frame, entrance->frame_size), &entrance->arena);
    expected = response_header_read(key, VERSION, &reader) == entrance->correlation_id;
    type->read(response, &reader, VERSION);
    if (!expected || !reader_ok(&reader)) {
        give_up(entrance, STATUS_CORRUPT, STRING("the server sent a malformed response"));
    } else if (entrance->shaken) {
        authenticate_answered(entrance, response);
    } else {
        handshake_answered(entrance, response);
    }
}

static void received(void *context, size_t size)
{
    struct entrance *entrance = context;

    if (entrance->in) {
        entrance->handler->received(entrance->context, size);
        return;
    }
    entrance->got += size;
    if (entrance->frame == NULL) {
        if (entrance->got < sizeof(entrance->size_bytes)) {
            return;
        }
        entrance->frame_size = load_u32(entrance->size_bytes);
        if (entrance->frame_size < 4 || entrance->frame_size > ANSWER_MAX) {
            give_up(entrance, STATUS_CORRUPT, STRING("the server sent a malformed response"));
            return;
        }
        entrance->frame = memory_alloc(entrance->frame_size);
        entrance->got = 0;
        return;
    }
    if (entrance->got == entrance->frame_size) {
        frame_arrived(entrance);
    }
}

static void drained(void *context)
{
    const struct entrance *entrance = context;

    if (entrance->in && entrance->handler->drained != NULL) {
        entrance->handler->drained(entrance->context);
    }
}

static void closed(void *context, enum status why)
{
    struct entrance *entrance = context;

    entrance->handler->closed(entrance->context, entrance->why != STATUS_OK ? entrance->why : why);
    entrance->gone = true;
    if (!entrance->working) {
        entrance_free(entrance);
    }
}

static const struct stream_handler HANDLER = {
    .opened = opened, .space = space, .received = received, .drained = drained, .closed = closed};

/* --- the user's end --- */

static struct entrance *entrance_of(const struct stream *stream)
{
    return CONTAINER_OF((struct stream *)(uintptr_t)stream, struct entrance, base);
}

static void user_sends(struct stream *stream, struct send *send)
{
    stream_send(entrance_of(stream)->stream, send);
}

static size_t user_unsent(const struct stream *stream)
{
    return stream_unsent(entrance_of(stream)->stream);
}

static void user_resumes(struct stream *stream)
{
    stream_resume(entrance_of(stream)->stream);
}

static void user_closes(struct stream *stream)
{
    struct entrance *entrance = entrance_of(stream);

    entrance->dismissed = true;
    stream_close(entrance->stream);
}

static const char *user_peer(const struct stream *stream)
{
    return stream_peer(entrance_of(stream)->stream);
}

static const char *user_subject(const struct stream *stream)
{
    return stream_subject(entrance_of(stream)->stream);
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
    struct entrance *entrance;

    if (identity == NULL) {
        return net_connect_secured(env->net, host, port, tls, handler, context);
    }
    entrance = memory_alloc_zero(1, sizeof(*entrance));
    *entrance = (struct entrance){.base = {.net = (struct net *)(uintptr_t)&USER_NET},
                                  .env = env,
                                  .handler = handler,
                                  .context = context,
                                  .identity = identity};
    arena_init(&entrance->arena, ANSWER_ARENA);
    begin_exchange(entrance);
    entrance->stream = net_connect_secured(env->net, host, port, tls, &HANDLER, entrance);
    return &entrance->base;
}

bool rpc_session_is_due(const struct stream *stream)
{
    const struct entrance *entrance = stream->net == &USER_NET ? entrance_of(stream) : NULL;

    /* Not the turn's clock: a command that was blocked on its output calls with a time that is long past. */
    return entrance != NULL && entrance->renewal_ns != 0 && env_clock_ns(entrance->env) >= entrance->renewal_ns;
}

void rpc_reauthenticate(struct stream *stream)
{
    struct entrance *entrance = entrance_of(stream);

    entrance->in = false;
    entrance->shaken = false;
    sasl_client_deinit(&entrance->exchange);
    begin_exchange(entrance);
    opened(entrance);
}
