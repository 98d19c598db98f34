/* See logins.h. */
#include "controller/console/logins.h"

#include "common/base/fair_limit.h"
#include "common/base/hash.h"
#include "common/base/memory.h"
#include "common/config/monitoring_config.h"
#include "common/config/server_config.h"
#include "common/http/basic_auth.h"
#include "common/http/bearer_logins.h"
#include "common/runtime/runtime.h"
#include "common/security/credentials.h"
#include "common/trace/trace.h"
#include "controller/console/sample/clock.h"

#include <stdio.h>

#define TOKEN_BYTES 24
#define TOKEN_LENGTH ((size_t)2 * TOKEN_BYTES)
#define SESSION_MS ((int64_t)SESSION_HOURS * 3600 * 1000)

struct session {
    char token[TOKEN_LENGTH + 1];
    char *user; /* NULL: the slot is free */
    char *groups;
    uint64_t credentials;
    int64_t until_ms;
};

struct logins {
    pthread_mutex_t password_lock; /* held while a password is hashed, which must not delay sessions */
    struct basic_auth *auth;
    struct bearer_logins *bearer; /* NULL: tokens are not accepted */
    char cookie[32]; /* its name. Cookies do not tell ports apart, and a machine may have several controllers */
    bool encrypted;
    atomic_bool warning_due;
    pthread_mutex_t lock;
    struct session sessions[SESSIONS_MAX];
};

struct logins *logins_create(const struct monitor_server *server, struct env *env)
{
    struct logins *logins = memory_alloc_zero(1, sizeof(*logins));
    const struct bearer_rules *bearer = credentials_http_bearer(server->credentials);

    logins->auth = monitor_auth_create(server);
    logins->bearer = bearer != NULL ? bearer_logins_create(bearer, env, server->audit) : NULL;
    monitor_accept_plain_users(server, logins->auth);
    logins->encrypted = monitoring_config_http_tls(server->config);
    /* With http.authentication=basic the listener gives the warning. */
    atomic_init(&logins->warning_due,
                !logins->encrypted && strcmp(config_string(server->config, "http.authentication"), "basic") != 0);
    (void)snprintf(logins->cookie, sizeof(logins->cookie), "millrace_%d", config_int32(server->config, "http.port"));
    pthread_mutex_init(&logins->password_lock, NULL);
    pthread_mutex_init(&logins->lock, NULL);
    return logins;
}

static void session_end(struct session *session)
{
    memory_free(session->user);
    memory_free(session->groups);
    *session = (struct session){0};
}

void logins_destroy(struct logins *logins)
{
    for (size_t i = 0; i < SESSIONS_MAX; i++) {
        session_end(&logins->sessions[i]);
    }
    pthread_mutex_destroy(&logins->password_lock);
    pthread_mutex_destroy(&logins->lock);
    bearer_logins_destroy(logins->bearer);
    memory_free(logins->auth);
    memory_free(logins);
}

bool logins_accept_tokens(const struct logins *logins)
{
    return logins->bearer != NULL;
}

struct string logins_members(const struct logins *logins, struct arena *arena)
{
    const struct basic_auth *auth = logins->auth;

    if (auth->member.name.size == 0) {
        return auth->members;
    }
    return arena_format(arena, PRINCIPAL_PREFIX "%.*s%s%.*s", STRING_ARGS(auth->member.name),
                        auth->members.size > 0 ? ";" : "", STRING_ARGS(auth->members));
}

void logins_warn_of_plaintext(struct logins *logins)
{
    if (atomic_exchange(&logins->warning_due, false)) {
        trace_warn("http_passwords_in_plaintext", T_TEXT("to_do", "set http.ssl.enable=true"));
    }
}

static struct string check_password(struct logins *logins, struct request *request, struct string user,
                                    struct string password, bool begins_session)
{
    enum basic_auth_result result = BASIC_AUTH_FAILED;

    if (user.size <= TEXT_MAX && password.size <= TEXT_MAX && memchr(user.data, 0, user.size) == NULL &&
        memchr(password.data, 0, password.size) == NULL) {
        user = arena_copy_string(request->arena, user);
        password = arena_copy_string(request->arena, password);
        pthread_mutex_lock(&logins->password_lock);
        result = basic_auth_authenticate(logins->auth,
                                         &(struct basic_auth_request){user.data, password.data, request->http->address,
                                                                      request->loop.image,
                                                                      (uint64_t)clock_now_ms() * NS_PER_MS},
                                         begins_session);
        pthread_mutex_unlock(&logins->password_lock);
        scram_cleanse((char *)(uintptr_t)password.data, password.size);
    }
    if (result == BASIC_AUTH_TOO_SOON) {
        (void)request_fail(request, 429, "TOO_MANY_REQUESTS", "A login has just failed; try again in a second.");
    } else if (result != BASIC_AUTH_ALLOWED) {
        (void)request_fail(request, 401, "LOGIN_FAILED", "The user name or the password is wrong.");
    }
    return result == BASIC_AUTH_ALLOWED ? user : STRING_NULL;
}

/* Changes when the user gets another password or is deleted. */
static uint64_t credentials_mark(const struct image *image, const char *user)
{
    uint64_t mark = 0;

    for (int8_t mechanism = SASL_SCRAM_SHA_256; mechanism <= (int8_t)SASL_SCRAM_SHA_512; mechanism++) {
        const struct credential_image *credential = image_credential(image, string_of(user), mechanism);

        mark += credential != NULL ? hash_keyed(credential->stored_key.data, credential->stored_key.size) : 0;
    }
    return mark;
}

/* With the lock held. */
static struct session *session_of(struct logins *logins, const struct http_request *http)
{
    const char *token = http_request_cookie(http, logins->cookie);

    for (size_t i = 0; token != NULL && strlen(token) == TOKEN_LENGTH && i < SESSIONS_MAX; i++) {
        if (logins->sessions[i].user != NULL && scram_equal(logins->sessions[i].token, token, TOKEN_LENGTH)) {
            return &logins->sessions[i];
        }
    }
    return NULL;
}

/* If the verdict's `why` is set, the request has failed. */
static struct jwt_verdict check_token(struct logins *logins, struct request *request, struct string token,
                                      bool begins_session)
{
    struct jwt_verdict verdict =
        bearer_logins_check(logins->bearer, request->http, token, begins_session, request->arena);

    jwt_read_groups(&verdict, image_groups_claim(request->loop.image), request->arena);
    if (verdict.unknown_key) {
        (void)request_fail(request, 503, "UNAVAILABLE", "This controller " BEARER_KEY_MISSING);
    } else if (verdict.why != NULL) {
        (void)request_fail(request, 401, "LOGIN_FAILED", "The login failed: %s.", verdict.why);
    }
    return verdict;
}

uint64_t logins_caller(struct logins *logins, const struct http_request *http)
{
    const struct string bearer = bearer_logins_token(logins->bearer, http);
    const struct session *session;
    uint64_t caller;

    pthread_mutex_lock(&logins->lock);
    session = session_of(logins, http);
    caller = session != NULL ? fair_user_id(string_of(session->user)) : 0;
    pthread_mutex_unlock(&logins->lock);
    if (caller == 0 && http->user != NULL) {
        /* With the password, because a name alone would let anybody use up that user's part. */
        caller = hash_u64(fair_user_id(string_of(http->user))) ^ fair_user_id(string_of(http->password));
    }
    return caller == 0 && bearer.data != NULL ? fair_user_id(bearer) : caller;
}

struct string logins_identify(struct logins *logins, struct request *request, struct string *groups)
{
    const struct string bearer = bearer_logins_token(logins->bearer, request->http);
    struct string user = STRING_NULL;
    const struct session *session;

    pthread_mutex_lock(&logins->lock);
    session = session_of(logins, request->http);
    if (session != NULL && clock_now_ms() < session->until_ms &&
        session->credentials == credentials_mark(request->loop.image, session->user)) {
        user = arena_copy_string(request->arena, string_of(session->user));
        *groups = arena_copy_string(request->arena, string_of(session->groups));
    }
    pthread_mutex_unlock(&logins->lock);
    if (user.data == NULL && request->http->user != NULL) {
        return check_password(logins, request, string_of(request->http->user), string_of(request->http->password),
                              false);
    }
    if (user.data == NULL && bearer.data != NULL) {
        const struct jwt_verdict verdict = check_token(logins, request, bearer, false);

        *groups = verdict.groups;
        return verdict.why == NULL ? verdict.subject : STRING_NULL;
    }
    return user;
}

static void set_cookie(const struct logins *logins, struct request *request, const char *token, int seconds)
{
    http_response_add_header(request->answer, "Set-Cookie",
                             arena_format(request->arena, "%s=%s; Path=/api/; Max-Age=%d; HttpOnly; SameSite=Strict%s",
                                          logins->cookie, token, seconds, logins->encrypted ? "; Secure" : "")
                                 .data);
}

/* With the lock held. A free slot has the earliest end of all. */
static struct session *session_to_replace(struct logins *logins, struct string user)
{
    struct session *oldest = logins->sessions;
    struct session *own = NULL;
    int own_count = 0;

    for (struct session *session = logins->sessions; session < logins->sessions + SESSIONS_MAX; session++) {
        oldest = session->until_ms < oldest->until_ms ? session : oldest;
        if (string_is(user, session->user)) {
            own = own == NULL || session->until_ms < own->until_ms ? session : own;
            own_count++;
        }
    }
    return own != NULL && own_count >= SESSIONS_PER_USER ? own : oldest;
}

/* Shortens *session_ms to the life of the token. */
static struct string check_body_token(struct logins *logins, struct request *request, int64_t *session_ms,
                                      struct string *groups)
{
    const struct string token = body_text(request, "token", BEARER_MESSAGE_MAX, REQUIRED);

    if (json_find(request->body, "user") != NULL || json_find(request->body, "password") != NULL) {
        (void)request_invalid(request, "Send either a token, or a user and a password.");
    }
    if (logins->bearer == NULL) {
        (void)request_fail(request, 401, "LOGIN_FAILED",
                           "This controller accepts no tokens: see listener.name.http.sasl.enabled.mechanisms.");
    }
    if (request->failed) {
        return STRING_NULL;
    }
    const struct jwt_verdict verdict = check_token(logins, request, token, true);
    const int64_t left_ms = (int64_t)(bearer_session_ns(verdict.expires_ms, clock_wall_ms()) / NS_PER_MS);

    *groups = verdict.groups;
    *session_ms = left_ms < *session_ms ? left_ms : *session_ms;
    return verdict.why == NULL ? verdict.subject : STRING_NULL;
}

static struct string check_body_password(struct logins *logins, struct request *request)
{
    const struct string name = body_text(request, "user", TEXT_MAX, REQUIRED);
    const struct string password = body_text(request, "password", TEXT_MAX, REQUIRED);

    return request->failed ? STRING_NULL : check_password(logins, request, name, password, true);
}

struct string logins_log_in(struct logins *logins, struct request *request, struct string *groups)
{
    int64_t session_ms = SESSION_MS;
    const struct string user = json_find(request->body, "token") != NULL
                                   ? check_body_token(logins, request, &session_ms, groups)
                                   : check_body_password(logins, request);
    uint8_t secret[TOKEN_BYTES];
    struct session *session;

    if (user.data == NULL) {
        return user;
    }
    runtime_fill_random(secret, sizeof(secret));
    pthread_mutex_lock(&logins->lock);
    session = session_to_replace(logins, user);
    session_end(session);
    for (size_t i = 0; i < TOKEN_BYTES; i++) {
        (void)snprintf(session->token + 2 * i, 3, "%02x", secret[i]);
    }
    session->user = memory_copy_text(user.data, user.size);
    session->groups = groups->size > 0 ? memory_copy_text(groups->data, groups->size) : NULL;
    session->credentials = credentials_mark(request->loop.image, session->user);
    session->until_ms = clock_now_ms() + session_ms;
    set_cookie(logins, request, session->token, (int)(session_ms / 1000));
    pthread_mutex_unlock(&logins->lock);
    return user;
}

void logins_log_out(struct logins *logins, struct request *request)
{
    struct session *session;

    pthread_mutex_lock(&logins->lock);
    session = session_of(logins, request->http);
    if (session != NULL) {
        session_end(session);
    }
    pthread_mutex_unlock(&logins->lock);
    set_cookie(logins, request, "", 0);
}
