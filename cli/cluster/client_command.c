/* millrace client ls: lists the connections of all storage nodes. */
#include "cli/client/cluster.h"
#include "cli/cluster/cluster_commands.h"
#include "common/wire/error.h"

#include <inttypes.h>

#define WHAT "list connections"
#define MS_PER_SECOND 1000

struct listing {
    struct cli *cli;
    struct table table;
    size_t hidden; /* internal connections that the table omits */
};

/* A connection that is a moment old has no meaningful rate, so at least a second counts. */
static int64_t per_second(int64_t amount, int32_t window_ms)
{
    const double seconds = (double)(window_ms > MS_PER_SECOND ? window_ms : MS_PER_SECOND) / MS_PER_SECOND;

    return amount > 0 && amount < INT64_MAX / 2 ? (int64_t)((double)amount / seconds + 0.5) : 0;
}

static void add_json(struct json_writer *json, int32_t node_id, const struct describe_cluster_response_connections *row)
{
    json_begin_object(json);
    json_member_number(json, "node", node_id);
    json_member_string(json, "principal", row->principal);
    json_member_string(json, "address", row->address);
    json_member_string(json, "client_id", row->client_id);
    json_member_string(json, "software_name", row->software_name);
    json_member_string(json, "software_version", row->software_version);
    json_member_number(json, "age_ms", row->age_ms);
    json_member_number(json, "requests_per_second", per_second(row->requests, row->window_ms));
    json_member_number(json, "bytes_in_per_second", per_second(row->bytes_in, row->window_ms));
    json_member_number(json, "bytes_out_per_second", per_second(row->bytes_out, row->window_ms));
    json_member_number(json, "throttled_ms", row->throttled_ms);
    json_member_number(json, "muted_ms", row->muted_ms);
    json_member_bool(json, "internal", row->internal);
    json_end_object(json);
}

static struct string or_dash(struct string text)
{
    return text.size > 0 ? text : STRING("-");
}

static void add_cells(struct table *table, int32_t node_id, const struct describe_cluster_response_connections *row)
{
    table_cell(table, "%" PRId32, node_id);
    table_string(table, or_dash(row->principal));
    table_string(table, row->address);
    table_string(table, or_dash(row->client_id));
    table_string(table, or_dash(row->software_name));
    table_string(table, or_dash(row->software_version));
    table_cell(table, "%" PRId64, per_second(row->requests, row->window_ms));
    table_cell(table, "%" PRId64, per_second(row->bytes_in, row->window_ms));
    table_cell(table, "%" PRId64, per_second(row->bytes_out, row->window_ms));
    if (row->throttled_ms > 0 || row->muted_ms > 0) {
        table_cell(table, "%.1f s%s", (double)row->throttled_ms / MS_PER_SECOND, row->muted_ms > 0 ? ", now" : "");
    } else {
        table_cell(table, "-");
    }
}

static bool list_node(void *context, struct server *node, int32_t node_id, const void *body)
{
    struct listing *listing = context;
    const struct describe_cluster_response *response = body;
    bool right = server_check(node, WHAT, response->error_code, response->error_message);

    if (right && response->open_connections < 0) {
        cli_error("cannot " WHAT ": %s is not a Millrace node", node->name);
        right = false;
    }
    for (int32_t i = 0; right && i < response->connections_count; i++) {
        if (listing->cli->json) {
            add_json(&listing->cli->writer, node_id, &response->connections[i]);
        } else if (response->connections[i].internal && !arguments_has(&listing->cli->arguments, "internal")) {
            listing->hidden++;
        } else {
            add_cells(&listing->table, node_id, &response->connections[i]);
        }
    }
    if (right && response->open_connections > response->connections_count) {
        cli_note("node %" PRId32 " has %" PRId32 " connections; only %" PRId32 " are listed", node_id,
                 response->open_connections, response->connections_count);
    }
    return right;
}

int client_ls_command(struct cli *cli)
{
    struct listing listing = {.cli = cli};
    const struct describe_cluster_request request = {.endpoint_type = CLUSTER_NODES, .include_connections = true};
    const struct kafka_call call = {.key = API_DESCRIBE_CLUSTER, .request = &request};
    bool right;

    cli_rows_begin(cli, "connections",
                   "NODE> PRINCIPAL ADDRESS CLIENT-ID SOFTWARE VERSION REQUESTS/S> BYTES-IN/S> BYTES-OUT/S> THROTTLED",
                   &listing.table);
    right = cluster_each_node(cli, "connections", call, list_node, &listing);
    cli_rows_end(cli, &listing.table, right);
    if (right && listing.hidden > 0) {
        cli_note("%zu connection%s between the cluster's servers %s hidden; to see all: millrace client ls --internal",
                 listing.hidden, listing.hidden == 1 ? "" : "s", listing.hidden == 1 ? "is" : "are");
    }
    return right ? EXIT_DONE : EXIT_FAILED;
}
