/* millrace node ls, quorum, disk, api: tables of what servers say of themselves. */
#include "cli/client/cluster.h"
#include "cli/client/configs.h"
#include "cli/cluster/cluster_commands.h"
#include "cli/cluster/disk_topics.h"
#include "cli/text/times.h"
#include "common/rpc/directory_problems.h"
#include "common/rpc/verdict.h"
#include "common/wire/error.h"
#include "wire/api_versions.h"
#include "wire/describe_log_dirs.h"

#include <inttypes.h>
#include <time.h>

static const char *node_state(bool fenced, bool cordoned, int64_t replicas)
{
    if (fenced) {
        return "fenced";
    }
    if (cordoned) {
        return replicas > 0 ? "draining" : "drained";
    }
    return "online";
}

static void node_rows(struct cli *cli, const struct describe_cluster_response *body,
                      const struct metadata_response *topics, const struct describe_configs_response *configs,
                      struct table *table)
{
    struct json_writer *json = &cli->writer;

    for (int32_t i = 0; i < body->brokers_count; i++) {
        const struct describe_cluster_response_brokers *node = &body->brokers[i];
        const struct node_load load = cluster_node_load(topics, node->broker_id);
        const bool cordoned = configs != NULL && configs_drained(configs, node->broker_id);

        if (cli->json) {
            json_begin_object(json);
            json_member_number(json, "id", node->broker_id);
            json_member_string(json, "host", node->host);
            json_member_number(json, "port", node->port);
            json_member_string(json, "rack", node->rack);
            json_member_bool(json, "fenced", node->is_fenced);
            json_member_number(json, "leads", load.leads);
            json_member_number(json, "holds", load.holds);
            json_member_bool(json, "cordoned", cordoned);
            json_end_object(json);
        }
        table_cell(table, "%d", node->broker_id);
        table_cell(table, "%.*s:%d", STRING_ARGS(node->host), node->port);
        table_cell(table, "%s", node_state(node->is_fenced, cordoned, load.holds));
        table_cell(table, "%" PRId64, load.leads);
        table_cell(table, "%" PRId64, load.holds);
        table_string(table, node->rack.size > 0 ? node->rack : STRING("-"));
    }
}

int node_ls_command(struct cli *cli)
{
    struct server *server = cli_node(cli);
    struct reply cluster_reply;
    struct reply topics_reply;
    struct table table;
    int code = EXIT_FAILED;

    if (server == NULL) {
        return EXIT_FAILED;
    }
    const struct describe_cluster_response *body = cluster_nodes_or_complain(server, "list nodes", &cluster_reply);
    const struct metadata_response *topics = cluster_topics(server, NULL, 0, &topics_reply);

    if (body != NULL) {
        struct reply configs_reply;
        /* The list of nodes is useful without it. */
        const struct describe_configs_response *configs = configs_describe_cordons(server, body, &configs_reply);

        code = EXIT_DONE;
        cli_rows_begin(cli, "nodes", "ID> ADDRESS STATE LEADS> HOLDS> RACK", &table);
        node_rows(cli, body, topics, configs, &table);
        cli_rows_end(cli, &table, true);
        reply_deinit(&configs_reply);
    }
    reply_deinit(&cluster_reply);
    reply_deinit(&topics_reply);
    return code;
}

/* "3.2 s ago", or "-". */
static void age_cell(struct table *table, int64_t timestamp_ms)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    const int64_t age_ms = (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000 - timestamp_ms;

    if (timestamp_ms < 0) {
        table_cell(table, "-");
    } else {
        table_cell(table, "%.1f s ago", (double)(age_ms > 0 ? age_ms : 0) / 1000);
    }
}

/* Voters and observers have the same members, but the codec gives each list a type of its own. */
struct quorum_member {
    int32_t id;
    int64_t log_end_offset;
    int64_t caught_up_ms;
    const char *role;
    bool is_node; /* a node may have the same id as a controller */
};

static void quorum_row(struct cli *cli, struct table *table, int64_t leader_end, const struct quorum_member *member)
{
    const int64_t lag = member->log_end_offset >= 0 && leader_end >= member->log_end_offset
                            ? leader_end - member->log_end_offset
                            : -1;
    struct json_writer *json = &cli->writer;

    if (cli->json) {
        json_begin_object(json);
        json_member_number(json, "id", member->id);
        json_member_text(json, "role", member->role);
        json_member_number(json, "log_end_offset", member->log_end_offset);
        json_member_number(json, "lag", lag);
        json_member_number(json, "last_caught_up_ms", member->caught_up_ms);
        json_end_object(json);
    }
    table_cell(table, "%d", member->id);
    table_cell(table, "%s", member->role);
    table_cell(table, "%" PRId64, member->log_end_offset);
    table_cell(table, lag >= 0 ? "%" PRId64 : "-", lag);
    age_cell(table, member->caught_up_ms);
    table_cell(table, "%s", member->is_node ? "node" : "controller");
}

static void quorum_rows(struct cli *cli, const struct describe_quorum_response_topics_partitions *quorum,
                        struct table *table)
{
    int64_t leader_end = -1;

    for (int32_t i = 0; i < quorum->current_voters_count; i++) {
        if (quorum->current_voters[i].replica_id == quorum->leader_id) {
            leader_end = quorum->current_voters[i].log_end_offset;
        }
    }
    for (int32_t i = 0; i < quorum->current_voters_count; i++) {
        const struct quorum_member member = {
            quorum->current_voters[i].replica_id, quorum->current_voters[i].log_end_offset,
            quorum->current_voters[i].last_caught_up_timestamp,
            quorum->current_voters[i].replica_id == quorum->leader_id ? "leader" : "follower", false};

        quorum_row(cli, table, leader_end, &member);
    }
    for (int32_t i = 0; i < quorum->observers_count; i++) {
        /* Only controllers have a directory id. */
        const struct quorum_member member = {quorum->observers[i].replica_id, quorum->observers[i].log_end_offset,
                                             quorum->observers[i].last_caught_up_timestamp, "observer",
                                             uuid_is_zero(quorum->observers[i].replica_directory_id)};

        quorum_row(cli, table, leader_end, &member);
    }
}

static void print_quorum(struct cli *cli, const struct describe_quorum_response_topics_partitions *quorum)
{
    struct table table;

    table_init(&table, "ID> ROLE LOG-END> LAG> CAUGHT-UP SERVER");
    if (cli->json) {
        struct json_writer *json = cli_json_begin(cli);

        json_member_number(json, "leader", quorum->leader_id);
        json_member_number(json, "epoch", quorum->leader_epoch);
        json_member_number(json, "high_watermark", quorum->high_watermark);
        json_name(json, "members");
        json_begin_array(json);
    }
    quorum_rows(cli, quorum, &table);
    cli_rows_end(cli, &table, true);
    if (cli->json) {
        return;
    }
    buffer_append_format(&cli->text, "\nLeader %d since epoch %d, committed up to offset %" PRId64 "\n",
                         quorum->leader_id,
                         quorum->leader_epoch, quorum->high_watermark);
    /* Scripts may look for this line. */
    for (int32_t i = 0; i < quorum->observers_count; i++) {
        if (!uuid_is_zero(quorum->observers[i].replica_directory_id)) {
            buffer_append_format(&cli->text, "Controller %d is an observer; controllers are listed after the nodes\n",
                                 quorum->observers[i].replica_id);
        }
    }
    (void)cli_print(buffer_bytes(&cli->text));
}

int quorum_command(struct cli *cli)
{
    const char *what = "describe the quorum";
    struct server *server = cli_admin(cli);
    struct reply reply;
    int code = EXIT_FAILED;

    if (server == NULL) {
        return EXIT_FAILED;
    }
    const struct describe_quorum_response *body =
        server_call_or_complain(server, what, API_DESCRIBE_QUORUM, &cluster_quorum_request, &reply);

    if (body != NULL && body->error_code == ERROR_NOT_LEADER_OR_FOLLOWER) {
        cli_error("cannot %s: NOT_LEADER_OR_FOLLOWER (6) from %s: no active controller was found", what, server->name);
        cli_hint("a majority of the controllers must be running and connected; check them: millrace status");
    } else if (body != NULL && server_check(server, what, body->error_code, body->error_message)) {
        const struct describe_quorum_response_topics_partitions *quorum =
            body->topics_count == 1 && body->topics[0].partitions_count == 1 ? &body->topics[0].partitions[0] : NULL;

        if (quorum == NULL) {
            (void)server_check(server, what, ERROR_UNKNOWN_SERVER_ERROR, STRING_NULL);
        } else if (server_check(server, what, quorum->error_code, quorum->error_message)) {
            print_quorum(cli, quorum);
            code = EXIT_DONE;
        }
    }
    reply_deinit(&reply);
    return code;
}

static const char *disk_state(const struct problem_list *problems, int32_t node_id,
                              const struct describe_log_dirs_response_results *dir)
{
    const enum directory_state state = problem_list_directory_state(problems, node_id, dir->log_dir);

    if (dir->error_code != ERROR_NONE) {
        return dir->error_code == ERROR_KAFKA_STORAGE_ERROR ? "offline" : kafka_error_name(dir->error_code);
    }
    return state != DIRECTORY_HEALTHY ? directory_state_name(state) : "online";
}

static void forecast_cell(struct table *table, int64_t full_in_ms)
{
    char text[DURATION_TEXT_MAX];

    if (full_in_ms < 0) {
        table_cell(table, "unknown");
    } else if (full_in_ms >= DISK_FORECAST_MAX_MS) {
        table_cell(table, "over a year");
    } else if (full_in_ms >= 2 * DISK_DAY_MS) {
        table_cell(table, "%" PRId64 " days", full_in_ms / DISK_DAY_MS);
    } else {
        table_cell(table, "%s", duration_round_seconds(full_in_ms / 1000, text));
    }
}

static void disk_row(struct cli *cli, struct table *table, int32_t node_id,
                     const struct describe_log_dirs_response_results *dir, const char *state)
{
    struct json_writer *json = &cli->writer;
    int64_t size = 0;
    int64_t replicas = 0;

    if (cli->json) {
        json_begin_object(json);
        json_member_number(json, "node", node_id);
        json_member_string(json, "directory", dir->log_dir);
        json_member_text(json, "error", dir->error_code != ERROR_NONE ? kafka_error_name(dir->error_code) : NULL);
        json_member_text(json, "state", state);
        json_member_number(json, "total_bytes", dir->total_bytes);
        json_member_number(json, "usable_bytes", dir->usable_bytes);
        json_member_known(json, "full_in_ms", dir->full_in_ms);
        json_member_bool(json, "full_in_capped", dir->full_in_ms >= DISK_FORECAST_MAX_MS);
        json_name(json, "replicas");
        json_begin_array(json);
    }
    for (int32_t t = 0; t < dir->topics_count; t++) {
        for (int32_t p = 0; p < dir->topics[t].partitions_count; p++) {
            const struct describe_log_dirs_response_results_topics_partitions *replica = &dir->topics[t].partitions[p];

            size += replica->partition_size;
            replicas++;
            if (cli->json) {
                json_begin_object(json);
                json_member_string(json, "topic", dir->topics[t].name);
                json_member_number(json, "partition", replica->partition_index);
                json_member_number(json, "bytes", replica->partition_size);
                json_member_number(json, "offset_lag", replica->offset_lag);
                json_member_bool(json, "future", replica->is_future_key);
                json_end_object(json);
            }
        }
    }
    if (cli->json) {
        json_end_array(json);
        json_end_object(json);
    }
    table_cell(table, "%d", node_id);
    table_cell(table, "%s", state);
    table_cell(table, "%" PRId64, replicas);
    table_size(table, size);
    table_size(table, dir->usable_bytes);
    table_size(table, dir->total_bytes);
    forecast_cell(table, dir->full_in_ms);
    table_string(table, dir->log_dir);
}

static bool disk_of_node(struct cli *cli, struct server *server, int32_t node_id, struct table *table)
{
    struct describe_log_dirs_request request;
    struct reply reply;

    describe_log_dirs_request_init(&request);
    request.topics_count = -1;
    request.include_forecast = true;
    const struct describe_log_dirs_response *body =
        server_call_or_complain(server, "list log directories", API_DESCRIBE_LOG_DIRS, &request, &reply);
    bool ok = body != NULL && server_check(server, "list log directories", body->error_code, STRING_NULL);
    struct reply problems_reply = {.done = false};
    const struct describe_cluster_response *reported =
        ok ? cluster_describe_problems(server, 0, &problems_reply) : NULL;
    struct arena arena;
    struct problem_list problems = {.arena = &arena};
    struct problems described = problem_list_sink(&problems);

    arena_init(&arena, SIZE_MAX / 2);
    if (reported != NULL) {
        problem_list_add_response(&problems, NULL, reported);
    }
    for (int32_t i = 0; body != NULL && i < body->results_count; i++) {
        problems_add_described_directory(&described, node_id, &body->results[i]);
        if (arguments_has(&cli->arguments, "topics")) {
            disk_topic_rows(cli, table, node_id, &body->results[i]);
        } else {
            disk_row(cli, table, node_id, &body->results[i], disk_state(&problems, node_id, &body->results[i]));
        }
        ok = ok && body->results[i].error_code == ERROR_NONE;
    }
    arena_deinit(&arena);
    reply_deinit(&problems_reply);
    reply_deinit(&reply);
    return ok;
}

int disk_command(struct cli *cli)
{
    struct server *server = cli_node(cli);
    struct reply reply;
    struct table table;
    bool ok = true;

    if (server == NULL) {
        return EXIT_FAILED;
    }
    const struct describe_cluster_response *body = cluster_nodes_or_complain(server, "list nodes", &reply);

    if (body == NULL) {
        reply_deinit(&reply);
        return EXIT_FAILED;
    }
    if (arguments_has(&cli->arguments, "topics")) {
        cli_rows_begin(cli, "topics", DISK_TOPICS_COLUMNS, &table);
    } else {
        cli_rows_begin(cli, "directories", "NODE> STATE REPLICAS> SIZE> FREE> TOTAL> FULL-IN> DIRECTORY", &table);
    }
    for (int32_t i = 0; i < body->brokers_count; i++) {
        const struct describe_cluster_response_brokers *node = &body->brokers[i];

        ok = disk_of_node(cli, server_at_host(cli->session, node->host, node->port), node->broker_id, &table) && ok;
    }
    cli_rows_end(cli, &table, true);
    reply_deinit(&reply);
    return ok ? EXIT_DONE : EXIT_FAILED;
}

/* The server that `api` describes: the argument, else any node. If only controllers are given, it is the one controller
 * given, or the active one of several. NULL after an error line. */
static struct server *api_server(struct cli *cli, struct session *session)
{
    const bool named = cli->arguments.value_count > 0;
    struct address_list list = cli->controllers;

    if (!named && cli->nodes.count > 0) {
        return session_node(session);
    }
    if (!named && list.count != 1) {
        return session_admin(session);
    }
    if (named && address_list_parse(string_of(cli->arguments.values[0]), 9092, &list) != STATUS_OK) {
        cli_error("invalid address \"%s\": expected HOST:PORT", cli->arguments.values[0]);
        return NULL;
    }
    struct server *server = server_at(session, &list.items[0]);

    if (!server_wait(server, cli->timeout_ms)) {
        cli_error("cannot reach %s: %s", server->name, status_text(server_why(server)));
        cli_hint("check the host and the port");
        return NULL;
    }
    return server;
}

int api_command(struct cli *cli)
{
    struct session *session = cli_session(cli);
    struct server *server = session != NULL ? api_server(cli, session) : NULL;
    struct json_writer *json = &cli->writer;
    struct table table;

    if (server == NULL) {
        return EXIT_FAILED;
    }
    const struct api_versions_response *body = rpc_client_features(server->peer->channel.client);

    table_init(&table, "KEY> NAME SERVER-MIN> SERVER-MAX> USED>");
    if (cli->json) {
        (void)cli_json_begin(cli);
        json_member_text(json, "server", server->name);
        json_name(json, "apis");
        json_begin_array(json);
    }
    for (int32_t i = 0; i < body->api_keys_count; i++) {
        const struct api *api = api_find(body->api_keys[i].api_key);
        const int16_t used = server_version(server, body->api_keys[i].api_key);

        if (cli->json) {
            json_begin_object(json);
            json_member_number(json, "key", body->api_keys[i].api_key);
            json_member_text(json, "name", api != NULL ? api->name : NULL);
            json_member_number(json, "min", body->api_keys[i].min_version);
            json_member_number(json, "max", body->api_keys[i].max_version);
            json_member_number(json, "used", used);
            json_end_object(json);
        }
        table_cell(&table, "%d", body->api_keys[i].api_key);
        table_cell(&table, "%s", api != NULL ? api->name : "?");
        table_cell(&table, "%d", body->api_keys[i].min_version);
        table_cell(&table, "%d", body->api_keys[i].max_version);
        table_cell(&table, used >= 0 ? "%d" : "-", used);
    }
    cli_rows_end(cli, &table, true);
    return EXIT_DONE;
}
