/* See server_check.h. */
#include "cli/server/server_check.h"

#include "cli/server/server_addresses.h"
#include "common/config/http_access.h"
#include "common/config/monitoring_config.h"
#include "common/config/server_config.h"
#include "common/config/tls_config.h"

#include <strings.h>

static void report(void *context, const char *problem)
{
    server_settings_fail(context, "%s", problem);
}

/* Both roles' metrics take the same password, so the controller serves HTTPS if its node does, with the node's key. */
static void share_https(const struct config *node, struct server_settings *controller)
{
    if (!monitoring_config_http_tls(node) || server_settings_has(controller, "http.ssl.enable") ||
        security_is_encrypted(server_config_controller_protocol(node))) {
        return;
    }
    const struct string owner = http_access_tls_listener(node, controller->arena);

    server_settings_set(controller, STRING("http.ssl.enable"), STRING("true"));
    for (size_t i = 0, count = controller->count; i < count; i++) {
        struct config_setting setting = controller->items[i];
        struct string listener;
        const struct string key = config_listener_key(string_of(setting.name), &listener);

        if (listener.size == owner.size && strncasecmp(listener.data, owner.data, owner.size) == 0 &&
            string_starts_with(key, STRING("ssl.key"))) {
            setting.name = arena_format(controller->arena, "listener.name.http.%.*s", STRING_ARGS(key)).data;
            server_settings_give(controller, setting);
        }
    }
}

bool server_roles_check(struct server_settings *all, struct server_roles *roles, struct config_inputs machine,
                        struct buffer *listing)
{
    struct config_inputs inputs = machine;

    inputs.incomplete = all->problems != NULL;
    inputs.report = report;
    inputs.context = all;
    for (int i = 0; i < SERVER_ROLES; i++) {
        const enum server_role role = i == 0 ? SERVER_NODE : SERVER_CONTROLLER;
        struct config_problem problem;
        struct config *config;

        inputs.filled = roles->settings[role].items;
        inputs.filled_count = roles->settings[role].count;
        if (!roles->runs[role] || config_read(server_role_schema(role), &inputs, &config, &problem) != STATUS_OK) {
            continue;
        }
        if (all->problems == NULL && (role == SERVER_NODE || !roles->runs[SERVER_NODE])) {
            roles->addresses = server_addresses_choose(config, role, roles->runs[SERVER_CONTROLLER], all->arena);
        }
        if (role == SERVER_NODE && roles->runs[SERVER_CONTROLLER]) {
            share_https(config, &roles->settings[SERVER_CONTROLLER]);
        }
        if (listing != NULL) {
            buffer_append_format(listing, "# millrace-%s\n", server_role_name(role));
            config_print(config, listing);
        }
        config_destroy(config);
    }
    return all->problems == NULL;
}
