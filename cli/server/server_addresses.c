/* See server_addresses.h. */
#include "cli/server/server_addresses.h"

#include "common/config/node_config.h"

#define DEFAULT_PORT 9092

static const char *local_address(struct config_address address, struct arena *arena)
{
    const bool any = address.host.size == 0 || string_is(address.host, "0.0.0.0") || string_is(address.host, "::");
    const char *host = any ? "localhost" : address.host.data;

    return arena_format(arena, strchr(host, ':') != NULL ? "[%s]:%u" : "%s:%u", host, address.port).data;
}

bool server_address_has_loopback(struct config_address address)
{
    return address.host.size == 0 || string_is(address.host, "0.0.0.0") || string_is(address.host, "::") ||
           string_is(address.host, "localhost") || string_is(address.host, "127.0.0.1");
}

static bool advertises_default(const struct config *config, struct string name, struct arena *arena)
{
    size_t count;
    const struct config_listener *advertised = server_config_advertised(config, arena, &count);

    for (size_t i = 0; i < count; i++) {
        const struct config_address address = advertised[i].address;

        if (string_equal(advertised[i].name, name)) {
            return address.port == DEFAULT_PORT &&
                   (string_is(address.host, "localhost") || string_is(address.host, "127.0.0.1"));
        }
    }
    return false;
}

const char *server_addresses_choose(const struct config *config, enum server_role role, bool has_controller,
                                    struct arena *arena)
{
    size_t count;
    size_t voters;
    const struct config_listener *listeners = server_config_listeners(config, arena, &count);
    const struct config_listener *internal = &listeners[0];
    const struct config_listener *standard = NULL;

    if (role == SERVER_CONTROLLER) {
        return arena_format(arena, "controllers=%s\n", local_address(internal->address, arena)).data;
    }
    const struct string name = node_config_inter_broker(config);

    for (size_t i = 0; i < count; i++) {
        if (string_equal(listeners[i].name, name.data != NULL ? name : STRING("PLAINTEXT"))) {
            internal = &listeners[i];
        }
        if (listeners[i].address.port == DEFAULT_PORT) {
            standard = &listeners[i];
        }
    }
    /* The credentials that a user passes, or omits, are meant for the listener at the default port. */
    if (standard != NULL && (standard->protocol != SECURITY_PLAINTEXT || internal->protocol != SECURITY_PLAINTEXT)) {
        return server_address_has_loopback(standard->address)
                   ? NULL
                   : arena_format(arena, "bootstrap=%s\n", local_address(standard->address, arena)).data;
    }
    /* A single server never connects to its inter-broker listener, so that one's advertised name may not resolve. */
    (void)server_config_voters(config, arena, &voters);
    if (standard != NULL && has_controller && voters == 1 && server_address_has_loopback(standard->address) &&
        advertises_default(config, standard->name, arena)) {
        return NULL;
    }
    return arena_format(arena, "bootstrap=%s\ncontrollers=localhost\n", local_address(internal->address, arena)).data;
}
