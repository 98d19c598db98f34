/* See tls_config.h. */
#include "common/config/tls_config.h"

#include "common/base/assert.h"
#include "common/config/http_access.h"
#include "common/config/monitoring_config.h"
#include "common/config/node_config.h"
#include "common/sasl/membership.h"
#include "common/trace/trace.h"

#include <stdio.h>

static struct tls_source source_of(const struct config *config, struct string listener, const char *file,
                                   const char *text, const char *password)
{
    const char *path = config_of_listener(config, listener, file)->value.text.data;
    const struct string given = config_of_listener(config, listener, text)->value.text;
    const char *secret = config_of_listener(config, listener, password)->value.text.data;

    /* Inline PEM text takes precedence over a file. */
    return given.data != NULL ? (struct tls_source){.text = given, .name = text}
                              : (struct tls_source){.path = path, .name = file, .password = secret};
}

static bool is_controllers(const struct config *config, const struct config_listener *listener)
{
    return string_equal(listener->name, server_config_controller_listener(config));
}

static bool is_node(const struct config *config)
{
    return config_find(config, STRING("inter.broker.listener.name")) != NULL;
}

enum tls_client_auth tls_config_client_auth(const struct config *config, const struct config_listener *listener)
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

const struct config_listener *tls_config_registry_logins(const struct config *config, struct arena *arena)
{
    const struct config_listener *registry = monitoring_config_registry(config, arena);
    const struct config_entry *entry = config_of_listener(config, HTTP_LISTENER_NAME, "ssl.client.auth");

    if (registry == NULL || registry->protocol != SECURITY_SSL || string_is(entry->value.text, "none") ||
        entry == config_find(config, STRING("ssl.client.auth"))) {
        return NULL;
    }
    struct config_listener *listener = arena_need(arena, 1, sizeof(*listener));

    *listener = (struct config_listener){.name = HTTP_LISTENER_NAME, .protocol = SECURITY_SSL};
    return listener;
}

struct tls_listener *tls_config_listeners(const struct config *config, struct arena *arena, size_t *count)
{
    const struct config_listener controllers = {.name = server_config_controller_listener(config),
                                                .protocol = server_config_controller_protocol(config)};
    size_t own_count;
    const struct config_listener *own = server_config_listeners(config, arena, &own_count);
    struct tls_listener *secured = arena_need(arena, own_count + 2, sizeof(*secured));
    bool has_controllers = false;
    const struct config_listener *registry = monitoring_config_registry(config, arena);
    bool needs_http = monitoring_config_http_tls(config) || (registry != NULL && registry->protocol == SECURITY_SSL);

    *count = 0;
    for (size_t i = 0; i < own_count; i++) {
        has_controllers = has_controllers || is_controllers(config, &own[i]);
        if (security_is_encrypted(own[i].protocol)) {
            secured[(*count)++] = (struct tls_listener){own[i], true};
            needs_http = needs_http && !string_equal(own[i].name, HTTP_LISTENER_NAME);
        }
    }
    if (!has_controllers && security_is_encrypted(controllers.protocol)) {
        secured[(*count)++] = (struct tls_listener){controllers, false};
    }
    if (needs_http && string_equal(http_access_tls_listener(config, arena), HTTP_LISTENER_NAME)) {
        secured[(*count)++] = (struct tls_listener){{.name = HTTP_LISTENER_NAME, .protocol = SECURITY_SSL}, true};
    }
    return secured;
}

static struct string rules_of(const struct config *config, const struct config_listener *listener)
{
    return config_of_listener(config, listener->name, "ssl.principal.mapping.rules")->value.text;
}

bool tls_config_maps_principals(const struct config *config, const struct config_listener *listener)
{
    return listener->protocol == SECURITY_SSL && !string_is(rules_of(config, listener), "DEFAULT");
}

struct principal_rules *tls_config_principal_rules(const struct config *config, const struct config_listener *listener)
{
    char why[PRINCIPAL_RULES_PROBLEM_MAX];
    struct principal_rules *rules = NULL;

    if (tls_config_maps_principals(config, listener)) {
        rules = principal_rules_create(rules_of(config, listener), why);
        ASSERT(rules != NULL);
    }
    return rules;
}

void tls_config_check_rules(struct config *config, struct arena *arena)
{
    size_t count;
    const struct config_listener *listeners = server_config_listeners(config, arena, &count);
    const struct config_listener *http = tls_config_registry_logins(config, arena);

    for (size_t i = 0; i < count + (http != NULL); i++) {
        const struct config_listener *listener = i < count ? &listeners[i] : http;
        const struct string text = rules_of(config, listener);
        char why[PRINCIPAL_RULES_PROBLEM_MAX];
        struct principal_rules *rules = principal_rules_create(text, why);
        struct config_problem problem;
        bool is_new = rules == NULL;

        principal_rules_destroy(rules);
        for (size_t k = 0; k < i && is_new; k++) {
            is_new = !string_equal(text, rules_of(config, &listeners[k]));
        }
        if (is_new) {
            config_problem_set(&problem, "ssl.principal.mapping.rules: %s (listener %.*s)", why,
                               STRING_ARGS(listener->name));
            (void)config_passes(config, STATUS_INVALID, &problem);
        }
    }
}

static struct tls_settings settings_of(const struct config *config, const struct tls_listener *secured)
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
        .client_auth = tls_config_client_auth(config, &secured->listener),
        .accepts = secured->accepts,
        .any_host = config_of_listener(config, name, "ssl.endpoint.identification.algorithm")->value.text.size == 0,
        .old_version = versions->item_count == 0 || config_value_has(versions, STRING("TLSv1.2")),
        .new_version = versions->item_count == 0 || config_value_has(versions, STRING("TLSv1.3")),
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
           (is_node(config) || voter_count != 1);
}

enum status tls_config_require_certificate(const struct config *config, const struct tls_listener *secured,
                                           struct config_problem *problem)
{
    const struct tls_source own = settings_of(config, secured).certificates;
    const struct membership members = {.super_users = string_of(config_string(config, "super.users"))};

    if (secured->accepts || own.path != NULL || own.text.data != NULL ||
        !needs_client_certificate(config, &secured->listener) || membership_names(&members, STRING("ANONYMOUS"))) {
        return STATUS_OK;
    }
    return config_invalid(problem,
                          "%s is required: with the SSL protocol, controllers authenticate cluster members by their "
                          "certificates (listener %.*s)", own.name, STRING_ARGS(secured->listener.name));
}

/* tls_create, which also refuses a certificate that the controllers would refuse. */
static enum status open_credentials(const struct config *config, struct disk *disk, const struct tls_listener *secured,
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

enum status tls_config_open(const struct config *config, struct disk *disk, const struct tls_listener *secured,
                            struct tls **tls, char why[TLS_PROBLEM_MAX])
{
    const struct tls_settings settings = settings_of(config, secured);

    return open_credentials(config, disk, secured, &settings, tls, why);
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

void tls_config_check(struct config *config, struct disk *disk, struct arena *arena)
{
    size_t count;
    const struct tls_listener *secured = tls_config_listeners(config, arena, &count);
    char(*whys)[TLS_PROBLEM_MAX] = arena_need(arena, count * PARTS + 1, sizeof(*whys));
    size_t reported = 0;

    for (size_t i = 0; i < count; i++) {
        struct config_problem problem;

        (void)config_passes(config, tls_config_require_certificate(config, &secured[i], &problem), &problem);
    }
    for (size_t i = 0; i < count * PARTS; i++) {
        const struct tls_listener *one = &secured[i / PARTS];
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

void tls_config_warn(const struct config *config, const struct tls_listener *secured, struct tls *tls)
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
    if (is_node(config) && tls_config_client_auth(config, listener) != TLS_CLIENT_AUTH_NONE &&
        tls_is_for_servers_only(tls) && !string_equal(listener->name, HTTP_LISTENER_NAME) &&
        (node_config_inter_broker(config).size == 0 ||
         string_equal(node_config_inter_broker(config), listener->name))) {
        trace_warn("certificate_for_servers_only", T_STRING("listener", listener->name),
                   T_TEXT("to_do", "add clientAuth to the certificate's extended key usage if replication uses this "
                                   "listener"));
    }
}

void tls_config_warn_replication(const struct config *config, struct arena *arena)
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

const char *tls_config_store_key(struct string name, struct string *listener)
{
    static const char *const keys[] = {"ssl.keystore.location",   "ssl.keystore.password",   "ssl.keystore.type",
                                       "ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.type",
                                       "ssl.key.password"};
    const struct string key = config_listener_key(name, listener);

    for (size_t i = 0; key.data != NULL && i < ARRAY_COUNT(keys); i++) {
        if (string_is(key, keys[i])) {
            return keys[i];
        }
    }
    return NULL;
}
