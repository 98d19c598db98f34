/* Users and identities out of JAAS texts. */
#include "common/security/credentials.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/config/members.h"
#include "common/config/oauth_config.h"
#include "common/config/sasl_config.h"
#include "common/config/server_config.h"
#include "common/config/tls_config.h"
#include "common/env/env.h"
#include "common/oauth/bearer.h"
#include "common/trace/trace.h"

struct issuer {
    struct key_source_options options;
    struct key_source *keys;
};

struct credentials {
    struct arena arena;
    uint8_t secret[SASL_SECRET_SIZE];
    struct sasl_listener *credentials; /* of our listeners, and last of the controllers' */
    size_t count;
    const struct sasl_rules **rules;
    /* Of our listeners, which own their mappings, and last the user that we present to the controllers. */
    struct membership *members;
    const struct jaas **plain; /* of our listeners; NULL without SASL */
    size_t listener_count;
    struct issuer *issuers; /* of the listeners that offer OAUTHBEARER */
    size_t issuer_count;
    const struct bearer_rules *http_bearer;
    bool to_controllers; /* the controllers require SASL */
};

static bool is_offered(const struct config *config, const struct config_listener *listener, int mechanism)
{
    const struct config_entry *entry = config_of_listener(config, listener->name, "sasl.enabled.mechanisms");

    /* Without TLS, PLAIN exposes the password, so it is offered only if it is configured explicitly. */
    if (mechanism == SASL_PLAIN && entry->source == CONFIG_SOURCE_DEFAULT &&
        !security_is_encrypted(listener->protocol)) {
        return false;
    }
    for (size_t i = 0; i < entry->value.item_count; i++) {
        if (string_is(entry->value.items[i], sasl_mechanism_name((enum sasl_mechanism)mechanism))) {
            return true;
        }
    }
    return false;
}

static void add_login(struct credentials *credentials, const struct config *config, struct string listener)
{
    struct sasl_listener *login = &credentials->credentials[credentials->count++];
    struct config_problem problem;
    const enum status status = sasl_config_read(config, listener, &credentials->arena, login, &problem);

    ASSERT(status == STATUS_OK); /* sasl_config_check has seen it */
    login->identity.secret = credentials->secret;
}

static bool identities_equal(const struct sasl_identity *a, const struct sasl_identity *b)
{
    return a != NULL && b != NULL && string_equal(a->name, b->name) && string_equal(a->password, b->password);
}

/* Whether servers log in with `identity`, or cluster.members names it. Any other username and password of a JAAS text
 * mean nothing to Kafka, and are often made up or copied from an example. */
static bool is_members_identity(const struct credentials *credentials, const struct config *config,
                                const struct config_listener *listeners, size_t count,
                                const struct sasl_identity *identity)
{
    const struct membership listed = {.listed = string_of(config_string(config, "cluster.members"))};
    bool used = membership_names(&listed, identity->name) ||
                identities_equal(identity, credentials_to_controllers(credentials));

    for (size_t i = 0; i < count && !used; i++) {
        used = members_log_in_on(config, listeners, count, i) &&
               identities_equal(identity, credentials_identity(credentials, listeners[i].name));
    }
    return used;
}

static void make_rules(const struct credentials *credentials, const struct config *config,
                       const struct config_listener *listener, struct sasl_listener *login)
{
    struct sasl_rules *rules = &login->rules;

    for (int i = 0; i < SASL_ALL_MECHANISMS; i++) {
        rules->offered[i] = is_offered(config, listener, i);
    }
    rules->plain = &login->plain;
    rules->secret = credentials->secret;
    rules->message_size_max = (uint32_t)config_int64(config, "sasl.server.max.receive.size");
    rules->session_ns =
        (uint64_t)config_of_listener(config, listener->name, "connections.max.reauth.ms")->value.integer * NS_PER_MS;
    rules->failure_delay_ns = (uint64_t)config_int64(config, "connection.failed.authentication.delay.ms") * NS_PER_MS;
    if (login->identity.name.data != NULL) {
        login->member = (struct sasl_member){
            .name = login->identity.name, .password = login->identity.password, .alternate = login->identity.alternate};
        sasl_member_prepare(&login->member, credentials->secret);
        rules->member = &login->member;
    }
}

/* Listeners with the same settings share their keys, so that the issuer is asked once. */
static struct key_source *keys_for(struct credentials *credentials, const struct key_source_options *options)
{
    struct issuer *issuer;

    for (size_t i = 0; i < credentials->issuer_count; i++) {
        const struct key_source_options *other = &credentials->issuers[i].options;

        if (strcmp(other->url, options->url) == 0 && string_is(string_of(other->authorities), options->authorities) &&
            string_equal(string_of(other->token_path), string_of(options->token_path)) &&
            other->refresh_ns == options->refresh_ns && other->backoff_ns == options->backoff_ns &&
            other->backoff_max_ns == options->backoff_max_ns) {
            return credentials->issuers[i].keys;
        }
    }
    issuer = &credentials->issuers[credentials->issuer_count++];
    *issuer = (struct issuer){*options, key_source_create(options)};
    return issuer->keys;
}

static const struct bearer_rules *make_bearer_rules(struct credentials *credentials, const struct config *config,
                                                    struct string listener, size_t listener_count)
{
    struct bearer_rules *rules = arena_need(&credentials->arena, 1, sizeof(*rules));
    struct oauth_settings settings;
    struct config_problem problem;
    const enum status status = oauth_config_read(config, listener, &credentials->arena, &settings, &problem);

    ASSERT(status == STATUS_OK); /* sasl_config_check has seen it */
    *rules = (struct bearer_rules){.jwt = settings.jwt,
                                   .keys = keys_for(credentials, &settings.keys),
                                   .members = credentials->members,
                                   .member_count = listener_count + 1,
                                   .plain = credentials->plain,
                                   .plain_count = listener_count,
                                   .shares_names = settings.shares_names};
    return rules;
}

/* Also logs, at each start, if the listener cannot tell members from clients. */
static struct membership make_members(const struct config *config, const struct config_listener *listener,
                                      const struct sasl_rules *rules)
{
    const struct string user = rules != NULL && rules->member != NULL ? rules->member->name : STRING_NULL;
    const struct membership membership = members_of_listener(config, listener, user);
    const char *weakness = members_weakness(&membership, listener->protocol);

    if (weakness != NULL) {
        TRACE_EVENT(members_listener_is_local(listener) ? TRACE_INFO : TRACE_WARN, "members_not_verified",
                    T_STRING("listener", listener->name), T_TEXT("why", weakness));
    }
    return membership;
}

struct credentials *credentials_create(const struct config *config, const uint8_t secret[SASL_SECRET_SIZE])
{
    struct credentials *credentials = memory_alloc_zero(1, sizeof(*credentials));
    const struct config_listener *listeners;
    size_t count;

    arena_init(&credentials->arena, SIZE_MAX / 2);
    memcpy(credentials->secret, secret, SASL_SECRET_SIZE);
    listeners = server_config_listeners(config, &credentials->arena, &count);
    credentials->credentials = arena_need(&credentials->arena, count + 1, sizeof(*credentials->credentials));
    credentials->rules = arena_need(&credentials->arena, count, sizeof(void *));
    credentials->members = arena_need(&credentials->arena, count + 1, sizeof(*credentials->members));
    credentials->plain = arena_need(&credentials->arena, count, sizeof(void *));
    credentials->issuers = arena_need(&credentials->arena, count + 1, sizeof(*credentials->issuers));
    for (size_t i = 0; i < count; i++) {
        if (security_needs_sasl(listeners[i].protocol)) {
            add_login(credentials, config, listeners[i].name);
        }
    }
    credentials->to_controllers = security_needs_sasl(server_config_controller_protocol(config));
    if (credentials->to_controllers) {
        add_login(credentials, config, server_config_controller_listener(config));
        credentials->members[count].user = credentials_to_controllers(credentials)->name;
    }
    for (size_t i = 0, logins = 0; i < count; i++) {
        if (security_needs_sasl(listeners[i].protocol)) {
            struct sasl_listener *login = &credentials->credentials[logins++];

            if (!is_members_identity(credentials, config, listeners, count, &login->identity)) {
                login->identity.name = STRING_NULL;
            }
            make_rules(credentials, config, &listeners[i], login);
            if (login->rules.offered[SASL_OAUTHBEARER]) {
                login->rules.bearer = make_bearer_rules(credentials, config, listeners[i].name, count);
            }
            credentials->rules[i] = &login->rules;
            credentials->plain[i] = &login->plain;
        }
        credentials->members[i] = make_members(config, &listeners[i], credentials->rules[i]);
        credentials->members[i].mapping = tls_config_principal_rules(config, &listeners[i]);
    }
    const struct string of_http = oauth_config_of_http(config, &credentials->arena);

    credentials->http_bearer = of_http.data != NULL ? make_bearer_rules(credentials, config, of_http, count) : NULL;
    credentials->listener_count = count;
    return credentials;
}

enum status credentials_start(struct credentials *credentials, struct env *env, download_function download,
                              struct config_problem *problem)
{
    char why[DOWNLOAD_PROBLEM_MAX];

    for (size_t i = 0; i < credentials->issuer_count; i++) {
        if (!key_source_start(credentials->issuers[i].keys, env, download, why)) {
            return config_invalid(problem, "sasl.oauthbearer.jwks.endpoint.url (listener %.*s): %s",
                                  STRING_ARGS(credentials->issuers[i].options.listener), why);
        }
    }
    return STATUS_OK;
}

void credentials_reload(struct credentials *credentials)
{
    for (size_t i = 0; i < credentials->issuer_count; i++) {
        key_source_reload(credentials->issuers[i].keys);
    }
}

void credentials_stop(struct credentials *credentials)
{
    for (size_t i = 0; i < credentials->issuer_count; i++) {
        key_source_stop(credentials->issuers[i].keys);
    }
}

const struct key_source *credentials_key_source(const struct credentials *credentials, size_t index,
                                                struct string *listener)
{
    if (index >= credentials->issuer_count) {
        return NULL;
    }
    *listener = credentials->issuers[index].options.listener;
    return credentials->issuers[index].keys;
}

void credentials_destroy(struct credentials *credentials)
{
    if (credentials != NULL) {
        for (size_t i = 0; i < credentials->listener_count; i++) {
            principal_rules_destroy(credentials->members[i].mapping);
        }
        for (size_t i = 0; i < credentials->issuer_count; i++) {
            key_source_destroy(credentials->issuers[i].keys);
        }
        arena_deinit(&credentials->arena);
        memory_free(credentials);
    }
}

const struct sasl_rules *const *credentials_rules(const struct credentials *credentials)
{
    return credentials->rules;
}

const struct bearer_rules *credentials_http_bearer(const struct credentials *credentials)
{
    return credentials->http_bearer;
}

const struct membership *credentials_members(const struct credentials *credentials)
{
    return credentials->members;
}

const struct sasl_identity *credentials_identity(const struct credentials *credentials, struct string listener)
{
    for (size_t i = 0; i < credentials->count; i++) {
        if (string_equal(credentials->credentials[i].name, listener) &&
            credentials->credentials[i].identity.name.data != NULL) {
            return &credentials->credentials[i].identity;
        }
    }
    return NULL;
}

const struct sasl_identity *credentials_to_controllers(const struct credentials *credentials)
{
    return credentials->to_controllers ? &credentials->credentials[credentials->count - 1].identity : NULL;
}
