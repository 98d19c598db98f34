/* millrace upgrade: raises the formats that the cluster has agreed on (KIP-584) to the newest that all its servers
 * know. The controllers see to nodes that cannot follow, but do not know of each other's versions: here each is
 * asked. */
#include "cli/client/cluster.h"
#include "cli/cluster/cluster_commands.h"
#include "cli/cluster/upgrade_changes.h"
#include "common/base/version.h"
#include "common/config/cluster/feature_support.h"
#include "common/rpc/release_floor.h"
#include "common/wire/error.h"
#include "wire/api_versions.h"
#include "wire/update_features.h"

#define FEATURES_MAX 16
#define EXIT_UNREADABLE 3
#define CHECK_WAIT_MS 2000

/* One feature: where it is, and how far it can go. */
struct feature {
    struct string name;
    int16_t level;     /* finalized; 0: not */
    int16_t level_max; /* that every server knows */
    int16_t newest;    /* that any server knows */
};

struct server_levels {
    struct server_levels *next;
    struct string name;        /* "node 2" */
    int16_t max[FEATURES_MAX]; /* in the order of features.list; 0 for a feature that it does not know */
};

struct features {
    struct feature list[FEATURES_MAX];
    int count;
    struct server_levels *servers;
    struct server_levels **last;
    struct arena arena; /* of the names and the servers */
};

/* Returns the feature's index, after adding it if it is new; -1 if there is no room. */
static int find_feature(struct features *features, const struct api_versions_response *body, struct string name)
{
    for (int i = 0; i < features->count; i++) {
        if (string_equal(features->list[i].name, name)) {
            return i;
        }
    }
    if (features->count == FEATURES_MAX) {
        return -1;
    }
    struct feature *feature = &features->list[features->count];

    *feature = (struct feature){.name = arena_copy_string(&features->arena, name)};
    for (int32_t i = 0; i < body->finalized_features_count; i++) {
        if (string_equal(body->finalized_features[i].name, name)) {
            feature->level = body->finalized_features[i].max_version_level;
        }
    }
    return features->count++;
}

/* Any server may know features that the others lack: the first one asked can be the one with the earliest release. */
static void learn_features(const struct api_versions_response *body, struct features *features, int16_t *max)
{
    for (int32_t i = 0; i < body->supported_features_count; i++) {
        const int index = find_feature(features, body, body->supported_features[i].name);

        if (index >= 0 && max != NULL) {
            max[index] = body->supported_features[i].max_version;
        }
    }
}

static void compare_servers(struct features *features)
{
    for (int i = 0; i < features->count; i++) {
        struct feature *feature = &features->list[i];

        for (const struct server_levels *server = features->servers; server != NULL; server = server->next) {
            if (server == features->servers || server->max[i] < feature->level_max) {
                feature->level_max = server->max[i];
            }
            if (server->max[i] > feature->newest) {
                feature->newest = server->max[i];
            }
        }
    }
}

/* If a release was installed but no server was restarted, all servers agree, and only this command knows more. */
static void expect_own_levels(struct features *features)
{
    for (int i = 0; i < features->count; i++) {
        if (features->list[i].level < features->list[i].newest) {
            return;
        }
    }
    for (int i = 0; i < features->count; i++) {
        const struct feature_support *own = feature_support_find(features->list[i].name);

        if (own != NULL && own->level_max > features->list[i].newest) {
            features->list[i].newest = own->level_max;
        }
    }
}

/* Returns whether there are any. */
static bool name_earlier_releases(const struct features *features)
{
    struct buffer held;
    bool any = false;

    buffer_init(&held);
    for (const struct server_levels *server = features->servers; server != NULL; server = server->next) {
        buffer_clear(&held);
        for (int i = 0; i < features->count; i++) {
            if (server->max[i] < features->list[i].newest) {
                buffer_append_format(&held, "%s%.*s only up to level %d", held.size > 0 ? ", " : "",
                                     STRING_ARGS(features->list[i].name), server->max[i]);
            }
        }
        if (held.size > 0) {
            cli_note("%s needs an upgrade: it supports %.*s", server->name.data, (int)held.size,
                     (const char *)held.data);
            any = true;
        }
    }
    if (any) {
        cli_note("restart these servers with the new release, then repeat the command");
    }
    buffer_deinit(&held);
    return any;
}

/* Only version 4 and later list features with a minimum level of 0; a connection starts with an older version. */
static const struct api_versions_response *get_versions(struct server *server, struct reply *reply)
{
    struct api_versions_request request;

    api_versions_request_init(&request);
    request.client_software_name = STRING("millrace");
    request.client_software_version = STRING(MILLRACE_VERSION);
    return server_call(server, API_API_VERSIONS, 4, &request, reply) == STATUS_OK ? reply_body(reply) : NULL;
}

/* Asks one server; false after an error line. */
static bool query_server(struct cli *cli, const char *role, const struct describe_cluster_response_brokers *broker,
                         struct features *features)
{
    struct server *server = server_at_host(cli->session, broker->host, broker->port);
    struct reply reply = {.done = false};
    const struct api_versions_response *body =
        server_wait(server, cli->timeout_ms) ? get_versions(server, &reply) : NULL;

    if (body == NULL) {
        cli_error("%s %d at %s does not respond, so its supported feature levels are unknown", role, broker->broker_id,
                  server->name);
        cli_hint("start it, or if it is decommissioned: millrace %s remove %d",
                 strcmp(role, "controller") == 0 ? "quorum" : "node", broker->broker_id);
        reply_deinit(&reply);
        return false;
    }
    struct server_levels *levels = arena_need(&features->arena, 1, sizeof(*levels));

    *levels = (struct server_levels){.name = arena_format(&features->arena, "%s %d", role, broker->broker_id)};
    learn_features(body, features, levels->max);
    *features->last = levels;
    features->last = &levels->next;
    reply_deinit(&reply);
    return true;
}

/* Asks all of one role; false after an error line. */
static bool query_all(struct cli *cli, struct server *server, int8_t type, const char *role, struct features *features)
{
    struct reply reply = {.done = false};
    const struct describe_cluster_response *body = cluster_describe(server, type, &reply);
    bool known = body != NULL && body->error_code == ERROR_NONE;

    if (!known) {
        cli_error("cannot upgrade: %s did not list the cluster's %ss", server->name, role);
    }
    for (int32_t i = 0; known && i < body->brokers_count; i++) {
        known = query_server(cli, role, &body->brokers[i], features);
    }
    reply_deinit(&reply);
    return known;
}

/* Queries every controller; false after an error line. A storage node does not list the controllers in DescribeCluster,
 * but it forwards DescribeQuorum, whose response has their addresses. */
static bool query_controllers(struct cli *cli, struct server *server, struct features *features)
{
    struct reply reply;

    if (server_is_controller(server)) {
        return query_all(cli, server, CLUSTER_CONTROLLERS, "controller", features);
    }
    const struct describe_quorum_response *body =
        server_call_or_complain(server, "list the controllers", API_DESCRIBE_QUORUM, &cluster_quorum_request, &reply);

    if (body == NULL || !server_check(server, "list the controllers", body->error_code, body->error_message)) {
        reply_deinit(&reply);
        return false;
    }
    bool known = body->nodes_count > 0;

    for (int32_t i = 0; i < body->nodes_count; i++) {
        known = known && body->nodes[i].listeners_count > 0;
    }
    if (!known) {
        cli_error("cannot upgrade: %s did not list the controllers' addresses", server->name);
        cli_hint("specify them with --controllers HOST:PORT");
    }
    for (int32_t i = 0; known && i < body->nodes_count; i++) {
        const struct describe_quorum_response_nodes *voter = &body->nodes[i];
        const struct describe_cluster_response_brokers controller = {
            .broker_id = voter->node_id, .host = voter->listeners[0].host, .port = voter->listeners[0].port};

        known = query_server(cli, "controller", &controller, features);
    }
    reply_deinit(&reply);
    return known;
}

/* Leaves the JSON object open. */
static void print_features(struct cli *cli, const struct features *features)
{
    struct table table;

    cli_rows_begin(cli, "features", "FEATURE LEVEL> POSSIBLE>", &table);
    for (int i = 0; i < features->count; i++) {
        if (cli->json) {
            json_begin_object(&cli->writer);
            json_member_string(&cli->writer, "name", features->list[i].name);
            json_member_number(&cli->writer, "level", features->list[i].level);
            json_member_number(&cli->writer, "possible", features->list[i].level_max);
            json_name(&cli->writer, "held_back_by");
            json_begin_array(&cli->writer);
            for (const struct server_levels *server = features->servers; server != NULL; server = server->next) {
                if (server->max[i] < features->list[i].newest) {
                    json_string(&cli->writer, server->name);
                }
            }
            json_end_array(&cli->writer);
            json_end_object(&cli->writer);
        }
        table_string(&table, features->list[i].name);
        table_cell(&table, "%d", features->list[i].level);
        table_cell(&table, "%d", features->list[i].level_max);
    }
    if (cli->json) {
        json_end_array(&cli->writer);
    }
    cli_rows_end(cli, &table, !cli->json);
}

/* Returns the number of levels to raise. `updates` must have capacity for all features. */
static int32_t find_updates(const struct features *features, struct update_features_request_feature_updates *updates)
{
    int32_t count = 0;

    for (int i = 0; i < features->count; i++) {
        if (features->list[i].level < features->list[i].level_max) {
            update_features_request_feature_updates_init(&updates[count]);
            updates[count].feature = features->list[i].name;
            updates[count++].max_version_level = features->list[i].level_max;
        }
    }
    return count;
}

static void note_raised(const struct cli *cli, struct features *features)
{
    for (int i = 0; i < features->count; i++) {
        if (features->list[i].level < features->list[i].level_max && !cli->json) {
            cli_note("raised %.*s from %d to %d", STRING_ARGS(features->list[i].name), features->list[i].level,
                     features->list[i].level_max);
        }
        features->list[i].level = features->list[i].level_max;
    }
}

/* Raises the levels, or in a dry run has the controller check that, and prints the result. */
static int raise_levels(struct cli *cli, struct server *server, struct features *features, bool held_back)
{
    struct update_features_request_feature_updates updates[FEATURES_MAX];
    struct update_features_request request;
    struct reply reply = {.done = false};
    const struct update_features_response *body = NULL;
    int code = EXIT_DONE;

    update_features_request_init(&request);
    request.timeout_ms = (int32_t)cli->timeout_ms;
    request.validate_only = arguments_has(&cli->arguments, "dry-run");
    request.feature_updates = updates;
    request.feature_updates_count = find_updates(features, updates);
    if (request.feature_updates_count > 0) {
        body = server_call_or_complain(server, "upgrade", API_UPDATE_FEATURES, &request, &reply);
        if (body == NULL || !server_check(server, "upgrade", body->error_code, body->error_message)) {
            body = NULL;
            code = EXIT_FAILED;
        } else if (!request.validate_only) {
            note_raised(cli, features);
        }
    } else if (!cli->json && !held_back) {
        cli_note("nothing to upgrade: every feature is at the highest level that all servers support");
        cli_note("a server supports the levels of a new release only after it has been restarted");
    }
    const int64_t upload_bytes = body != NULL ? upgrade_changes_measure(cli, body) : 0;

    print_features(cli, features);
    upgrade_changes_print(cli, body, upload_bytes, !request.validate_only);
    if (cli->json) {
        cli_json_end(cli);
    }
    reply_deinit(&reply);
    return upload_bytes < 0 && request.validate_only ? EXIT_FAILED : code;
}

/* Prints the verdict, and returns the exit code. */
static int judge_levels(struct cli *cli, const struct api_versions_response *body)
{
    struct table table;
    int unsupported = 0;

    cli_rows_begin(cli, "unsupported", "FEATURE LEVEL> SUPPORTED>", &table);
    for (int32_t i = 0; i < body->finalized_features_count; i++) {
        const struct string name = body->finalized_features[i].name;
        const int16_t level = body->finalized_features[i].max_version_level;
        const struct feature_support *known = feature_support_find(name);
        const struct feature_support support = known != NULL ? *known : (struct feature_support){0};

        if (level >= support.level_min && level <= support.level_max) {
            continue;
        }
        unsupported++;
        if (cli->json) {
            json_begin_object(&cli->writer);
            json_member_string(&cli->writer, "name", name);
            json_member_number(&cli->writer, "level", level);
            json_member_number(&cli->writer, "supported_min", support.level_min);
            json_member_number(&cli->writer, "supported_max", support.level_max);
            json_end_object(&cli->writer);
        }
        table_string(&table, name);
        table_cell(&table, "%d", level);
        table_cell(&table, "%d to %d", support.level_min, support.level_max);
    }
    cli_rows_end(cli, &table, cli->json || unsupported > 0);
    if (unsupported > 0) {
        cli_error("release " MILLRACE_VERSION " cannot read this cluster's data");
        cli_hint("use a release that supports these levels, or lower them first: kafka-features.sh downgrade");
        return EXIT_UNREADABLE;
    }
    cli_note("release " MILLRACE_VERSION " supports the cluster's feature levels");
    return EXIT_DONE;
}

/* Whether a server of this kind that `lister` knows is too old for this release to run beside it. Prints an error for
 * each. A server that does not respond is passed over, because the check must also work while some are down. */
static bool any_is_too_old(struct server *lister, int8_t type, const char *role)
{
    const struct describe_cluster_request request = {.endpoint_type = type, .include_self = true};
    struct reply listing = {.done = false};
    const struct describe_cluster_response *listed = cluster_describe(lister, type, &listing);
    bool any = false;

    for (int32_t i = 0; listed != NULL && i < listed->brokers_count; i++) {
        struct server *server = server_at_host(lister->session, listed->brokers[i].host, listed->brokers[i].port);
        struct reply reply = {.done = false};
        const struct describe_cluster_response *body =
            server_wait(server, CHECK_WAIT_MS) ? server_query(server, API_DESCRIBE_CLUSTER, &request, &reply) : NULL;

        if (body != NULL && body->error_code == ERROR_NONE &&
            release_is_too_old(body->self_count > 0 ? body->self->version : STRING(""))) {
            cli_error("%s %d runs a release before " RELEASE_FLOOR ", so a rolling upgrade is not possible", role,
                      listed->brokers[i].broker_id);
            any = true;
        }
        reply_deinit(&reply);
    }
    reply_deinit(&listing);
    return any;
}

static int judge_releases(struct server *lister)
{
    const bool controllers = server_is_controller(lister) && any_is_too_old(lister, CLUSTER_CONTROLLERS, "controller");

    if (any_is_too_old(lister, CLUSTER_NODES, "node") || controllers) {
        cli_hint(RELEASE_FLOOR_REMEDY);
        return EXIT_UNREADABLE;
    }
    return EXIT_DONE;
}

/* Any server knows the levels, so this also works while the quorum is lost. */
static int check_release(struct cli *cli)
{
    struct session *session = cli_session(cli);
    struct reply reply = {.done = false};
    int code = EXIT_FAILED;

    if (session == NULL) {
        return EXIT_FAILED;
    }
    session_check_default_controller(session);
    struct server *server = session_first_open(session, &cli->controllers);
    const struct api_versions_response *body = server != NULL ? get_versions(server, &reply) : NULL;

    /* A controller that has lost its volume, or has just started, knows no levels. */
    if (body == NULL || body->finalized_features_count == 0) {
        reply_deinit(&reply);
        reply = (struct reply){.done = false};
        server = session_node(session);
        body = server != NULL ? get_versions(server, &reply) : NULL;
    }
    if (body != NULL && body->finalized_features_count > 0) {
        code = judge_releases(server);
        code = code == EXIT_DONE ? judge_levels(cli, body) : code;
    } else if (server != NULL) {
        cli_error("%s did not report the cluster's feature levels", server->name);
        cli_hint("check the cluster: millrace status");
    }
    reply_deinit(&reply);
    return code;
}

int upgrade_command(struct cli *cli)
{
    if (arguments_has(&cli->arguments, "check")) {
        return check_release(cli);
    }
    struct server *server = cli_admin(cli);
    struct features features = {.count = 0};
    struct reply reply = {.done = false};
    int code = EXIT_FAILED;

    if (server == NULL) {
        return EXIT_FAILED;
    }
    const struct api_versions_response *body = get_versions(server, &reply);

    arena_init(&features.arena, SIZE_MAX / 2);
    features.last = &features.servers;
    if (body != NULL) {
        learn_features(body, &features, NULL); /* for the current levels, which are newest on the active controller */
    }
    if (query_controllers(cli, server, &features) && query_all(cli, server, CLUSTER_NODES, "node", &features)) {
        compare_servers(&features);
        expect_own_levels(&features);
        const bool held_back = name_earlier_releases(&features);

        code = raise_levels(cli, server, &features, held_back);
        if (held_back && code == EXIT_DONE && !arguments_has(&cli->arguments, "dry-run")) {
            cli_error("the upgrade is incomplete: servers of the previous release hold levels back");
            code = EXIT_FAILED;
        }
    }
    arena_deinit(&features.arena);
    reply_deinit(&reply);
    return code;
}
