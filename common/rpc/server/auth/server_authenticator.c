/* Authenticates a connection by SASL, with Kafka's responses. */
#include "common/rpc/server/auth/server_authenticator.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/metadata/image.h"
#include "common/metadata/logins.h"
#include "common/oauth/bearer.h"
#include "common/oauth/key_source.h"
#include "common/rpc/server/audit/audit.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/rpc/server/auth/login_session.h"
#include "common/rpc/server/connection.h"
#include "common/security/token_user.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"

#include "wire/sasl_authenticate.h"
#include "wire/sasl_handshake.h"

/* A handshake that follows the previous one sooner than this gets ILLEGAL_SASL_STATE. */
#define REAUTHENTICATION_MIN_NS NS_PER_SECOND

enum login_state { LOGIN_HANDSHAKE, LOGIN_EXCHANGE, LOGIN_DONE, LOGIN_FAILED };

struct bearer_exchange {
    int64_t now_ms; /* the wall clock, for the worker */
    struct jwt_verdict verdict;
    bool had_keys;   /* the verdict was reached with a key set */
    bool waited;     /* for a newer key set */
    bool challenged; /* the token is refused, and the error has been sent as a challenge */
    struct key_waiter waiter;
    struct rpc_request *request; /* while it waits */
};

struct rpc_authenticator {
    const struct sasl_rules *rules;
    enum login_state state;
    bool tokens; /* messages come without a header */
    bool reauthenticating;
    enum sasl_mechanism mechanism;
    struct sasl_server exchange; /* while EXCHANGE */
    struct bearer_exchange bearer; /* used instead for OAUTHBEARER */
    struct image *image;         /* in which the worker finds the user's credential */
    enum sasl_result result;
    struct bytes message;
    uint64_t begun_ns;
    uint64_t expires_ns; /* 0: never */
    struct env_timer delay; /* of the response to a failed authentication */
    struct rpc_request *delayed;
};

static void complete_failure(void *context);

struct rpc_authenticator *rpc_authenticator_create(const struct sasl_rules *rules)
{
    struct rpc_authenticator *login = memory_alloc_zero(1, sizeof(*login));

    login->rules = rules;
    env_timer_init(&login->delay, complete_failure, login);
    return login;
}

static void end_exchange(struct rpc_authenticator *login)
{
    if (login->state == LOGIN_EXCHANGE) {
        sasl_server_deinit(&login->exchange);
    }
    image_unref(login->image);
    login->image = NULL;
}

void rpc_authenticator_destroy(struct rpc_authenticator *login)
{
    if (login != NULL) {
        ASSERT(login->delayed == NULL);
        end_exchange(login);
        memory_free(login);
    }
}

const char *rpc_authenticator_refuses(const struct rpc_authenticator *login, int16_t key, uint64_t now_ns)
{
    if (key == API_SASL_HANDSHAKE) {
        return NULL;
    }
    if (login->state != LOGIN_DONE) {
        return key == API_API_VERSIONS || key == API_SASL_AUTHENTICATE ? NULL : "the client has not authenticated";
    }
    return login->expires_ns != 0 && now_ns > login->expires_ns ? "the session has expired" : NULL;
}

bool rpc_authenticator_takes_tokens(const struct rpc_authenticator *login)
{
    return login != NULL && login->state == LOGIN_EXCHANGE && login->tokens;
}

bool rpc_authenticator_is_done(const struct rpc_authenticator *login)
{
    return login != NULL && login->state == LOGIN_DONE;
}

uint32_t rpc_authenticator_frame_max(const struct rpc_authenticator *login, uint32_t otherwise)
{
    return login == NULL || login->state == LOGIN_DONE || login->rules->message_size_max > otherwise
               ? otherwise
               : login->rules->message_size_max;
}

static struct rpc_authenticator *login_of(const struct rpc_request *request)
{
    return request->connection->login;
}

/* --- failing --- */

static void complete_failure(void *context)
{
    struct rpc_authenticator *login = context;
    struct rpc_request *request = login->delayed;

    login->delayed = NULL;
    if (login->tokens) {
        rpc_request_complete_by_closing(request); /* raw tokens cannot carry an error */
    } else {
        rpc_request_complete_and_close(request);
    }
}

/* The client has disconnected, or memory is short. */
static void cancel_delay(struct rpc_request *request)
{
    struct rpc_authenticator *login = login_of(request);

    env_timer_stop(request->env, &login->delay);
    complete_failure(login);
}

/* The response is filled; it and the end of the connection follow after a while, so that guessing takes time. */
static void fail(struct rpc_request *request)
{
    struct rpc_authenticator *login = login_of(request);

    end_exchange(login);
    login->state = LOGIN_FAILED;
    login->delayed = request;
    if (rpc_request_is_deserted(request)) {
        complete_failure(login);
        return;
    }
    request->cancel = cancel_delay;
    env_timer_start(request->env, &login->delay, login->rules->failure_delay_ns);
}

/* --- SaslHandshake --- */

static void list_mechanisms(struct rpc_request *request, const struct sasl_rules *rules)
{
    struct sasl_handshake_response *response = request->response;

    response->mechanisms = arena_need(&request->arena, SASL_ALL_MECHANISMS, sizeof(*response->mechanisms));
    for (int i = 0; i < SASL_ALL_MECHANISMS; i++) {
        if (rules->offered[i]) {
            response->mechanisms[response->mechanisms_count++] =
                string_of(sasl_mechanism_name((enum sasl_mechanism)i));
        }
    }
}

/* Re-authentication is allowed only for a session that expires, and at a limited rate. */
static bool may_begin(const struct rpc_authenticator *login, uint64_t now_ns)
{
    return login != NULL && (login->state == LOGIN_HANDSHAKE ||
                             (login->state == LOGIN_DONE && login->expires_ns != 0 &&
                              now_ns - login->begun_ns >= REAUTHENTICATION_MIN_NS));
}

void rpc_handle_sasl_handshake(struct rpc_request *request)
{
    const struct sasl_handshake_request *body = request->body;
    struct sasl_handshake_response *response = request->response;
    struct rpc_authenticator *login = login_of(request);
    const uint64_t now_ns = env_now_ns(request->env);
    enum sasl_mechanism mechanism;

    if (!may_begin(login, now_ns)) {
        response->error_code = ERROR_ILLEGAL_SASL_STATE;
        if (login == NULL || login->state == LOGIN_DONE) {
            rpc_request_complete(request);
        } else {
            rpc_request_hold_back(request);
            fail(request);
        }
        return;
    }
    list_mechanisms(request, login->rules);
    if (!sasl_mechanism_find(body->mechanism, &mechanism) || !login->rules->offered[mechanism]) {
        response->error_code = ERROR_UNSUPPORTED_SASL_MECHANISM;
        rpc_audit_login_failure(request, NULL, STRING_NULL);
        rpc_request_hold_back(request);
        fail(request);
        return;
    }
    login->reauthenticating = login->state == LOGIN_DONE;
    login->mechanism = mechanism;
    login->tokens = request->version == 0;
    login->begun_ns = now_ns;
    login->state = LOGIN_EXCHANGE;
    login->bearer = (struct bearer_exchange){0};
    sasl_server_init(&login->exchange, mechanism, (uint64_t[2]){env_random(request->env), now_ns});
    rpc_request_complete(request);
}

/* --- SaslAuthenticate --- */

static void refuse(struct rpc_request *request, int16_t error, struct string text)
{
    struct sasl_authenticate_response *response = request->response;

    response->error_code = error;
    response->error_message = text;
    response->auth_bytes = bytes_of("", 0);
}

/* Once for each failed exchange. The user name is not logged: it may be a password typed in the wrong field. */
static void report_failure(struct rpc_request *request)
{
    const struct rpc_authenticator *login = login_of(request);
    const char *mechanism = sasl_mechanism_name(login->mechanism);
    const bool names_user = login->exchange.known && !login->exchange.first.token;

    trace_info("login_failed", T_TEXT("peer", rpc_request_peer(request)), T_TEXT("mechanism", mechanism));
    rpc_audit_login_failure(request, mechanism, names_user ? login->exchange.first.name : STRING_NULL);
}

static void fail_authentication(struct rpc_request *request, struct string why)
{
    report_failure(request);
    refuse(request, ERROR_SASL_AUTHENTICATION_FAILED, why);
    fail(request);
}

/* `valid_ns`: for how long the user's credential is valid; 0: without end. */
static void succeed(struct rpc_request *request, struct string user, uint64_t valid_ns)
{
    struct rpc_authenticator *login = login_of(request);
    struct sasl_authenticate_response *response = request->response;
    const uint64_t limit_ns = login->rules->session_ns;
    const uint64_t session_ns = valid_ns != 0 && (limit_ns == 0 || valid_ns < limit_ns) ? valid_ns : limit_ns;
    const struct string principal = arena_format(&request->arena, PRINCIPAL_PREFIX "%.*s", STRING_ARGS(user));

    if (!rpc_request_sign_in(request, principal)) {
        fail_authentication(request, arena_format(&request->arena,
                                                  "Cannot change principals during re-authentication from %.*s to %.*s",
                                                  STRING_ARGS(request->principal), STRING_ARGS(principal)));
        return;
    }
    rpc_login_session_begin(request, &login->exchange);
    rpc_groups_replace(request->connection, login->bearer.verdict.groups);
    if (login->mechanism == SASL_OAUTHBEARER) {
        rpc_login_session_watch_oauth(request->connection, image_groups_claim(login->image),
                                      login->rules->bearer->shares_names);
    }
    rpc_audit_login(request, sasl_mechanism_name(login->mechanism), login->bearer.verdict.groups);
    end_exchange(login);
    login->state = LOGIN_DONE;
    /* A member's password is in its configuration for good. */
    login->expires_ns = session_ns == 0 || request->role == CALLER_MEMBER ? 0 : env_now_ns(request->env) + session_ns;
    response->session_lifetime_ms = login->expires_ns == 0 ? 0 : (int64_t)(session_ns / NS_PER_MS);
    rpc_request_complete(request);
}

static void stepped(struct rpc_request *request)
{
    struct rpc_authenticator *login = login_of(request);
    struct sasl_authenticate_response *response = request->response;

    if (login->result == SASL_REFUSED ||
        (login->result == SASL_DONE && !rpc_login_is_current(request, &login->exchange))) {
        const char *why = login->exchange.why;
        const char *phase = login->reauthenticating ? "re-authentication" : "authentication";

        fail_authentication(request, why != NULL ? arena_copy_string(&request->arena, string_of(why))
                                                 : arena_format(&request->arena,
                                                                "Authentication failed during %s due to invalid "
                                                                "credentials with SASL mechanism %s",
                                                                phase, sasl_mechanism_name(login->mechanism)));
        return;
    }
    /* The exchange may be freed before the response is encoded. */
    response->auth_bytes = bytes_of_string(arena_copy_string(
        &request->arena, (struct string){(const char *)login->message.data, login->message.size}));
    if (login->result == SASL_DONE) {
        succeed(request, login->exchange.user, 0);
    } else {
        rpc_request_complete(request);
    }
}

/* On a worker, which has exclusive use of the exchange meanwhile. */
static void step(struct rpc_request *request)
{
    struct rpc_authenticator *login = request->aside;
    const struct sasl_authenticate_request *body = request->body;
    struct sasl_users users = {.find = image_find_scram_credential,
                               .context = login->image,
                               .plain = login->rules->plain,
                               .member = login->rules->member,
                               .secret = login->rules->secret};

    rpc_login_complete_users(request, &users);
    login->result = sasl_server_step(&login->exchange, &users, body->auth_bytes, &login->message);
    rpc_request_run_on(request, request->env, stepped);
}

/* --- OAUTHBEARER --- */

static void judge_token(struct rpc_request *request);

static void keys_loaded(struct key_waiter *waiter)
{
    judge_token(CONTAINER_OF(waiter, struct bearer_exchange, waiter)->request);
}

static void token_judged(struct rpc_request *request)
{
    struct rpc_authenticator *login = login_of(request);
    struct bearer_exchange *bearer = &login->bearer;
    struct sasl_authenticate_response *response = request->response;
    const struct jwt_verdict *verdict = &bearer->verdict;

    if (verdict->why == NULL) {
        response->auth_bytes = bytes_of("", 0);
        succeed(request, verdict->subject, bearer_session_ns(verdict->expires_ms, env_wall_ms(request->env)));
        return;
    }
    if (verdict->unknown_key && !bearer->waited) {
        bearer->request = request;
        bearer->waited = key_source_await(login->rules->bearer->keys, request->env, &bearer->waiter, keys_loaded);
        if (bearer->waited) {
            return;
        }
    }
    if (verdict->unknown_key && !(bearer->waited && bearer->had_keys)) {
        /* The token may well be valid. Clients give up after an authentication error, but retry after a disconnect. */
        rpc_request_complete_by_closing(request);
        return;
    }
    /* Reported now, because some clients disconnect instead of acknowledging the challenge. */
    report_failure(request);
    trace_info("bearer_token_refused", T_TEXT("peer", rpc_request_peer(request)), T_TEXT("why", verdict->why));
    bearer->challenged = true;
    response->auth_bytes = bytes_of_string(BEARER_ERROR);
    rpc_request_complete(request);
}

/* On a worker. */
static void verify_token(struct rpc_request *request)
{
    struct rpc_authenticator *login = request->aside;
    const struct sasl_authenticate_request *body = request->body;
    const struct bearer_rules *rules = login->rules->bearer;
    struct jwks *keys = key_source_keys(rules->keys);

    login->bearer.had_keys = keys != NULL;
    login->bearer.verdict = bearer_judge(rules, keys, body->auth_bytes, login->bearer.now_ms, &request->arena);
    token_user_complete(&login->bearer.verdict, rules, login->image, &request->arena);
    jwks_unref(keys);
    rpc_request_run_on(request, request->env, token_judged);
}

static void judge_token(struct rpc_request *request)
{
    struct rpc_authenticator *login = login_of(request);

    if (login->bearer.challenged) {
        refuse(request, ERROR_SASL_AUTHENTICATION_FAILED, BEARER_ERROR);
        fail(request);
        return;
    }
    login->bearer.now_ms = env_wall_ms(request->env);
    request->aside = login;
    request->login = RPC_LOGIN_PROVES;
    rpc_request_run_aside(request, verify_token);
}

void rpc_handle_sasl_authenticate(struct rpc_request *request)
{
    struct rpc_authenticator *login = login_of(request);

    if (login == NULL || login->state == LOGIN_DONE) {
        refuse(request, ERROR_ILLEGAL_SASL_STATE,
               STRING("SaslAuthenticate request received after successful authentication"));
        rpc_request_complete(request);
        return;
    }
    rpc_request_hold_back(request);
    if (login->state != LOGIN_EXCHANGE) {
        rpc_request_complete_by_closing(request);
        return;
    }
    image_unref(login->image);
    login->image = image_ref(request->connection->server->options.image(request->service));
    if (login->mechanism == SASL_OAUTHBEARER) {
        judge_token(request);
        return;
    }
    request->aside = login;
    request->login = sasl_server_will_hash(&login->exchange) ? RPC_LOGIN_HASHES : RPC_LOGIN_PROVES;
    request->worked = login->exchange.challenged; /* the second message of SCRAM continues the work on the first */
    rpc_request_run_aside(request, step);
}
