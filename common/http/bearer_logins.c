/* See bearer_logins.h. */
#include "common/http/bearer_logins.h"

#include "common/audit/audit_log.h"
#include "common/base/hash.h"
#include "common/base/memory.h"
#include "common/oauth/key_source.h"
#include "common/sasl/membership.h"
#include "common/security/token_user.h"
#include "common/trace/trace.h"

#include <stdatomic.h>
#include <time.h>

#define BEARER_MECHANISM "HTTP Bearer"
/* Anybody can send a token with an unknown key, so only a few workers may wait for keys. */
#define KEY_WAITS_MAX 2
#define KEY_POLL_MS 20
#define AUDITED_TOKENS 256

struct bearer_logins {
    const struct bearer_rules *rules;
    struct env *env;
    struct audit_log *audit;
    struct key_waiter waiter; /* shared by the waiting workers; the key source's while `loading` */
    _Atomic uint64_t audited[AUDITED_TOKENS]; /* hashes of a token and its address */
    atomic_int waits;
    atomic_bool loading;
};

struct bearer_logins *bearer_logins_create(const struct bearer_rules *rules, struct env *env, struct audit_log *audit)
{
    struct bearer_logins *logins = memory_alloc_zero(1, sizeof(*logins));

    logins->rules = rules;
    logins->env = env;
    logins->audit = audit;
    return logins;
}

void bearer_logins_destroy(struct bearer_logins *logins)
{
    memory_free(logins);
}

static void on_keys_loaded(struct key_waiter *waiter)
{
    atomic_store(&CONTAINER_OF(waiter, struct bearer_logins, waiter)->loading, false);
}

/* False if too many are waiting already, or if the request is cancelled. */
static bool await_keys(struct bearer_logins *logins, const struct http_request *request)
{
    bool waits = atomic_fetch_add(&logins->waits, 1) < KEY_WAITS_MAX;

    if (waits && !atomic_exchange(&logins->loading, true) &&
        !key_source_await(logins->rules->keys, logins->env, &logins->waiter, on_keys_loaded)) {
        atomic_store(&logins->loading, false);
        waits = false;
    }
    while (waits && atomic_load(&logins->loading)) {
        (void)nanosleep(&(struct timespec){.tv_nsec = KEY_POLL_MS * (long)NS_PER_MS}, NULL);
        waits = !http_request_is_cancelled(request);
    }
    atomic_fetch_sub(&logins->waits, 1);
    return waits;
}

static struct jwt_verdict judge_with_current_keys(const struct bearer_logins *logins, struct arena *arena,
                                                  struct string token, bool *had_keys)
{
    struct jwks *keys = key_source_keys(logins->rules->keys);
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    const int64_t now_ms = ((int64_t)now.tv_sec * 1000) + (now.tv_nsec / (int64_t)NS_PER_MS);
    const struct jwt_verdict verdict = bearer_judge_token(logins->rules, keys, token, now_ms, arena);

    *had_keys = keys != NULL;
    jwks_unref(keys);
    return verdict;
}

/* A script sends its token with every request. A collision only causes another entry in the audit log. */
static bool is_new_token(struct bearer_logins *logins, struct string token, const char *address)
{
    const uint64_t hash = hash_keyed(token.data, token.size) + hash_keyed(address, strlen(address));

    return atomic_exchange(&logins->audited[hash % AUDITED_TOKENS], hash) != hash;
}

struct string bearer_logins_token(const struct bearer_logins *logins, const struct http_request *request)
{
    const char *header = logins != NULL ? http_request_header(request, "Authorization") : NULL;
    struct string token;

    return header != NULL && bearer_read_token(string_of(header), &token) ? token : STRING_NULL;
}

struct jwt_verdict bearer_logins_check(struct bearer_logins *logins, const struct http_request *request,
                                       struct string token, const struct image *image, bool begins_session,
                                       struct arena *arena)
{
    const char *address = request->address;
    struct audit_authentication login = {.actor = {.address = string_of(address)}, .mechanism = BEARER_MECHANISM};
    bool had_keys = false;
    struct jwt_verdict verdict = judge_with_current_keys(logins, arena, token, &had_keys);
    const bool waited = verdict.unknown_key && await_keys(logins, request);

    if (waited) {
        verdict = judge_with_current_keys(logins, arena, token, &had_keys);
    }
    if (verdict.unknown_key && !(waited && had_keys)) {
        return verdict;
    }
    verdict.unknown_key = false;
    token_user_complete(&verdict, logins->rules, image, arena);
    if (verdict.why != NULL) {
        trace_info("login_failed", T_TEXT("peer", address), T_TEXT("mechanism", BEARER_MECHANISM));
        trace_info("bearer_token_refused", T_TEXT("peer", address), T_TEXT("why", verdict.why));
        login.failure = "invalid credentials";
        audit_log_authentication(logins->audit, &login);
    } else if (is_new_token(logins, token, address) || begins_session) {
        login.actor.principal = arena_format(arena, PRINCIPAL_PREFIX "%.*s", STRING_ARGS(verdict.subject));
        login.groups = verdict.groups;
        audit_log_authentication(logins->audit, &login);
    }
    return verdict;
}
