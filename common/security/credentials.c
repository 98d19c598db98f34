/* Users and identities out of JAAS texts. */
#include "common/security/credentials.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/config/members.h"
#include "common/config/sasl_config.h"
#include "common/config/server_config.h"
#include "common/env/env.h"
#include "common/trace/trace.h"

struct logins {
    struct arena arena;
    uint8_t secret[SASL_SECRET_SIZE];
    struct sasl_listener *logins; /* of our listeners, and last of the controllers' */
    size_t count;
    const struct sasl_rules **rules;
    struct membership *members;
    bool to_controllers; /* they want it */
};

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

static void add_login(struct logins *logins, const struct config *config, struct string listener)
{
    struct sasl_listener *login = &logins->logins[logins->count++];
    struct config_problem problem;
    const enum status status = sasl_config_read(config, listener, &logins->arena, login, &problem);

    ASSERT(status == STATUS_OK); /* sasl_config_check has seen it */
    login->identity.secret = logins->secret;
}

static void make_rules(const struct logins *logins, const struct config *config,
                       const struct config_listener *listener, struct sasl_listener *login)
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
