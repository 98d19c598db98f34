/* Credentials by the names of listeners, and their renewal. */
#include "common/config/security.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/config/node_config.h"
#include "common/sasl/membership.h"
#include "common/trace/trace.h"

#include <stdio.h>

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

static struct tls_source source_of(const struct config *config, struct string listener, const char *file,
                                   const char *text, const char *password)
{
    const char *path = config_of_listener(config, listener, file)->value.text.data;
    const struct string given = config_of_listener(config, listener, text)->value.text;
    const char *secret = config_of_listener(config, listener, password)->value.text.data;

    /* The text is for those who have no file, so it wins. */
    return given.data != NULL ? (struct tls_source){.text = given, .name = text}
                              : (struct tls_source){.path = path, .name = file, .password = secret};
}

static bool has_word(const struct config_value *list, const char *word)
{
    for (size_t i = 0; i < list->item_count; i++) {
        if (string_is(list->items[i], word)) {
            return true;
        }
    }
    return false;
}

static bool is_controllers(const struct config *config, const struct config_listener *listener)
{
    return string_equal(listener->name, server_config_controller_listener(config));
}

static bool is_node(const struct config *config)
{
    return config_find(config, STRING("inter.broker.listener.name")) != NULL;
}

enum tls_client_auth security_client_auth(const struct config *config, const struct config_listener *listener)
{
    const struct config_entry *entry = config_of_listener(config, listener->name, "ssl.client.auth");

    /* KIP-684: beside SASL a certificate is asked for only by the listener's own setting. */
    if (!security_is_encrypted(listener->protocol) ||
        (listener->protocol == SECURITY_SASL_SSL && entry == config_find(config, STRING("ssl.client.auth")))) {
        return TLS_CLIENT_AUTH_NONE;
    }
    if (string_is(entry->value.text, "required")) {
        return TLS_CLIENT_AUTH_REQUIRED;
    }
    /* Without SASL, controllers authenticate each other and the nodes by their certificates. */
    return string_is(entry->value.text, "requested") ||
                   (listener->protocol == SECURITY_SSL && is_controllers(config, listener))
               ? TLS_CLIENT_AUTH_REQUESTED
               : TLS_CLIENT_AUTH_NONE;
}

/* A listener that needs credentials. */
struct secured {
    struct config_listener listener;
    bool accepts; /* it is this process's own; otherwise it is the controllers', which is only called */
};

static struct secured *secured_listeners(const struct config *config, struct arena *arena, size_t *count)
{
    const struct config_listener controllers = {.name = server_config_controller_listener(config),
                                                .protocol = server_config_controller_protocol(config)};
    size_t own_count;
    const struct config_listener *own = server_config_listeners(config, arena, &own_count);
    struct secured *secured = arena_need(arena, own_count + 1, sizeof(*secured));
    bool has_controllers = false;

    *count = 0;
    for (size_t i = 0; i < own_count; i++) {
        has_controllers = has_controllers || is_controllers(config, &own[i]);
        if (security_is_encrypted(own[i].protocol)) {
            secured[(*count)++] = (struct secured){own[i], true};
        }
    }
    if (!has_controllers && security_is_encrypted(controllers.protocol)) {
        secured[(*count)++] = (struct secured){controllers, false};
    }
    return secured;
}

static struct tls_settings settings_of(const struct config *config, const struct secured *secured)
{
    const struct string name = secured->listener.name;
    const struct config_value *versions = &config_of_listener(config, name, "ssl.enabled.protocols")->value;
    const struct config_value *ciphers = &config_of_listener(config, name, "ssl.cipher.suites")->value;

    return (struct tls_settings){
        .certificates =
            source_of(config, name, "ssl.keystore.location", "ssl.keystore.certificate.chain", "ssl.keystore.password"),
        .key = source_of(config, name, "ssl.keystore.location", "ssl.keystore.key", "ssl.keystore.password"),
        .key_password = config_of_listener(config, name, "ssl.key.password")->value.text.data,
        .authorities = source_of(config, name, "ssl.truststore.location", "ssl.truststore.certificates",
                                 "ssl.truststore.password"),
        .client_auth = security_client_auth(config, &secured->listener),
        .accepts = secured->accepts,
        .any_host = config_of_listener(config, name, "ssl.endpoint.identification.algorithm")->value.text.size == 0,
        .old_version = versions->item_count == 0 || has_word(versions, "TLSv1.2"),
        .new_version = versions->item_count == 0 || has_word(versions, "TLSv1.3"),
        .no_kernel = config_of_listener(config, name, "ssl.kernel.enable")->value.integer == 0,
        .ciphers = ciphers->items,
        .cipher_count = ciphers->item_count,
    };
}

/* Whether this process proves to controllers by its certificate that it is a member. A sole controller calls none. */
static bool needs_client_certificate(const struct config *config, const struct config_listener *listener)
{
    size_t voter_count;

    (void)config_list(config, "controller.quorum.voters", &voter_count);
    return listener->protocol == SECURITY_SSL && is_controllers(config, listener) &&
           (is_node(config) || voter_count > 1);
}

/* Refuses a node that would call the controllers anonymously: they would deny its registration for ever. */
static enum status require_certificate(const struct config *config, const struct secured *secured,
                                       struct config_problem *problem)
{
    const struct tls_source own = settings_of(config, secured).certificates;
    const struct membership members = {.super_users = string_of(config_string(config, "super.users"))};

    if (secured->accepts || own.path != NULL || own.text.data != NULL ||
        !needs_client_certificate(config, &secured->listener) || membership_names(&members, STRING("ANONYMOUS"))) {
        return STATUS_OK;
    }
    config_problem_set(problem,
                       "%s is required: with the SSL protocol, controllers authenticate cluster members by their "
                       "certificates (listener %.*s)",
                       own.name, STRING_ARGS(secured->listener.name));
    return STATUS_INVALID;
}

/* tls_create, which also refuses a certificate that the controllers would refuse. */
static enum status open_credentials(const struct config *config, struct disk *disk, const struct secured *secured,
                                    const struct tls_settings *settings, struct tls **tls, char why[TLS_PROBLEM_MAX])
{
    const enum status status = tls_create(disk, settings, tls, why);

    if (status != STATUS_OK || !needs_client_certificate(config, &secured->listener) ||
        !tls_is_for_servers_only(*tls)) {
        return status;
    }
    snprintf(why, TLS_PROBLEM_MAX,
             "%s: the certificate is not valid for client authentication, which controllers require of cluster "
             "members: add clientAuth to its extended key usage, or use SASL_SSL",
             settings->certificates.name);
    tls_destroy(*tls);
    *tls = NULL;
    return STATUS_INVALID;
}

/* The parts of a listener's settings that can be wrong independently of each other. */
enum settings_part { PART_IDENTITY, PART_AUTHORITIES, PART_SUITES, PARTS };

static struct tls_settings settings_part(const struct tls_settings *whole, enum settings_part part)
{
    struct tls_settings settings = {.old_version = true, .new_version = true};

    if (part == PART_IDENTITY) {
        settings.certificates = whole->certificates;
        settings.key = whole->key;
        settings.key_password = whole->key_password;
        settings.accepts = whole->accepts;
    } else if (part == PART_AUTHORITIES) {
        settings.authorities = whole->authorities;
    } else {
        settings.old_version = whole->old_version;
        settings.new_version = whole->new_version;
        settings.ciphers = whole->ciphers;
        settings.cipher_count = whole->cipher_count;
    }
    return settings;
}

void security_check(struct config *config, struct disk *disk, struct arena *arena)
{
    size_t count;
    const struct secured *secured = secured_listeners(config, arena, &count);
    char(*whys)[TLS_PROBLEM_MAX] = arena_need(arena, count * PARTS + 1, sizeof(*whys));
    size_t reported = 0;

    for (size_t i = 0; i < count; i++) {
        struct config_problem problem;

        (void)config_passes(config, require_certificate(config, &secured[i], &problem), &problem);
    }
    for (size_t i = 0; i < count * PARTS; i++) {
        const struct secured *one = &secured[i / PARTS];
        const struct tls_settings whole = settings_of(config, one);
        const struct tls_settings settings = settings_part(&whole, (enum settings_part)(i % PARTS));
        struct config_problem problem;
        struct tls *tls;
        const enum status status = open_credentials(config, disk, one, &settings, &tls, whys[reported]);
        bool is_new = status != STATUS_OK;

        tls_destroy(tls);
        /* Listeners usually share their files. */
        for (size_t k = 0; k < reported && is_new; k++) {
            is_new = strcmp(whys[k], whys[reported]) != 0;
        }
        if (is_new) {
            config_problem_set(&problem, "%s (listener %.*s)", whys[reported], STRING_ARGS(one->listener.name));
            (void)config_passes(config, status, &problem);
            reported++;
        }
    }
}

/* Logs settings that are valid, but give less protection than they seem to or will keep nodes apart. */
static void warn_about(const struct config *config, const struct secured *secured, struct tls *tls)
{
    const struct config_listener *listener = &secured->listener;
    const struct config_entry *shared = config_find(config, STRING("ssl.client.auth"));

    if (!secured->accepts) {
        return;
    }
    if (listener->protocol == SECURITY_SASL_SSL && !string_is(shared->value.text, "none") &&
        config_of_listener(config, listener->name, "ssl.client.auth") == shared) {
        trace_warn("client_auth_not_applied", T_STRING("listener", listener->name),
                   T_TEXT("to_do", "to request client certificates in addition to SASL, set "
                                   "listener.name.NAME.ssl.client.auth"));
    }
    if (is_node(config) && security_client_auth(config, listener) != TLS_CLIENT_AUTH_NONE &&
        tls_is_for_servers_only(tls) &&
        (node_config_inter_broker(config).size == 0 ||
         string_equal(node_config_inter_broker(config), listener->name))) {
        trace_warn("certificate_for_servers_only", T_STRING("listener", listener->name),
                   T_TEXT("to_do", "add clientAuth to the certificate's extended key usage if replication uses this "
                                   "listener"));
    }
}

/* Replication takes a listener named PLAINTEXT by default, even if an encrypted one is listed before it. */
static void warn_about_replication(const struct config *config, struct arena *arena)
{
    size_t count;
    const struct config_listener *listeners = server_config_listeners(config, arena, &count);

    if (!is_node(config) || node_config_inter_broker(config).size > 0 ||
        listeners[0].protocol == SECURITY_PLAINTEXT) {
        return;
    }
    for (size_t i = 1; i < count; i++) {
        if (string_is(listeners[i].name, "PLAINTEXT") && listeners[i].protocol == SECURITY_PLAINTEXT) {
            trace_warn("replication_in_plaintext", T_STRING("listener", listeners[i].name),
                       T_TEXT("to_do", "select the replication listener with inter.broker.listener.name"));
        }
    }
}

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

static enum status add(struct security *security, const struct secured *secured, struct config_problem *problem)
{
    struct credentials *credentials = &security->credentials[security->count];
    const struct tls_settings settings = settings_of(security->config, secured);
    const struct string name = secured->listener.name;
    char why[TLS_PROBLEM_MAX] = "";
    const enum status status =
        open_credentials(security->config, security->env->disk, secured, &settings, &credentials->tls, why);

    if (status != STATUS_OK) {
        config_problem_set(problem, "%s (listener %.*s)", why, STRING_ARGS(name));
        return status;
    }
    credentials->name = name;
    security->count++;
    warn_about(security->config, secured, credentials->tls);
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
    const struct secured *secured;
    size_t count;

    *out = NULL;
    security->env = env;
    security->config = config;
    arena_init(&security->arena, SIZE_MAX / 2);
    env_timer_init(&security->timer, look_now, security);
    secured = secured_listeners(config, &security->arena, &count);
    security->credentials = arena_need(&security->arena, count + 1, sizeof(*security->credentials));
    memset(security->credentials, 0, (count + 1) * sizeof(*security->credentials));
    if (security_is_encrypted(server_config_controller_protocol(config))) {
        security->controllers = controllers;
    }
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        status = require_certificate(config, &secured[i], problem);
        status = status == STATUS_OK ? add(security, &secured[i], problem) : status;
    }
    if (status != STATUS_OK) {
        security_destroy(security);
        return status;
    }
    warn_about_replication(config, &security->arena);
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
