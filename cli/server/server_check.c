/* See server_check.h. */
#include "cli/server/server_check.h"

#include "cli/server/server_addresses.h"

static void report(void *context, const char *problem)
{
    server_settings_fail(context, "%s", problem);
}

bool server_roles_check(struct server_settings *all, struct server_roles *roles, struct config_inputs machine,
                        struct buffer *listing)
{
    struct config_inputs inputs = machine;

    inputs.incomplete = all->problems != NULL;
    inputs.report = report;
    inputs.context = all;
    for (enum server_role role = 0; role < SERVER_ROLES; role++) {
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
        if (listing != NULL) {
            buffer_append_format(listing, "# millrace-%s\n", server_role_name(role));
            config_print(config, listing);
        }
        config_destroy(config);
    }
    return all->problems == NULL;
}
