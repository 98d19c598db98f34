/* Credentials by the names of listeners, and their renewal. */
#include "common/security/keystore.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/config/server_config.h"
#include "common/config/tls_config.h"
#include "common/trace/trace.h"

/* Files are small, and a certificate that was renewed has time. */
#define LOOK_NS (10 * NS_PER_SECOND)
/* An operator has a week, and is told every day. */
#define EXPIRES_SOON_MS (INT64_C(7) * 86400000)
#define REMIND_MS INT64_C(86400000)

struct credentials {
    struct string name; /* of the listener */
    struct tls *tls;
    /* Of the last look, on a worker: */
    enum status status;
    bool changed;
    char problem[TLS_PROBLEM_MAX];
    char told[TLS_PROBLEM_MAX]; /* the problem that the log has */
    int64_t reminded_ms;
};

struct security {
    struct env *env;
    const struct config *config;
    struct arena arena;
    struct credentials *credentials;
    size_t count;
    struct string controllers; /* name of their listener; null: they are spoken to in plain text */
    struct env_job job;
    struct env_timer timer;
    bool looking;
    bool again;   /* somebody asked while a worker looked */
    bool stopped;
};

static void remind(struct credentials *credentials, int64_t now_ms)
{
    const int64_t expires_ms = tls_expires_ms(credentials->tls);

    if (expires_ms - now_ms < EXPIRES_SOON_MS && now_ms - credentials->reminded_ms >= REMIND_MS) {
        credentials->reminded_ms = now_ms;
        trace_warn(expires_ms > now_ms ? "certificate_ends" : "certificate_ended",
                   T_STRING("listener", credentials->name),
                   T_INT("hours", (expires_ms - now_ms) / 3600000),
                   T_TEXT("to_do", "renew the certificate; the file is reloaded when it changes"));
    }
}

static enum status add(struct security *security, const struct tls_listener *secured, struct config_problem *problem)
{
    struct credentials *credentials = &security->credentials[security->count];
    const struct string name = secured->listener.name;
    char why[TLS_PROBLEM_MAX] = "";
    const enum status status = tls_config_open(security->config, security->env->disk, secured, &credentials->tls, why);

    if (status != STATUS_OK) {
        config_problem_set(problem, "%s (listener %.*s)", why, STRING_ARGS(name));
        return status;
    }
    credentials->name = name;
    security->count++;
    tls_config_warn(security->config, secured, credentials->tls);
    remind(credentials, env_wall_ms(security->env));
    return STATUS_OK;
}

/* --- renewal --- */

static void look(struct env_job *job)
{
    struct security *security = CONTAINER_OF(job, struct security, job);

    for (size_t i = 0; i < security->count; i++) {
        struct credentials *credentials = &security->credentials[i];

        credentials->status =
            tls_reload(credentials->tls, security->env->disk, &credentials->changed, credentials->problem);
    }
}

static void look_later(struct security *security)
{
    env_timer_start(security->env, &security->timer, LOOK_NS);
}

static void tell(struct credentials *credentials, int64_t now_ms)
{
    if (credentials->changed) {
        trace_info("certificate_renewed", T_STRING("listener", credentials->name),
                   T_INT("hours", (tls_expires_ms(credentials->tls) - now_ms) / 3600000));
    }
    if (credentials->status == STATUS_OK) {
        credentials->told[0] = '\0';
    } else if (strcmp(credentials->told, credentials->problem) != 0) {
        memcpy(credentials->told, credentials->problem, sizeof(credentials->told));
        trace_error("certificate_refused", T_STRING("listener", credentials->name), T_TEXT("why", credentials->problem),
                    T_TEXT("instead", "the previous certificate stays in use"));
    }
    remind(credentials, now_ms);
}

static void looked(struct env_job *job)
{
    struct security *security = CONTAINER_OF(job, struct security, job);

    security->looking = false;
    for (size_t i = 0; i < security->count; i++) {
        tell(&security->credentials[i], env_wall_ms(security->env));
    }
    if (security->again) {
        security->again = false;
        security_reload(security);
    } else if (!security->stopped) {
        look_later(security);
    }
}

static void look_now(void *context)
{
    struct security *security = context;

    security->looking = true;
    security->job.work = look;
    security->job.done = looked;
    env_submit(security->env, ENV_LANE_BACKGROUND, &security->job);
}

void security_reload(struct security *security)
{
    if (security->count == 0 || security->stopped) {
        return;
    }
    for (size_t i = 0; i < security->count; i++) {
        security->credentials[i].told[0] = '\0'; /* who asks is told again */
    }
    if (security->looking) {
        security->again = true;
        return;
    }
    env_timer_stop(security->env, &security->timer);
    look_now(security);
}

/* --- beginning and end --- */

enum status security_create(struct env *env, const struct config *config, struct security **out,
                            struct config_problem *problem)
{
    struct security *security = memory_alloc_zero(1, sizeof(*security));
    const struct string controllers = server_config_controller_listener(config);
    enum status status = STATUS_OK;
    const struct tls_listener *secured;
    size_t count;

    *out = NULL;
    security->env = env;
    security->config = config;
    arena_init(&security->arena, SIZE_MAX / 2);
    env_timer_init(&security->timer, look_now, security);
    secured = tls_config_listeners(config, &security->arena, &count);
    security->credentials = arena_need(&security->arena, count + 1, sizeof(*security->credentials));
    memset(security->credentials, 0, (count + 1) * sizeof(*security->credentials));
    if (security_is_encrypted(server_config_controller_protocol(config))) {
        security->controllers = controllers;
    }
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        status = tls_config_require_certificate(config, &secured[i], problem);
        status = status == STATUS_OK ? add(security, &secured[i], problem) : status;
    }
    if (status != STATUS_OK) {
        security_destroy(security);
        return status;
    }
    tls_config_warn_replication(config, &security->arena);
    if (security->count > 0) {
        look_later(security);
    }
    *out = security;
    return STATUS_OK;
}

void security_stop(struct security *security)
{
    security->stopped = true;
    security->again = false;
    env_timer_stop(security->env, &security->timer);
}

void security_destroy(struct security *security)
{
    if (security == NULL) {
        return;
    }
    ASSERT(!security->looking);
    env_timer_stop(security->env, &security->timer);
    for (size_t i = 0; i < security->count; i++) {
        tls_destroy(security->credentials[i].tls);
    }
    arena_deinit(&security->arena);
    memory_free(security);
}

struct tls *security_of_listener(const struct security *security, struct string name)
{
    for (size_t i = 0; i < security->count; i++) {
        if (string_equal(security->credentials[i].name, name)) {
            return security->credentials[i].tls;
        }
    }
    return NULL;
}

struct tls *security_of_controllers(const struct security *security)
{
    return security->controllers.data != NULL ? security_of_listener(security, security->controllers) : NULL;
}
