/* See connection_usage.h. */
#include "common/rpc/server/connection_usage.h"

#include "common/base/format.h"
#include "common/base/memory.h"
#include "common/rpc/client_ids.h"
#include "common/rpc/server/connection.h"

#include "wire/describe_cluster.h"

/* Rates are averages over the current window and the one before. */
#define WINDOW_NS (5 * NS_PER_SECOND)
#define LISTED_TEXT_MAX 255

void rpc_usage_set_client_id(const struct rpc_request *request)
{
    struct rpc_connection *connection = request->connection;
    struct rpc_usage *usage = &connection->usage;
    const struct string id = rpc_client_id_kept(request->client_id);

    if (!request->bare && !string_equal(id, rpc_client_id_kept(usage->client_id))) {
        memory_free((void *)(uintptr_t)usage->client_id.data);
        usage->client_id = (struct string){memory_copy_text(id.data, id.size), id.size};
        connection->throttle.limits_offset = -1;
    }
}

void rpc_usage_begin(const struct rpc_request *request)
{
    request->connection->usage.requests++;
    rpc_usage_set_client_id(request);
}

static void advance(struct rpc_usage *usage, uint64_t now_ns)
{
    const uint64_t window = now_ns / WINDOW_NS;

    if (window != usage->window) {
        usage->previous = window == usage->window + 1 ? usage->current : (struct rpc_traffic){0};
        usage->current = (struct rpc_traffic){0};
        usage->window = window;
    }
}

void rpc_usage_end(const struct rpc_request *request, size_t bytes_out)
{
    struct rpc_usage *usage = &request->connection->usage;

    advance(usage, request->connection->active_ns);
    usage->current.requests++;
    usage->current.bytes_in += request->frame_size;
    usage->current.bytes_out += bytes_out;
}

void rpc_usage_set_software(const struct rpc_request *request, struct string name, struct string version)
{
    struct rpc_usage *usage = &request->connection->usage;

    format_marked(usage->software_name, sizeof(usage->software_name), "%.*s", STRING_ARGS(name));
    format_marked(usage->software_version, sizeof(usage->software_version), "%.*s", STRING_ARGS(version));
}

struct string rpc_usage_millrace_version(const struct rpc_request *request)
{
    const struct rpc_usage *usage = &request->connection->usage;

    return string_is(string_of(usage->software_name), "millrace") ? string_of(usage->software_version) : STRING_NULL;
}

static struct string copy_listed(struct arena *arena, struct string text)
{
    char shortened[LISTED_TEXT_MAX + 1];

    if (text.size > LISTED_TEXT_MAX) {
        memcpy(shortened, text.data, sizeof(shortened));
        text = (struct string){shortened, format_mark_truncated(shortened, sizeof(shortened))};
    }
    return text.size > 0 ? arena_copy_string(arena, text) : STRING("");
}

/* The role alone does not tell: a super user can be a member, and a listener may presume that everybody is one. */
static bool is_internal(const struct rpc_connection *connection)
{
    const struct string id = connection->usage.client_id;
    const char *const *listed = connection->server->options.unthrottled_client_ids;
    bool own = string_is(id, CONSOLE_CLIENT_ID) || string_is(id, RPC_MARKER_CLIENT_ID) ||
               string_is(id, RPC_VERIFIER_CLIENT_ID);

    for (; !own && listed != NULL && *listed != NULL; listed++) {
        own = string_is(id, *listed);
    }
    return own && connection->role >= CALLER_PRESUMED_MEMBER;
}

static struct describe_cluster_response_connections describe(struct rpc_connection *connection, struct arena *arena)
{
    struct rpc_usage *usage = &connection->usage;
    const uint64_t now_ns = env_now_ns(connection->server->env);
    const uint64_t age_ns = now_ns - usage->opened_ns;
    const uint64_t windows_ns = WINDOW_NS + now_ns % WINDOW_NS;
    const uint64_t muted_ns = rpc_connection_muted_ns(connection);
    const struct string unknown = connection->role == CALLER_UNAUTHENTICATED ? STRING("") : RPC_ANONYMOUS;

    advance(usage, now_ns);
    return (struct describe_cluster_response_connections){
        .principal = copy_listed(arena, connection->principal.data != NULL ? connection->principal : unknown),
        .address = copy_listed(arena, string_of(stream_peer(connection->stream))),
        .client_id = copy_listed(arena, usage->client_id),
        .software_name = copy_listed(arena, string_of(usage->software_name)),
        .software_version = copy_listed(arena, string_of(usage->software_version)),
        .age_ms = (int64_t)(age_ns / NS_PER_MS),
        .window_ms = (int32_t)((age_ns < windows_ns ? age_ns : windows_ns) / NS_PER_MS),
        .requests = (int64_t)(usage->previous.requests + usage->current.requests),
        .bytes_in = (int64_t)(usage->previous.bytes_in + usage->current.bytes_in),
        .bytes_out = (int64_t)(usage->previous.bytes_out + usage->current.bytes_out),
        .throttled_ms = (int64_t)((connection->throttle.muted_total_ns - muted_ns) / NS_PER_MS),
        .muted_ms = (int32_t)((muted_ns + NS_PER_MS - 1) / NS_PER_MS),
        .internal = is_internal(connection),
    };
}

void rpc_server_list_connections(const struct rpc_server *server, struct rpc_request *request)
{
    struct describe_cluster_response *response = request->response;
    const size_t before = response->connections_count > 0 ? (size_t)response->connections_count : 0;
    const size_t wanted = before + server->stats.connections;
    const size_t room = wanted < RPC_CONNECTIONS_LISTED_MAX ? wanted : RPC_CONNECTIONS_LISTED_MAX;
    size_t count = before;

    if (room > before) {
        struct describe_cluster_response_connections *rows = arena_need(&request->arena, room, sizeof(*rows));

        for (size_t i = 0; i < before; i++) {
            rows[i] = response->connections[i];
        }
        response->connections = rows;
    }
    response->open_connections = response->open_connections > 0 ? response->open_connections : 0;
    LIST_EACH(link, &server->connections)
    {
        struct rpc_connection *connection = LIST_ENTRY(link, struct rpc_connection, link);

        response->open_connections += connection->closing ? 0 : 1;
        if (!connection->closing && count < room) {
            response->connections[count++] = describe(connection, &request->arena);
        }
    }
    response->connections_count = (int32_t)count;
}
