/* Users and identities out of JAAS texts. */
#include "common/config/logins.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/config/members.h"
#include "common/config/server_config.h"
#include "common/env/env.h"
#include "common/trace/trace.h"

#define JAAS_KEY "sasl.jaas.config"

/* The prefixed keys, by mechanism. */
static const char *const jaas_keys[SASL_MECHANISMS] = {"plain." JAAS_KEY, "scram-sha-256." JAAS_KEY,
                                                       "scram-sha-512." JAAS_KEY};

/* What is known of a listener, ours or another's. */
struct login {
    struct string name;
    struct sasl_identity identity; /* name null: none */
    struct sasl_member member;
    struct jaas plain;
    struct sasl_rules rules;
};

struct logins {
    struct arena arena;
    uint8_t secret[SASL_SECRET_SIZE];
    struct login *logins; /* of our listeners, and last of the controllers' */
    size_t count;
    const struct sasl_rules **rules;
    struct membership *members;
    bool to_controllers; /* they want it */
};

/* The text for this mechanism, or for any; an entry with a null value if there is none. */
static const struct config_entry *jaas_entry(const struct config *config, struct string listener,
                                             enum sasl_mechanism mechanism)
{
    const struct config_entry *entry = config_of_listener(config, listener, jaas_keys[mechanism]);

    return entry->value.null ? config_of_listener(config, listener, JAAS_KEY) : entry;
}

/* Leaves *jaas without users and names if there is no text. */
static enum status read_jaas(const struct config *config, struct string listener, enum sasl_mechanism mechanism,
                             struct arena *arena, struct jaas *jaas, struct config_problem *problem)
{
    const struct config_entry *entry = jaas_entry(config, listener, mechanism);
    const char *why;

    *jaas = (struct jaas){0};
    if (entry->value.null || jaas_read(entry->value.text, arena, jaas, &why) == STATUS_OK) {
        return STATUS_OK;
    }
    config_problem_set(problem, "%s (listener %.*s): the value %s", entry->definition->name,
                       STRING_ARGS(listener), why);
    return STATUS_INVALID;
}

static bool is_controllers(const struct config *config, struct string listener)
{
    return string_equal(listener, server_config_controller_listener(config));
}

/* The mechanism by which members sign in at a listener of this name. */
static enum sasl_mechanism mechanism_of(const struct config *config, struct string listener)
{
    const char *key = is_controllers(config, listener) ? "sasl.mechanism.controller.protocol"
                                                       : "sasl.mechanism.inter.broker.protocol";
    enum sasl_mechanism mechanism;
    const bool known = sasl_mechanism_find(string_of(config_string(config, key)), &mechanism);

    ASSERT(known);
    return mechanism;
}

/* Identity and users of one listener. */
static enum status read_login(const struct config *config, struct string listener, struct arena *arena,
                              struct login *login, struct config_problem *problem)
{
    const enum sasl_mechanism mechanism = mechanism_of(config, listener);
    struct jaas jaas;
    enum status status = read_jaas(config, listener, mechanism, arena, &jaas, problem);

    *login = (struct login){.name = listener, .identity = {.mechanism = mechanism}};
    if (status == STATUS_OK && jaas.username.size > 0 && jaas.password.data != NULL) {
        login->identity.name = jaas.username;
        login->identity.password = jaas.password;
    }
    return status == STATUS_OK ? read_jaas(config, listener, SASL_PLAIN, arena, &login->plain, problem) : status;
}

static bool is_offered(const struct config *config, const struct config_listener *listener, int mechanism)
{
    const struct config_entry *entry = config_of_listener(config, listener->name, "sasl.enabled.mechanisms");

    /* A password in plain text on a plain connection is for those who ask for it. */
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

/* Nodes and controllers have to know as whom they sign in to each other. */
static enum status check_identity(const struct login *login, struct config_problem *problem)
{
    if (login->identity.name.data != NULL) {
        return STATUS_OK;
    }
    config_problem_set(problem,
                       "listener.name.%.*s.%s: required, with the username and password that cluster members use to "
                       "authenticate to each other",
                       STRING_ARGS(login->name), jaas_keys[login->identity.mechanism]);
    return STATUS_INVALID;
}

enum status logins_check(const struct config *config, struct arena *arena, struct config_problem *problem)
{
    const struct string controllers = server_config_controller_listener(config);
    size_t count;
    const struct config_listener *listeners = server_config_listeners(config, arena, &count);
    struct login login;
    enum status status = STATUS_OK;

    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        if (security_needs_sasl(listeners[i].protocol)) {
            status = read_login(config, listeners[i].name, arena, &login, problem);
        }
    }
    if (status == STATUS_OK && security_needs_sasl(server_config_controller_protocol(config))) {
        status = read_login(config, controllers, arena, &login, problem);
        status = status == STATUS_OK ? check_identity(&login, problem) : status;
    }
    return status;
}

static void add_login(struct logins *logins, const struct config *config, struct string listener)
{
    struct login *login = &logins->logins[logins->count++];
    struct config_problem problem;
    const enum status status = read_login(config, listener, &logins->arena, login, &problem);

    ASSERT(status == STATUS_OK); /* logins_check has seen it */
    login->identity.secret = logins->secret;
}

static void make_rules(const struct logins *logins, const struct config *config,
                       const struct config_listener *listener, struct login *login)
{
    struct sasl_rules *rules = &login->rules;

    for (int i = 0; i < SASL_MECHANISMS; i++) {
        rules->offered[i] = is_offered(config, listener, i);
    }
    rules->plain = &login->plain;
    rules->secret = logins->secret;
    rules->message_size_max = (uint32_t)config_int64(config, "sasl.server.max.receive.size");
    rules->session_ns =
        (uint64_t)config_of_listener(config, listener->name, "connections.max.reauth.ms")->value.integer * NS_PER_MS;
    rules->failure_delay_ns = (uint64_t)config_int64(config, "connection.failed.authentication.delay.ms") * NS_PER_MS;
    if (login->identity.name.data != NULL) {
        login->member = (struct sasl_member){.name = login->identity.name, .password = login->identity.password};
        sasl_member_prepare(&login->member, logins->secret);
        rules->member = &login->member;
    }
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

struct logins *logins_create(const struct config *config, const uint8_t secret[SASL_SECRET_SIZE])
{
    struct logins *logins = memory_alloc_zero(1, sizeof(*logins));
    const struct config_listener *listeners;
    size_t count;

    arena_init(&logins->arena, SIZE_MAX / 2);
    memcpy(logins->secret, secret, SASL_SECRET_SIZE);
    listeners = server_config_listeners(config, &logins->arena, &count);
    logins->logins = arena_need(&logins->arena, count + 1, sizeof(*logins->logins));
    logins->rules = arena_need(&logins->arena, count, sizeof(void *));
    logins->members = arena_need(&logins->arena, count, sizeof(*logins->members));
    for (size_t i = 0; i < count; i++) {
        if (security_needs_sasl(listeners[i].protocol)) {
            add_login(logins, config, listeners[i].name);
            make_rules(logins, config, &listeners[i], &logins->logins[logins->count - 1]);
            logins->rules[i] = &logins->logins[logins->count - 1].rules;
        }
        logins->members[i] = make_members(config, &listeners[i], logins->rules[i]);
    }
    logins->to_controllers = security_needs_sasl(server_config_controller_protocol(config));
    if (logins->to_controllers) {
        add_login(logins, config, server_config_controller_listener(config));
    }
    return logins;
}

void logins_destroy(struct logins *logins)
{
    if (logins != NULL) {
        arena_deinit(&logins->arena);
        memory_free(logins);
    }
}

const struct sasl_rules *const *logins_rules(const struct logins *logins)
{
    return logins->rules;
}

const struct membership *logins_members(const struct logins *logins)
{
    return logins->members;
}

const struct sasl_identity *logins_identity(const struct logins *logins, struct string listener)
{
    for (size_t i = 0; i < logins->count; i++) {
        if (string_equal(logins->logins[i].name, listener) && logins->logins[i].identity.name.data != NULL) {
            return &logins->logins[i].identity;
        }
    }
    return NULL;
}

const struct sasl_identity *logins_to_controllers(const struct logins *logins)
{
    return logins->to_controllers ? &logins->logins[logins->count - 1].identity : NULL;
}
