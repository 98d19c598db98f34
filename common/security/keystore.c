/* Credentials by the names of listeners, and their renewal. */
#include "common/security/keystore.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/config/server_config.h"
#include "common/config/tls_config.h"
#include "common/trace/trace.h"

/* The files are small, and a renewed certificate is not urgent. */
#define RELOAD_INTERVAL_NS (10 * NS_PER_SECOND)
/* A certificate's expiry is logged daily during its last week. */
#define WARN_INTERVAL_MS INT64_C(86400000)

struct listener_keys {
    struct string name; /* of the listener */
    struct tls *tls;
    /* Of the last reload, on a worker: */
    enum status status;
    bool changed;
    char problem[TLS_PROBLEM_MAX];
    /* On the loop: */
    char refusal[TLS_PROBLEM_MAX]; /* the problem of the last finished reload; "": none */
    bool logged;                   /* the log has that problem */
    int64_t warned_ms;
};

struct keystore {
    struct env *env;
    const struct config *config;
    struct arena arena;
    struct listener_keys *keys;
    size_t count;
    struct string controllers; /* name of their listener; null: they are spoken to in plain text */
    struct env_job job;
    struct env_timer timer;
    struct list waiters;      /* for the reload in flight */
    struct list next_waiters; /* for the one after it */
    bool reloading;
    bool reload_pending; /* another reload was requested while one was in flight */
    bool stopped;
};

static void warn_of_expiry(struct listener_keys *keys, int64_t now_ms)
{
    const int64_t expires_ms = tls_expires_ms(keys->tls);

    if (expires_ms - now_ms < KEYSTORE_EXPIRES_SOON_MS && now_ms - keys->warned_ms >= WARN_INTERVAL_MS) {
        keys->warned_ms = now_ms;
        trace_warn(expires_ms > now_ms ? "certificate_ends" : "certificate_ended",
                   T_STRING("listener", keys->name),
                   T_INT("hours", (expires_ms - now_ms) / 3600000),
                   T_TEXT("to_do", "renew the certificate; the file is reloaded when it changes"));
    }
}

static enum status add(struct keystore *keystore, const struct tls_listener *secured, struct config_problem *problem)
{
    struct listener_keys *keys = &keystore->keys[keystore->count];
    const struct string name = secured->listener.name;
    char why[TLS_PROBLEM_MAX] = "";
    const enum status status = tls_config_open(keystore->config, keystore->env->disk, secured, &keys->tls, why);

    if (status != STATUS_OK) {
        config_problem_set(problem, "%s (listener %.*s)", why, STRING_ARGS(name));
        return status;
    }
    keys->name = name;
    keystore->count++;
    tls_config_warn(keystore->config, secured, keys->tls);
    warn_of_expiry(keys, env_wall_ms(keystore->env));
    return STATUS_OK;
}

/* --- renewal --- */

static void reload_all(struct env_job *job)
{
    struct keystore *keystore = CONTAINER_OF(job, struct keystore, job);

    for (size_t i = 0; i < keystore->count; i++) {
        struct listener_keys *keys = &keystore->keys[i];

        keys->status = tls_reload(keys->tls, keystore->env->disk, &keys->changed, keys->problem);
    }
}

static void log_reload(struct listener_keys *keys, int64_t now_ms)
{
    if (keys->changed) {
        trace_info("certificate_renewed", T_STRING("listener", keys->name),
                   T_INT("hours", (tls_expires_ms(keys->tls) - now_ms) / 3600000));
    }
    if (keys->status == STATUS_OK) {
        keys->refusal[0] = '\0';
    } else if (!keys->logged || strcmp(keys->refusal, keys->problem) != 0) {
        memcpy(keys->refusal, keys->problem, sizeof(keys->refusal));
        keys->logged = true;
        trace_error("certificate_refused", T_STRING("listener", keys->name), T_TEXT("why", keys->problem),
                    T_TEXT("instead", "the previous certificate stays in use"));
    }
    warn_of_expiry(keys, now_ms);
}

static void notify_waiters(struct list *waiters)
{
    for (struct list *link; (link = list_take_first(waiters)) != NULL;) {
        struct keystore_waiter *waiter = LIST_ENTRY(link, struct keystore_waiter, link);

        waiter->done(waiter);
    }
}

static void reload_done(struct env_job *job)
{
    struct keystore *keystore = CONTAINER_OF(job, struct keystore, job);

    for (size_t i = 0; i < keystore->count; i++) {
        log_reload(&keystore->keys[i], env_wall_ms(keystore->env));
    }
    notify_waiters(&keystore->waiters); /* while `reloading`, so that none of them starts the next reload */
    keystore->reloading = false;
    if (keystore->reload_pending) {
        keystore->reload_pending = false;
        keystore_reload(keystore);
    } else if (!keystore->stopped) {
        env_timer_start(keystore->env, &keystore->timer, RELOAD_INTERVAL_NS);
    }
}

static void start_reload(void *context)
{
    struct keystore *keystore = context;

    keystore->reloading = true;
    list_move_all(&keystore->waiters, &keystore->next_waiters);
    keystore->job.work = reload_all;
    keystore->job.done = reload_done;
    env_submit(keystore->env, ENV_LANE_BACKGROUND, &keystore->job);
}

void keystore_reload(struct keystore *keystore)
{
    if (keystore->count == 0 || keystore->stopped) {
        return;
    }
    for (size_t i = 0; i < keystore->count; i++) {
        keystore->keys[i].logged = false; /* a requested reload logs its problem again */
    }
    if (keystore->reloading) {
        keystore->reload_pending = true;
        return;
    }
    env_timer_stop(keystore->env, &keystore->timer);
    start_reload(keystore);
}

void keystore_reload_and_notify(struct keystore *keystore, struct keystore_waiter *waiter)
{
    if (keystore->count == 0 || keystore->stopped) {
        waiter->done(waiter);
        return;
    }
    list_init(&waiter->link);
    list_append(&keystore->next_waiters, &waiter->link);
    keystore_reload(keystore);
}

const char *keystore_problem(const struct keystore *keystore, struct string name)
{
    /* After the stop, a worker may still be writing the results. */
    if (keystore->stopped) {
        return "the server is stopping";
    }
    for (size_t i = 0; i < keystore->count; i++) {
        if (string_equal(keystore->keys[i].name, name) && keystore->keys[i].status != STATUS_OK) {
            return keystore->keys[i].problem;
        }
    }
    return NULL;
}

const char *keystore_refusal(const struct keystore *keystore, struct arena *arena)
{
    for (size_t i = 0; i < keystore->count; i++) {
        const struct listener_keys *keys = &keystore->keys[i];

        if (keys->refusal[0] != '\0') {
            return arena_format(arena, "listener %.*s keeps its previous certificate, and a restart would fail until "
                                "this is corrected: %s", STRING_ARGS(keys->name), keys->refusal).data;
        }
    }
    return NULL;
}

int64_t keystore_first_expiry_ms(const struct keystore *keystore, struct string *listener)
{
    int64_t first_ms = INT64_MAX;

    for (size_t i = 0; i < keystore->count; i++) {
        if (tls_expires_ms(keystore->keys[i].tls) < first_ms) {
            first_ms = tls_expires_ms(keystore->keys[i].tls);
            *listener = keystore->keys[i].name;
        }
    }
    return first_ms;
}

/* --- beginning and end --- */

enum status keystore_create(struct env *env, const struct config *config, struct keystore **out,
                            struct config_problem *problem)
{
    struct keystore *keystore = memory_alloc_zero(1, sizeof(*keystore));
    const struct string controllers = server_config_controller_listener(config);
    enum status status = STATUS_OK;
    const struct tls_listener *secured;
    size_t count;

    *out = NULL;
    keystore->env = env;
    keystore->config = config;
    list_init(&keystore->waiters);
    list_init(&keystore->next_waiters);
    arena_init(&keystore->arena, SIZE_MAX / 2);
    env_timer_init(&keystore->timer, start_reload, keystore);
    secured = tls_config_listeners(config, &keystore->arena, &count);
    keystore->keys = arena_need(&keystore->arena, count + 1, sizeof(*keystore->keys));
    if (security_is_encrypted(server_config_controller_protocol(config))) {
        keystore->controllers = controllers;
    }
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        status = tls_config_require_certificate(config, &secured[i], problem);
        status = status == STATUS_OK ? add(keystore, &secured[i], problem) : status;
    }
    if (status != STATUS_OK) {
        keystore_destroy(keystore);
        return status;
    }
    tls_config_warn_replication(config, &keystore->arena);
    if (keystore->count > 0) {
        env_timer_start(keystore->env, &keystore->timer, RELOAD_INTERVAL_NS);
    }
    *out = keystore;
    return STATUS_OK;
}

void keystore_stop(struct keystore *keystore)
{
    keystore->stopped = true;
    keystore->reload_pending = false;
    env_timer_stop(keystore->env, &keystore->timer);
    notify_waiters(&keystore->waiters);
    notify_waiters(&keystore->next_waiters);
}

void keystore_destroy(struct keystore *keystore)
{
    if (keystore == NULL) {
        return;
    }
    ASSERT(!keystore->reloading);
    env_timer_stop(keystore->env, &keystore->timer);
    for (size_t i = 0; i < keystore->count; i++) {
        tls_destroy(keystore->keys[i].tls);
    }
    arena_deinit(&keystore->arena);
    memory_free(keystore);
}

struct tls *keystore_of_listener(const struct keystore *keystore, struct string name)
{
    for (size_t i = 0; i < keystore->count; i++) {
        if (string_equal(keystore->keys[i].name, name)) {
            return keystore->keys[i].tls;
        }
    }
    return NULL;
}

struct tls *keystore_of_controllers(const struct keystore *keystore)
{
    return keystore->controllers.data != NULL ? keystore_of_listener(keystore, keystore->controllers) : NULL;
}
