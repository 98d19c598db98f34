/* millrace config get, set, unset, and topic set: settings of topics, groups, nodes, and the cluster's defaults for
 * nodes.
 *
 *     topic NAME   group NAME   node ID   cluster */
#include "cli/client/cluster.h"
#include "cli/client/configs.h"
#include "cli/client/confirm.h"
#include "cli/cluster/cluster_commands.h"
#include "cli/cluster/config_preview.h"
#include "cli/text/text.h"
#include "common/base/memory.h"
#include "common/wire/error.h"

struct resource {
    int8_t type;
    const char *name; /* "" for the cluster's defaults */
    int used;         /* arguments that name it */
};

/* What the first arguments name; false after an error line. */
static bool take_resource(const struct cli *cli, struct resource *resource)
{
    static const char *const kinds[] = {"topic", "group", "node", "cluster", NULL};
    static const int8_t types[] = {RESOURCE_TOPIC, RESOURCE_GROUP, RESOURCE_NODE};
    const struct arguments *arguments = &cli->arguments;
    const char *kind = arguments->values[0];
    size_t at = 0;

    if (strcmp(kind, "cluster") == 0) {
        *resource = (struct resource){RESOURCE_NODE, "", 1};
        return true;
    }
    while (at < ARRAY_COUNT(types) && strcmp(kind, kinds[at]) != 0) {
        at++;
    }
    if (at == ARRAY_COUNT(types)) {
        const char *nearest = nearest_word(kind, kinds);

        cli_error("unknown resource type \"%s\"%s%s%s", kind, nearest != NULL ? "; did you mean " : "",
                  nearest != NULL ? nearest : "", nearest != NULL ? "?" : "");
        cli_hint("use topic NAME, group NAME, node ID, or cluster");
        return false;
    }
    if (arguments->value_count < 2) {
        cli_error("%s needs a name: %s %s", arguments->command->name, kind,
                  types[at] == RESOURCE_NODE ? "ID" : "NAME");
        return false;
    }
    *resource = (struct resource){types[at], arguments->values[1], 2};
    return true;
}

/* A node's own values are known to itself; everything else may be asked where administration goes. NULL after an error
 * line. */
static struct server *config_server(struct session *session, const struct resource *resource)
{
    struct server *server = NULL;
    struct reply reply;
    int64_t id;

    /* What a group has not set comes from the nodes' files, which controllers do not know. */
    if (resource->type == RESOURCE_GROUP) {
        return session_node(session);
    }
    if (resource->type != RESOURCE_NODE || resource->name[0] == '\0') {
        server = session_admin(session);
        return server == NULL || server_version(server, API_DESCRIBE_CONFIGS) >= 0 ? server : session_node(session);
    }
    struct server *any = session_node(session);

    if (any == NULL) {
        return NULL;
    }
    const struct describe_cluster_response *body = cluster_describe(any, CLUSTER_NODES, &reply);

    for (int32_t i = 0; body != NULL && i < body->brokers_count; i++) {
        if (integer_parse(resource->name, &id) && body->brokers[i].broker_id == id) {
            server = server_at_host(session, body->brokers[i].host, body->brokers[i].port);
        }
    }
    reply_deinit(&reply);
    if (server == NULL) {
        cli_error("the cluster has no node %s", resource->name);
        cli_hint("list the nodes: millrace node ls");
    }
    return server;
}

static const char *source_name(int8_t source)
{
    static const char *const names[] = {"unknown", "topic",  "node",           "cluster", "node's file",
                                        "default", "logger", "client metrics", "group"};

    return source > 0 && (size_t)source < ARRAY_COUNT(names) ? names[source] : names[0];
}

static bool has_config(const struct describe_configs_response_results *result, const char *key)
{
    for (int32_t i = 0; i < result->configs_count; i++) {
        if (string_is(result->configs[i].name, key)) {
            return true;
        }
    }
    return false;
}

/* Keys that were asked for and were not told, from argument `first` on; false after an error line for each that is
 * none. Of the cluster only what is set is told. */
static bool check_keys(const struct cli *cli, int first, const struct describe_configs_response_results *result)
{
    const bool of_cluster = first == 1;
    bool ok = true;

    for (int i = first; i < cli->arguments.value_count; i++) {
        const char *key = cli->arguments.values[i];

        if (has_config(result, key)) {
            continue;
        }
        if (of_cluster) {
            cli_note("%s is not set for the cluster; to see a node's value: millrace config get node ID %s", key, key);
        } else {
            cli_error("%s %s has no setting \"%s\"", cli->arguments.values[0], cli->arguments.values[1], key);
            ok = false;
        }
    }
    if (!ok) {
        cli_hint("list all settings: millrace config get %s %s --all", cli->arguments.values[0],
                 cli->arguments.values[1]);
    }
    return ok;
}

/* `named`: keys were asked for, and are shown whatever they are. */
static void print_configs(struct cli *cli, const struct describe_configs_response_results *result, bool named)
{
    const bool all = arguments_has(&cli->arguments, "all") || cli->json || named;
    struct json_writer *json = &cli->writer;
    struct table table;

    cli_rows_begin(cli, "configs", "KEY SOURCE VALUE", &table);
    for (int32_t i = 0; i < result->configs_count; i++) {
        const struct describe_configs_response_results_configs *config = &result->configs[i];

        if (!all && config->config_source == SOURCE_DEFAULT) {
            continue;
        }
        if (cli->json) {
            json_begin_object(json);
            json_member_string(json, "key", config->name);
            json_member_string(json, "value", config->value);
            json_member_text(json, "source", source_name(config->config_source));
            json_member_bool(json, "sensitive", config->is_sensitive);
            json_member_bool(json, "read_only", config->read_only);
            json_end_object(json);
        }
        table_string(&table, config->name);
        table_cell(&table, "%s", source_name(config->config_source));
        table_string(&table, config->value.data != NULL ? config->value
                                                        : string_of(config->is_sensitive ? "(hidden)" : "(none)"));
    }
    if (!cli->json && !named && table_rows(&table) == 0) {
        cli_note("all settings have their default values; list them with --all");
    }
    cli_rows_end(cli, &table, cli->json || table_rows(&table) > 0);
}

int config_get_command(struct cli *cli)
{
    struct resource resource;
    struct reply reply;
    int code = EXIT_FAILED;

    if (!take_resource(cli, &resource)) {
        return EXIT_USAGE;
    }
    struct session *session = cli_session(cli);
    struct server *server = session != NULL ? config_server(session, &resource) : NULL;

    if (server == NULL) {
        return EXIT_FAILED;
    }
    const int count = cli->arguments.value_count - resource.used;
    struct string *keys = memory_alloc_zero((size_t)count + 1, sizeof(*keys));

    for (int i = 0; i < count; i++) {
        keys[i] = string_of(cli->arguments.values[resource.used + i]);
    }
    const struct describe_configs_response_results *result =
        configs_describe(server, resource.type, string_of(resource.name), keys, count > 0 ? count : -1, &reply);

    if (reply.call.status != STATUS_OK) {
        server_complain_call(server, "read settings", API_DESCRIBE_CONFIGS, &reply);
    } else if (result == NULL) {
        (void)server_check(server, "read settings", ERROR_UNKNOWN_SERVER_ERROR, STRING_NULL);
    } else if (server_check(server, "read settings", result->error_code, result->error_message)) {
        print_configs(cli, result, count > 0);
        code = check_keys(cli, resource.used, result) ? EXIT_DONE : EXIT_FAILED;
    }
    reply_deinit(&reply);
    memory_free(keys);
    return code;
}

/* Shows the preview and makes the change. False after a line that says why not. */
static bool apply(struct cli *cli, struct server *server, struct incremental_alter_configs_request_resources *altered,
                  const struct change_preview *preview)
{
    const bool dry_run = arguments_has(&cli->arguments, "dry-run");
    /* A change that would be refused gets its error instead of a question. */
    const bool asks = change_preview_needs_confirmation(preview) && !dry_run && !arguments_has(&cli->arguments, "yes");

    if (!configs_alter(server, "change settings", altered, dry_run || asks)) {
        return false;
    }
    for (size_t i = 0; i < preview->count; i++) {
        cli_note("%s", preview->changes[i].text);
    }
    if (preview->warning != NULL) {
        cli_note("warning: %s", preview->warning);
    }
    return !asks || (confirm(cli, "change settings that delete records") &&
                     configs_alter(server, "change settings", altered, false));
}

/* Sends `configs` and prints the result. */
static int alter(struct cli *cli, const struct resource *resource,
                 struct incremental_alter_configs_request_resources_configs *configs, int32_t count)
{
    /* Only nodes know the limits of a group's settings. */
    struct server *server = resource->type == RESOURCE_GROUP ? cli_node(cli) : cli_admin(cli);
    struct incremental_alter_configs_request_resources altered = {.resource_type = resource->type,
                                                                  .resource_name = string_of(resource->name),
                                                                  .configs = configs,
                                                                  .configs_count = count};
    const bool dry_run = arguments_has(&cli->arguments, "dry-run");
    struct change_preview preview;
    struct arena arena;

    if (server == NULL) {
        return EXIT_FAILED;
    }
    arena_init(&arena, SIZE_MAX);
    config_preview(cli->session, server, &altered, &arena, &preview);
    const bool done = apply(cli, server, &altered, &preview);

    if (done && cli->json) {
        json_member_number(cli_json_begin(cli), "changed", count);
        change_preview_json(&preview, &cli->writer);
        cli_json_end(cli);
    } else if (done) {
        cli_note("%d setting%s %s", count, count == 1 ? "" : "s", dry_run ? "can be changed" : "changed");
    }
    arena_deinit(&arena);
    return done ? EXIT_DONE : EXIT_FAILED;
}

/* The arguments from `first` on as KEY=VALUE or, to unset, KEY. */
static int alter_arguments(struct cli *cli, const struct resource *resource, int first, bool set)
{
    const int count = cli->arguments.value_count - first;
    struct incremental_alter_configs_request_resources_configs *configs;
    int code = EXIT_USAGE;
    int taken = 0;

    if (count <= 0) {
        cli_error("%s needs %s", cli->arguments.command->name, set ? "KEY=VALUE" : "KEY");
        return EXIT_USAGE;
    }
    configs = memory_alloc_zero((size_t)count, sizeof(*configs));
    for (; taken < count; taken++) {
        const char *text = cli->arguments.values[first + taken];
        const char *equals = strchr(text, '=');

        if (set == (equals == NULL) || equals == text) {
            cli_error("invalid argument \"%s\": expected %s", text, set ? "KEY=VALUE" : "KEY");
            break;
        }
        configs[taken].name = (struct string){text, set ? (size_t)(equals - text) : strlen(text)};
        configs[taken].value = set ? string_of(equals + 1) : STRING_NULL;
        configs[taken].config_operation = set ? OPERATION_SET : OPERATION_UNSET;
    }
    if (taken == count) {
        code = alter(cli, resource, configs, count);
    }
    memory_free(configs);
    return code;
}

int config_set_command(struct cli *cli)
{
    struct resource resource;

    return take_resource(cli, &resource) ? alter_arguments(cli, &resource, resource.used, true) : EXIT_USAGE;
}

int config_unset_command(struct cli *cli)
{
    struct resource resource;

    return take_resource(cli, &resource) ? alter_arguments(cli, &resource, resource.used, false) : EXIT_USAGE;
}

int topic_set_command(struct cli *cli)
{
    const struct resource resource = {RESOURCE_TOPIC, cli->arguments.values[0], 1};

    return alter_arguments(cli, &resource, 1, true);
}
