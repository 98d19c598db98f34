/* See logins.h. */
#include "controller/console/logins.h"

#include "common/base/fair_limit.h"
#include "common/base/hash.h"
#include "common/base/memory.h"
#include "common/config/monitoring_config.h"
#include "common/config/server_config.h"
#include "common/http/basic_auth.h"
#include "common/http/bearer_logins.h"
#include "common/oauth/bearer.h"
#include "common/security/credentials.h"
#include "common/trace/trace.h"
#include "controller/console/sample/clock.h"
#include "controller/console/sessions.h"

#define SESSION_MS ((int64_t)SESSION_HOURS * 3600 * 1000)

struct logins {
    pthread_mutex_t password_lock; /* held while a password is hashed, which must not delay sessions */
    struct basic_auth *auth;
    struct bearer_logins *bearer; /* NULL: tokens are not accepted */
    struct string token_prefix;   /* of the names that tokens get */
    struct console_sessions *sessions;
    atomic_bool warning_due;
};

static void add_to_basis(struct scram_key *basis, struct bytes part)
{
    const struct scram_key before = *basis;

    scram_hmac(SASL_SCRAM_SHA_512, bytes_of(&before, sizeof(before)), part.size > 0 ? part : bytes_of("", 0), basis);
}

/* Sessions outlast a restart, so the passwords of the configuration count too. */
static struct scram_key login_basis(const void *context, const struct image *image,
                                    const struct console_session *session)
{
    const struct logins *logins = context;
    const struct basic_auth *auth = logins->auth;
    const struct jaas_user *plain = auth->plain != NULL ? jaas_find(auth->plain, session->user) : NULL;
    const bool member = string_equal(auth->member.name, session->user);
    struct scram_key basis = {{0}};

    for (int8_t mechanism = SASL_SCRAM_SHA_256; mechanism <= (int8_t)SASL_SCRAM_SHA_512; mechanism++) {
        const struct credential_image *credential = image_credential(image, session->user, mechanism);

        add_to_basis(&basis, credential != NULL ? credential->stored_key : BYTES_NULL);
    }
    add_to_basis(&basis, plain != NULL ? bytes_of_string(plain->password) : BYTES_NULL);
    if (member) {
        add_to_basis(&basis, bytes_of_string(auth->member.password));
        add_to_basis(&basis, bytes_of_string(auth->member.alternate));
    }
    if (session->by_token && logins->bearer != NULL) {
        add_to_basis(&basis, bytes_of_string(image_groups_claim(image)));
        /* Only if there is one, so that controllers of releases without the setting compute the same. */
        if (logins->token_prefix.size > 0) {
            add_to_basis(&basis, bytes_of_string(logins->token_prefix));
        }
    }
    return basis;
}

struct logins *logins_create(const struct monitor_server *server, struct env *env, const char *cluster_id)
{
    struct logins *logins = memory_alloc_zero(1, sizeof(*logins));
    const struct bearer_rules *bearer = credentials_http_bearer(server->credentials);
    const bool encrypted = monitoring_config_http_tls(server->config);

    logins->auth = monitor_auth_create(server);
    logins->bearer = bearer != NULL ? bearer_logins_create(bearer, env, server->audit) : NULL;
    logins->token_prefix = bearer != NULL ? bearer->jwt.prefix : STRING_NULL;
    logins->sessions =
        console_sessions_create(&(struct console_sessions_options){cluster_id, encrypted, login_basis, logins});
    /* Otherwise the listener has given the warning. */
    atomic_init(&logins->warning_due, !encrypted && !monitoring_config_warns_of_plaintext(server->config));
    pthread_mutex_init(&logins->password_lock, NULL);
    return logins;
}

void logins_destroy(struct logins *logins)
{
    console_sessions_destroy(logins->sessions);
    pthread_mutex_destroy(&logins->password_lock);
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

/* If the verdict's `why` is set, the request has failed. */
static struct jwt_verdict check_token(struct logins *logins, struct request *request, struct string token,
                                      bool begins_session)
{
    const struct jwt_verdict verdict =
        bearer_logins_check(logins->bearer, request->http, token, request->loop.image, begins_session, request->arena);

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
    uint64_t caller = console_sessions_caller(logins->sessions, http);

    if (caller == 0 && http->user != NULL) {
        /* With the password, because a name alone would let anybody use up that user's part. */
        caller = hash_u64(fair_user_id(string_of(http->user))) ^ fair_user_id(string_of(http->password));
    }
    return caller == 0 && bearer.data != NULL ? fair_user_id(bearer) : caller;
}

struct string logins_identify(struct logins *logins, struct request *request, struct string *groups, bool *by_session)
{
    const struct string bearer = bearer_logins_token(logins->bearer, request->http);
    const struct console_session session = console_session_find(logins->sessions, request);
    const struct string user = session.user;

    *groups = session.groups;
    *by_session = user.data != NULL;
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
    const bool by_token = json_find(request->body, "token") != NULL;
    const struct string user =
        by_token ? check_body_token(logins, request, &session_ms, groups) : check_body_password(logins, request);

    if (user.data != NULL) {
        console_session_begin(logins->sessions, request, &(struct console_session){user, *groups, by_token},
                              session_ms);
    }
    return user;
}

void logins_log_out(struct logins *logins, struct request *request)
{
    console_session_end(logins->sessions, request);
}
