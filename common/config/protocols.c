/* Which protocol each listener speaks: by listener.security.protocol.map, as Kafka reads it. */
#include "common/config/server_config.h"

#include "common/base/assert.h"

#include <strings.h>

#define MAP "listener.security.protocol.map"

/* The protocol that the map gives the listener; null if it lacks the name. Without a map, a listener that is named
 * after a protocol uses that protocol. */
static struct string map_find(const struct config *config, struct string name)
{
    enum security_protocol named;
    size_t count;
    const struct string *items = config_list(config, MAP, &count);

    if (!config_is_given(config, MAP)) {
        return security_protocol_parse(name, &named) ? name : STRING_NULL;
    }
    for (size_t i = 0; i < count; i++) {
        const char *colon = memchr(items[i].data, ':', items[i].size);
        size_t size = colon != NULL ? (size_t)(colon - items[i].data) : 0;

        while (size > 0 && items[i].data[size - 1] == ' ') {
            size--;
        }
        if (size == name.size && size > 0 && strncasecmp(items[i].data, name.data, size) == 0) {
            return string_of(colon + 1 + strspn(colon + 1, " "));
        }
    }
    return STRING_NULL;
}

/* Whether any listener of this process uses TLS or SASL. If so, the controllers' listener has no default protocol. */
static bool any_is_secured(const struct config *config)
{
    size_t count;
    const struct string *items = config_list(config, "listeners", &count);

    for (size_t i = 0; i < count; i++) {
        const char *colon = memchr(items[i].data, ':', items[i].size);
        const struct string name = {items[i].data, colon != NULL ? (size_t)(colon - items[i].data) : 0};
        const struct string mapped = map_find(config, name);
        enum security_protocol protocol;

        if (mapped.data != NULL && security_protocol_parse(mapped, &protocol) && protocol != SECURITY_PLAINTEXT) {
            return true;
        }
    }
    return false;
}

static bool is_controllers(const struct config *config, struct string name)
{
    return string_is(name, "CONTROLLER") ||
           config_value_has(&config_find(config, STRING("controller.listener.names"))->value, name);
}

enum status server_config_protocol(const struct config *config, struct string listener,
                                   enum security_protocol *protocol, struct config_problem *problem)
{
    const struct string mapped = map_find(config, listener);

    if (mapped.data == NULL && !config_is_given(config, MAP) && is_controllers(config, listener) &&
        !any_is_secured(config)) {
        *protocol = SECURITY_PLAINTEXT;
        return STATUS_OK;
    }
    if (mapped.data == NULL) {
        config_problem_set(problem,
                           "listeners: %.*s has no security protocol: add an entry such as %.*s:PLAINTEXT to " MAP,
                           STRING_ARGS(listener), STRING_ARGS(listener));
        return STATUS_INVALID;
    }
    if (!security_protocol_parse(mapped, protocol)) {
        config_problem_set(problem,
                           MAP ": %.*s:%.*s is invalid: expected PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
                           STRING_ARGS(listener), STRING_ARGS(mapped));
        return STATUS_INVALID;
    }
    return STATUS_OK;
}

struct string server_config_controller_listener(const struct config *config)
{
    size_t count;
    const struct string *names = config_list(config, "controller.listener.names", &count);

    return count > 0 ? names[0] : STRING("CONTROLLER");
}

/* A storage node's map need not have the controllers' listener as long as it secures nothing. */
enum status server_config_check_controller_protocol(const struct config *config, enum security_protocol *protocol,
                                                    struct config_problem *problem)
{
    const struct string name = server_config_controller_listener(config);

    if (map_find(config, name).data == NULL && !any_is_secured(config)) {
        *protocol = SECURITY_PLAINTEXT;
        return STATUS_OK;
    }
    return server_config_protocol(config, name, protocol, problem);
}

enum security_protocol server_config_controller_protocol(const struct config *config)
{
    enum security_protocol protocol;
    struct config_problem problem;
    const enum status status = server_config_check_controller_protocol(config, &protocol, &problem);

    ASSERT(status == STATUS_OK);
    return protocol;
}
