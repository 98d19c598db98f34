/* millrace log-level: reads and sets the root logger of each server (KIP-412). */
#include "cli/client/configs.h"
#include "cli/diagnose/diagnose_commands.h"
#include "cli/diagnose/inventory.h"
#include "common/config/cluster/broker_logger.h"
#include "common/wire/error.h"

#include <ctype.h>
#include <stdio.h>

#define LEVEL_TEXT_MAX 16

/* Sets the level unless `wanted` is NULL, and reads it back in lower case. False after an error line. */
static bool exchange_level(const struct member *member, const char *wanted, char level[LEVEL_TEXT_MAX])
{
    struct incremental_alter_configs_request_resources_configs change = {
        .name = STRING(BROKER_LOGGER_ROOT), .config_operation = OPERATION_SET, .value = string_of(wanted)};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = RESOURCE_LOGGER, .configs = &change, .configs_count = 1};
    const struct describe_configs_response_results *result;
    char id[sizeof("-2147483648")];
    char what[sizeof("read the log level of ") + sizeof(member->name)];
    struct reply reply;

    (void)snprintf(id, sizeof(id), "%d", member->id);
    (void)snprintf(what, sizeof(what), "%s the log level of %s", wanted != NULL ? "set" : "read", member->name);
    resource.resource_name = string_of(id);
    if (wanted != NULL && !configs_alter(member->server, what, &resource, false)) {
        return false;
    }
    result = configs_describe(member->server, RESOURCE_LOGGER, resource.resource_name, &change.name, 1, &reply);
    /* AlterConfigs implies DescribeConfigs, so whoever has set the level may read it. */
    if (reply.call.status != STATUS_OK) {
        server_complain_call(member->server, what, API_DESCRIBE_CONFIGS, &reply);
    } else if (result == NULL || (result->error_code == ERROR_NONE && result->configs_count != 1)) {
        cli_error("cannot %s: it has no root logger", what);
    } else if (server_check(member->server, what, result->error_code, result->error_message)) {
        (void)snprintf(level, LEVEL_TEXT_MAX, "%.*s", STRING_ARGS(result->configs[0].value));
    }
    reply_deinit(&reply);
    for (char *at = level; *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
    return level[0] != '\0';
}

/* `selected` is the number of servers that the options name. The inventory has only the roles that are wanted. */
static bool visit_members(struct cli *cli, const struct inventory *inventory, size_t selected, const char *wanted)
{
    struct table table;
    bool right = true;
    size_t visited = 0;

    cli_rows_begin(cli, "servers", "ROLE ID> LEVEL", &table);
    for (size_t i = 0; i < inventory->count; i++) {
        const struct member *member = &inventory->members[i];
        char level[LEVEL_TEXT_MAX] = "";

        if (!cli_option_selects(cli, role_name(member->role), member->id)) {
            continue;
        }
        visited++;
        right = exchange_level(member, wanted, level) && right;
        if (cli->json) {
            json_begin_object(&cli->writer);
            json_member_text(&cli->writer, "role", role_name(member->role));
            json_member_number(&cli->writer, "id", member->id);
            json_member_text(&cli->writer, "level", level[0] != '\0' ? level : NULL);
            json_end_object(&cli->writer);
        }
        table_cell(&table, "%s", role_name(member->role));
        table_cell(&table, "%d", member->id);
        table_cell(&table, "%s", level[0] != '\0' ? level : "-");
    }
    cli_rows_end(cli, &table, visited > 0);
    if (visited < selected && inventory->count > 0) {
        cli_error("the cluster has no such server");
        cli_hint("list the servers: millrace log-level");
    }
    return right && visited >= selected;
}

int log_level_command(struct cli *cli)
{
    const char *text = cli->arguments.value_count > 0 ? cli->arguments.values[0] : NULL;
    struct inventory inventory = {0};
    enum trace_level level = TRACE_INFO;
    size_t nodes;
    size_t controllers;
    bool right = true;

    if (text != NULL && !broker_logger_level_parse(string_of(text), &level)) {
        cli_error("\"%s\" is not a log level", text);
        cli_hint("use error, warn, info or debug");
        return EXIT_USAGE;
    }
    if (!cli_option_ids(cli, "node", INT32_MAX, &nodes) ||
        !cli_option_ids(cli, "controller", INT32_MAX, &controllers)) {
        return EXIT_USAGE;
    }
    if (cli_session(cli) == NULL) {
        return EXIT_FAILED;
    }
    if (nodes > 0 || controllers == 0) {
        right = inventory_find(&inventory, cli->session, CLUSTER_NODES);
    }
    if (controllers > 0 || (nodes == 0 && cli->controllers.count > 0)) {
        right = inventory_find(&inventory, cli->session, CLUSTER_CONTROLLERS) && right;
    }
    const char *wanted = text != NULL ? broker_logger_level_name(level) : NULL;

    right = visit_members(cli, &inventory, nodes + controllers, wanted) && right;
    inventory_deinit(&inventory);
    return right ? EXIT_DONE : EXIT_FAILED;
}
