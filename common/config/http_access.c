/* See http_access.h. */
#include "common/config/http_access.h"

#include "common/config/members.h"
#include "common/config/monitoring_config.h"
#include "common/config/oauth_config.h"
#include "common/config/server_config.h"
#include "common/config/tls_config.h"

/* One such listener is enough: an open one beside it may be out of reach of those who can reach HTTP. */
static bool listeners_authenticate(const struct config *config, struct arena *arena)
{
    size_t count;
    const struct config_listener *listeners = server_config_listeners(config, arena, &count);

    for (size_t i = 0; i < count; i++) {
        if (security_needs_sasl(listeners[i].protocol) ||
            tls_config_client_auth(config, &listeners[i]) != TLS_CLIENT_AUTH_NONE) {
            return true;
        }
    }
    return false;
}

/* NULL if no Kafka listener has TLS. */
static const struct config_listener *first_encrypted_listener(const struct config *config, struct arena *arena)
{
    size_t count;
    const struct config_listener *listeners = server_config_listeners(config, arena, &count);

    for (size_t i = 0; i < count; i++) {
        if (security_is_encrypted(listeners[i].protocol)) {
            return &listeners[i];
        }
    }
    return NULL;
}

void http_access_derive_defaults(struct config *config, struct arena *arena)
{
    if (!http_access_is_exposed(config)) {
        return;
    }
    if (listeners_authenticate(config, arena)) {
        config_set_default(config, HTTP_AUTHENTICATION, (struct config_value){.text = STRING("basic")});
    }
    if (first_encrypted_listener(config, arena) != NULL) {
        config_set_default(config, "http.ssl.enable", (struct config_value){.text = STRING("true"), .integer = 1});
    }
}

bool http_access_is_exposed(const struct config *config)
{
    return !members_host_is_loopback(string_of(config_string(config, "http.host")));
}

bool http_access_is_basic(const struct config *config)
{
    return strcmp(config_string(config, HTTP_AUTHENTICATION), "basic") == 0;
}

bool http_access_apis_need_login(const struct config *config, struct arena *arena)
{
    return http_access_is_basic(config) || listeners_authenticate(config, arena) ||
           oauth_config_of_http(config, arena).data != NULL || tls_config_registry_logins(config, arena) != NULL;
}

struct string http_access_tls_listener(const struct config *config, struct arena *arena)
{
    const struct config_listener *encrypted = first_encrypted_listener(config, arena);
    const bool has_key = !config_of_listener(config, HTTP_LISTENER_NAME, "ssl.keystore.location")->value.null ||
                         !config_of_listener(config, HTTP_LISTENER_NAME, "ssl.keystore.key")->value.null;

    /* The registry's certificate logins need the truststore of the listener HTTP. */
    return has_key || encrypted == NULL || tls_config_registry_logins(config, arena) != NULL ? HTTP_LISTENER_NAME
                                                                                             : encrypted->name;
}
