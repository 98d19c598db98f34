/* See sessions.h. A cookie is the time of the login and a secret, both in hexadecimal. A session's value is
 * "END USER SEAL GROUPS", where the seal is "t" for a token or "p" for a password, and an HMAC of the basis under the
 * cookie. The metadata therefore holds nothing with which to log in or to guess a password. */
#include "controller/console/sessions.h"

#include "common/base/base64.h"
#include "common/base/fair_limit.h"
#include "common/base/memory.h"
#include "common/metadata/logins.h"
#include "common/runtime/runtime.h"
#include "common/wire/error.h"
#include "controller/console/sample/clock.h"
#include "wire/incremental_alter_configs.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define COOKIE_LENGTH 65
#define COOKIE_NAME_SIZE 48
/* A session of this age may not have reached this controller yet. It allows for clocks that differ. */
#define SESSION_YOUNG_MS 5000
#define SESSION_WAIT_MS 1000
#define SESSION_POLL_MS 20
/* Anybody can send a cookie that looks young, so only some workers may wait. */
#define SESSION_WAITS_MAX (REQUEST_WORKERS / 2)

struct known_session {
    char cookie[COOKIE_LENGTH]; /* zeros: the slot is free */
    uint64_t caller;
    int64_t end_ms;
    char *value; /* NULL: it is in the metadata */
};

struct console_sessions {
    struct console_sessions_options options;
    atomic_int waits;
    pthread_mutex_t lock;
    struct known_session known[CONSOLE_SESSIONS_MAX];
};

struct console_sessions *console_sessions_create(const struct console_sessions_options *options)
{
    struct console_sessions *sessions = memory_alloc_zero(1, sizeof(*sessions));

    sessions->options = *options;
    pthread_mutex_init(&sessions->lock, NULL);
    return sessions;
}

void console_sessions_destroy(struct console_sessions *sessions)
{
    for (size_t i = 0; i < CONSOLE_SESSIONS_MAX; i++) {
        memory_free(sessions->known[i].value);
    }
    pthread_mutex_destroy(&sessions->lock);
    memory_free(sessions);
}

/* Cookies do not tell ports apart, and a machine may have several clusters. */
static const char *cookie_name(const struct console_sessions *sessions, char name[COOKIE_NAME_SIZE])
{
    (void)snprintf(name, COOKIE_NAME_SIZE, "millrace_%s", sessions->options.cluster_id);
    return name;
}

static const char *cookie_of(const struct console_sessions *sessions, const struct http_request *http)
{
    char name[COOKIE_NAME_SIZE];
    const char *cookie = http_request_cookie(http, cookie_name(sessions, name));

    return cookie != NULL && strlen(cookie) == COOKIE_LENGTH ? cookie : NULL;
}

/* Without a Path, a browser takes the folder of the URL as it sees it, which includes any prefix of a proxy. */
static void set_cookie(const struct console_sessions *sessions, struct request *request, const char *cookie,
                       int64_t life_ms)
{
    const bool secure = sessions->options.encrypted ||
                        string_is(STRING("https"), http_request_header(request->http, "X-Forwarded-Proto"));
    char name[COOKIE_NAME_SIZE];
    const struct string header = arena_format(request->arena, "%s=%s; Max-Age=%" PRId64 "; HttpOnly; SameSite=Strict%s",
                                              cookie_name(sessions, name), cookie, life_ms / 1000,
                                              secure ? "; Secure" : "");

    http_response_add_header(request->answer, "Set-Cookie", header.data);
}

static struct string cookie_hmac(struct request *request, const char *cookie, struct bytes text)
{
    struct scram_key digest;

    scram_hmac(SASL_SCRAM_SHA_256, bytes_of(cookie, COOKIE_LENGTH), text, &digest);
    return scram_base64(bytes_of(digest.data, scram_key_size(SASL_SCRAM_SHA_256)), request->arena);
}

static struct string session_id(struct request *request, const char *cookie)
{
    return cookie_hmac(request, cookie, bytes_of_string(STRING("id")));
}

/* With the space that follows it. */
static struct string session_seal(const struct console_sessions *sessions, struct request *request, const char *cookie,
                                  const struct console_session *session)
{
    const struct scram_key basis = sessions->options.basis(sessions->options.context, request->loop.image, session);
    const struct string hmac = cookie_hmac(request, cookie, bytes_of(&basis, sizeof(basis)));

    return arena_format(request->arena, "%c%.*s ", session->by_token ? 't' : 'p', STRING_ARGS(hmac));
}

/* With the lock held. */
static struct known_session *known_session_of(struct console_sessions *sessions, const char *cookie)
{
    for (size_t i = 0; cookie != NULL && i < CONSOLE_SESSIONS_MAX; i++) {
        if (sessions->known[i].end_ms != 0 && scram_equal(sessions->known[i].cookie, cookie, COOKIE_LENGTH)) {
            return &sessions->known[i];
        }
    }
    return NULL;
}

/* With the lock held. A free slot has the earliest end of all. */
static struct known_session *session_to_replace(struct console_sessions *sessions, uint64_t caller)
{
    struct known_session *oldest = sessions->known;
    struct known_session *own = NULL;
    int own_count = 0;

    for (struct known_session *known = sessions->known; known < sessions->known + CONSOLE_SESSIONS_MAX; known++) {
        oldest = known->end_ms < oldest->end_ms ? known : oldest;
        if (known->caller == caller) {
            own = own == NULL || known->end_ms < own->end_ms ? known : own;
            own_count++;
        }
    }
    return own != NULL && own_count >= CONSOLE_SESSIONS_PER_USER ? own : oldest;
}

static void remember_session(struct console_sessions *sessions, const char *cookie, struct string user,
                             struct string value, bool stored)
{
    pthread_mutex_lock(&sessions->lock);
    if (known_session_of(sessions, cookie) == NULL) {
        struct known_session *known = session_to_replace(sessions, fair_user_id(user));

        memory_free(known->value);
        *known = (struct known_session){.caller = fair_user_id(user),
                                        .end_ms = stored_session_read(value).end_ms,
                                        .value = stored ? NULL : memory_copy_text(value.data, value.size)};
        memcpy(known->cookie, cookie, COOKIE_LENGTH);
    }
    pthread_mutex_unlock(&sessions->lock);
}

uint64_t console_sessions_caller(struct console_sessions *sessions, const struct http_request *http)
{
    pthread_mutex_lock(&sessions->lock);
    const struct known_session *known = known_session_of(sessions, cookie_of(sessions, http));
    const uint64_t caller = known != NULL ? known->caller : 0;

    pthread_mutex_unlock(&sessions->lock);
    return caller;
}

static struct string stored_session_value(const struct request *request, struct string id)
{
    return image_config(request->loop.image, CONSOLE_SESSIONS_TYPE, CONSOLE_SESSIONS_RESOURCE, id);
}

static void await_stored_session(struct request *request, struct string id, bool present)
{
    const int64_t until_ms = clock_now_ms() + SESSION_WAIT_MS;

    while ((stored_session_value(request, id).data != NULL) != present && clock_now_ms() < until_ms) {
        request_pause(request, SESSION_POLL_MS);
    }
}

/* Null if there is none. */
static struct string find_stored_session(struct console_sessions *sessions, struct request *request, const char *cookie)
{
    const struct string id = session_id(request, cookie);
    const int64_t begun_ms = strtoll(cookie, NULL, 16);

    if (begun_ms > clock_wall_ms() - SESSION_YOUNG_MS && begun_ms < clock_wall_ms() + SESSION_YOUNG_MS) {
        if (atomic_fetch_add(&sessions->waits, 1) < SESSION_WAITS_MAX) {
            await_stored_session(request, id, true);
        }
        atomic_fetch_sub(&sessions->waits, 1);
    }
    return stored_session_value(request, id);
}

struct console_session console_session_find(struct console_sessions *sessions, struct request *request)
{
    const char *cookie = cookie_of(sessions, request->http);
    struct bytes user;

    if (cookie == NULL) {
        return (struct console_session){0};
    }
    pthread_mutex_lock(&sessions->lock);
    const struct known_session *known = known_session_of(sessions, cookie);
    struct string value = arena_copy_string(request->arena, string_of(known != NULL ? known->value : NULL));

    pthread_mutex_unlock(&sessions->lock);
    value = value.data != NULL ? value : find_stored_session(sessions, request, cookie);
    const struct stored_session stored = stored_session_read(value);

    if (stored.end_ms <= clock_wall_ms() || base64_read(stored.user, request->arena, &user) != STATUS_OK) {
        return (struct console_session){0};
    }
    struct console_session session = {.user = {(const char *)user.data, user.size},
                                      .by_token = string_starts_with(stored.rest, STRING("t"))};
    const struct string seal = session_seal(sessions, request, cookie, &session);

    if (!string_starts_with(stored.rest, seal)) {
        return (struct console_session){0};
    }
    session.groups = (struct string){stored.rest.data + seal.size, stored.rest.size - seal.size};
    remember_session(sessions, cookie, session.user, value, true);
    return session;
}

/* An empty value removes the session. The request's own link acts for users only, so this takes another. */
static bool store_session(struct request *request, const char *cookie, struct string value)
{
    const struct incremental_alter_configs_request body = {.session_id = session_id(request, cookie),
                                                           .session_value = value};
    struct link *link = link_create(&request->service->links);
    bool stored = false;

    do {
        if (request->loop.active >= 0) {
            link_begin(link, request->loop.image, NULL);
            const struct call *sent =
                link_add(link, controller_server_id(request->loop.active), API_INCREMENTAL_ALTER_CONFIGS, 1, &body);

            link_wait(link, CALL_TIMEOUT_MS);
            const struct incremental_alter_configs_response *response = sent->response;

            stored =
                response != NULL && response->responses_count == 1 && response->responses->error_code == ERROR_NONE;
            link_end(link);
        }
    } while (!stored && request_retry(request));
    link_destroy(link);
    if (stored) {
        await_stored_session(request, body.session_id, value.size > 0);
    }
    return stored;
}

void console_session_begin(struct console_sessions *sessions, struct request *request,
                           const struct console_session *session, int64_t life_ms)
{
    const int64_t now_ms = clock_wall_ms();
    char cookie[COOKIE_LENGTH + 1];
    uint64_t secret[3];

    runtime_fill_random(secret, sizeof(secret));
    (void)snprintf(cookie, sizeof(cookie), "%016" PRIx64 ".%016" PRIx64 "%016" PRIx64 "%016" PRIx64, (uint64_t)now_ms,
                   secret[0], secret[1], secret[2]);
    const struct string user = scram_base64(bytes_of_string(session->user), request->arena);
    const struct string value =
        arena_format(request->arena, "%" PRId64 " %.*s %s%.*s", now_ms + life_ms, STRING_ARGS(user),
                     session_seal(sessions, request, cookie, session).data, STRING_ARGS(session->groups));
    const bool stored = store_session(request, cookie, value);

    remember_session(sessions, cookie, session->user, value, stored);
    set_cookie(sessions, request, cookie, life_ms);
}

void console_session_end(struct console_sessions *sessions, struct request *request)
{
    const char *cookie = cookie_of(sessions, request->http);
    const bool unremoved = cookie != NULL && find_stored_session(sessions, request, cookie).data != NULL &&
                           !store_session(request, cookie, STRING(""));

    pthread_mutex_lock(&sessions->lock);
    struct known_session *known = known_session_of(sessions, cookie);

    if (known != NULL) {
        memory_free(known->value);
        /* An empty value hides the one in the metadata, at least on this controller. */
        known->value = unremoved ? memory_copy_text("", 0) : NULL;
        known->end_ms = unremoved ? known->end_ms : 0;
    }
    pthread_mutex_unlock(&sessions->lock);
    set_cookie(sessions, request, "", 0);
}
