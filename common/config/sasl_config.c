/* See sasl_config.h. */
#include "common/config/sasl_config.h"

#include "common/base/assert.h"
#include "common/config/oauth_config.h"
#include "common/config/server_config.h"
#include "common/config/setting.h"

#define PLAIN_USERS_BYTES 30000
#define JAAS_KEY "sasl.jaas.config"

/* The prefixed keys, by mechanism. */
static const char *const jaas_keys[SASL_ALL_MECHANISMS] = {"plain." JAAS_KEY, "scram-sha-256." JAAS_KEY,
                                                           "scram-sha-512." JAAS_KEY, "oauthbearer." JAAS_KEY};

/* The text for this mechanism, or for any; an entry with a null value if there is none. */
static const struct config_entry *jaas_entry(const struct config *config, struct string listener,
                                             enum sasl_mechanism mechanism)
{
    const struct config_entry *entry = config_of_listener(config, listener, jaas_keys[mechanism]);

    return entry->value.null ? config_of_listener(config, listener, JAAS_KEY) : entry;
}

enum status sasl_config_jaas(const struct config *config, struct string listener, enum sasl_mechanism mechanism,
                             struct arena *arena, struct jaas *jaas, struct config_problem *problem)
{
    const struct config_entry *entry = jaas_entry(config, listener, mechanism);
    struct jaas_problem why;

    *jaas = (struct jaas){0};
    if (entry->value.null || jaas_read_for(entry->value.text, mechanism, arena, jaas, &why) == STATUS_OK) {
        return STATUS_OK;
    }
    const enum status status = config_invalid(
        problem, "%s: the value %s%s", entry->definition->name, why.why,
        entry->written != NULL ? "; quotes and backslashes must also be escaped in what its placeholders give" : "");

    config_setting_locate(&(struct config_setting){.place = entry->place}, problem);
    return status;
}

/* The mechanism with which cluster members authenticate on a listener of this name. */
static enum sasl_mechanism mechanism_of(const struct config *config, struct string listener)
{
    const bool controllers = string_equal(listener, server_config_controller_listener(config));
    const char *key = controllers ? "sasl.mechanism.controller.protocol" : "sasl.mechanism.inter.broker.protocol";
    enum sasl_mechanism mechanism;
    const bool known = sasl_mechanism_find(string_of(config_string(config, key)), &mechanism);

    ASSERT(known);
    return mechanism;
}

enum status sasl_config_read(const struct config *config, struct string listener, struct arena *arena,
                             struct sasl_listener *login, struct config_problem *problem)
{
    const enum sasl_mechanism mechanism = mechanism_of(config, listener);
    struct jaas jaas;
    enum status status = sasl_config_jaas(config, listener, mechanism, arena, &jaas, problem);

    *login = (struct sasl_listener){.name = listener, .identity = {.mechanism = mechanism}};
    /* SCRAM would accept an empty password, which is what an unset variable usually becomes. */
    if (status == STATUS_OK && jaas.username.size > 0 && jaas.password.size > 0) {
        login->identity.name = jaas.username;
        login->identity.password = jaas.password;
        login->identity.alternate = config_of_listener(config, listener, "sasl.member.alternate.password")->value.text;
        login->identity.cache = arena_need(arena, 1, sizeof(*login->identity.cache));
    }
    return status == STATUS_OK ? sasl_config_jaas(config, listener, SASL_PLAIN, arena, &login->plain, problem) : status;
}

struct string sasl_config_plain_users(const struct config *config, struct arena *arena)
{
    size_t count;
    const struct config_listener *listeners = server_config_listeners(config, arena, &count);
    struct config_problem problem;
    struct buffer names = {0};
    struct jaas plain;

    for (size_t i = 0; i < count; i++) {
        if (!security_needs_sasl(listeners[i].protocol) ||
            sasl_config_jaas(config, listeners[i].name, SASL_PLAIN, arena, &plain, &problem) != STATUS_OK) {
            continue;
        }
        for (size_t j = 0; j < plain.user_count && names.size + plain.users[j].name.size < PLAIN_USERS_BYTES; j++) {
            buffer_append_format(&names, "%.*s\n", STRING_ARGS(plain.users[j].name));
        }
    }
    const struct string text =
        names.size > 0 ? arena_format(arena, "\n%.*s", (int)names.size, (const char *)names.data) : STRING_NULL;

    buffer_deinit(&names);
    return text;
}

/* Nodes and controllers need credentials to authenticate to each other. */
static enum status check_identity(const struct config *config, const struct sasl_listener *login,
                                  struct config_problem *problem)
{
    if (login->identity.name.data != NULL || config_is_refused(config, JAAS_KEY) ||
        config_is_refused(config, jaas_keys[login->identity.mechanism])) {
        return STATUS_OK;
    }
    return config_invalid(problem,
                          "listener.name.%.*s.%s: required, with the username and password that cluster members use to "
                          "authenticate to each other; the password must not be empty",
                          STRING_ARGS(login->name), jaas_keys[login->identity.mechanism]);
}

enum status sasl_config_check(struct config *config, struct arena *arena, struct config_problem *problem)
{
    const struct string controllers = server_config_controller_listener(config);
    const struct string of_http = oauth_config_of_http(config, arena);
    size_t count;
    const struct config_listener *listeners = server_config_listeners(config, arena, &count);
    struct sasl_listener login;
    bool ignores_users = false;
    enum status status = STATUS_OK;

    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        if (security_needs_sasl(listeners[i].protocol)) {
            status = sasl_config_read(config, listeners[i].name, arena, &login, problem);
            ignores_users |= login.plain.ignores_users;
            if (status == STATUS_OK && oauth_config_is_enabled(config, listeners[i].name)) {
                status = oauth_config_check(config, listeners[i].name, arena, problem);
            }
        }
    }
    if (ignores_users) {
        config_warn(config, "the user_NAME options of a ScramLoginModule define no users: move them to a "
                            "PlainLoginModule");
    }
    if (status == STATUS_OK && of_http.data != NULL) {
        status = oauth_config_check(config, of_http, arena, problem);
    }
    if (status == STATUS_OK && security_needs_sasl(server_config_controller_protocol(config))) {
        status = sasl_config_read(config, controllers, arena, &login, problem);
        status = status == STATUS_OK ? check_identity(config, &login, problem) : status;
    }
    return status;
}
