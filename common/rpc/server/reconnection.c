/* See reconnection.h. */
#include "common/rpc/server/reconnection.h"

#include "common/rpc/server/connection.h"
#include "wire/api_keys.h"
#include "wire/produce.h"

#define TICK_NS (10 * NS_PER_MS)
/* So many ticks share the connections, so that their handshakes do not all come at once. */
#define SPREAD_TICKS 100
/* A producer that finds the connection closed may drop responses that it has not read yet, and would repeat their
 * records. So it gets this long after the last one. */
#define PRODUCER_GRACE_NS (100 * NS_PER_MS)
/* A connection that stays busy for so long is left alone. */
#define PATIENCE_NS NS_PER_SECOND
/* From a node's first turn to its second. A shorter time would raise librdkafka's delay before it reconnects. */
#define REPETITION_NS (3 * NS_PER_SECOND)
/* The first with topic ids, whose clients know the error. */
#define FETCH_VERSION_WITH_IDS 13

/* Not among them: changes by administrators, transactions, and share sessions, whose end would deliver jobs again. A
 * member of a group would look for its coordinator again, and might ask the silent node. */
static bool is_repeated_by_clients(const struct rpc_request *request)
{
    switch (request->api->key) {
    case API_PRODUCE:
        return ((const struct produce_request *)request->body)->acks != 0;
    case API_API_VERSIONS:
    case API_SASL_HANDSHAKE:
    case API_SASL_AUTHENTICATE:
    case API_METADATA:
    case API_FIND_COORDINATOR:
    case API_INIT_PRODUCER_ID:
    case API_FETCH:
    case API_LIST_OFFSETS:
    case API_OFFSET_FOR_LEADER_EPOCH:
        return true;
    default:
        return false;
    }
}

void rpc_reconnection_note(const struct rpc_request *request)
{
    struct rpc_reconnection *reconnection = &request->connection->reconnection;

    reconnection->exempt |= !is_repeated_by_clients(request);
    reconnection->has_metadata |= request->api->key == API_METADATA;
    reconnection->produces |= request->api->key == API_PRODUCE;
}

static bool is_java(const struct rpc_connection *connection)
{
    return string_is(string_of(connection->usage.software_name), "apache-kafka-java");
}

bool rpc_fetch_takes_prompt(const struct rpc_request *request)
{
    struct rpc_reconnection *reconnection = &request->connection->reconnection;
    const bool prompted = reconnection->prompted;

    reconnection->prompted = false;
    return prompted && request->version >= FETCH_VERSION_WITH_IDS;
}

/* Clients that do not name their software (KIP-511) are older than retries by default. */
static bool may_be_closed(const struct rpc_connection *connection)
{
    return !connection->reconnection.exempt && !connection->closing && connection->upgraded == NULL &&
           !connection->server_session && connection->usage.software_name[0] != '\0' &&
           !is_java(connection) && !rpc_usage_is_internal(connection);
}

static bool would_lose_a_response(const struct rpc_connection *connection, uint64_t now_ns)
{
    LIST_EACH(link, &connection->pipeline)
    {
        if (LIST_ENTRY(link, struct rpc_request, link)->api->key != API_FETCH) {
            return true;
        }
    }
    return connection->reconnection.produces && now_ns - connection->active_ns < PRODUCER_GRACE_NS;
}

/* Returns whether the connection's turn goes on. */
static bool take_turn(struct rpc_connection *connection, uint64_t now_ns)
{
    struct rpc_reconnection *reconnection = &connection->reconnection;
    const bool closable = may_be_closed(connection) && now_ns - reconnection->turn_ns < PATIENCE_NS;

    if (closable && would_lose_a_response(connection, now_ns)) {
        reconnection->muted = reconnection->produces; /* a busy producer never pauses by itself */
        return true;
    }
    const bool was_muted = reconnection->muted;

    reconnection->turn_ns = 0;
    reconnection->muted = false;
    if (closable) {
        rpc_connection_close(connection);
    } else if (was_muted) {
        env_at_turn_end(connection->server->env, &connection->resume_hook);
    }
    return false;
}

/* librdkafka sends its request for metadata to any connected node, which may be the silent one. It then asks for none
 * on its new connection, and only another disconnection makes it choose again. */
static bool may_have_asked_the_silent_node(const struct rpc_connection *connection)
{
    const struct string name = string_of(connection->usage.software_name);

    return connection->usage.opened_ns > connection->server->reconnection_ns && connection->reconnection.produces &&
           !connection->reconnection.has_metadata &&
           (string_is(name, "librdkafka") || string_starts_with(name, STRING("confluent-kafka")));
}

static void start_turns(struct rpc_server *server, bool (*wanted)(const struct rpc_connection *connection))
{
    size_t count = 0;

    LIST_EACH(link, &server->connections)
    {
        struct rpc_connection *connection = LIST_ENTRY(link, struct rpc_connection, link);

        connection->reconnection.wanted = wanted(connection);
        count += connection->reconnection.wanted;
    }
    server->reconnections_per_tick = 1 + (count / SPREAD_TICKS);
}

void rpc_reconnection_tick(void *context)
{
    struct rpc_server *server = context;
    const uint64_t now_ns = env_now_ns(server->env);
    bool more = false;

    if (server->repetition_ns != 0 && now_ns >= server->repetition_ns) {
        server->repetition_ns = 0;
        start_turns(server, may_have_asked_the_silent_node);
    }
    size_t turns = now_ns >= server->reconnection_ns ? server->reconnections_per_tick : 0;

    LIST_EACH(link, &server->connections)
    {
        struct rpc_connection *connection = LIST_ENTRY(link, struct rpc_connection, link);
        struct rpc_reconnection *reconnection = &connection->reconnection;

        if (reconnection->wanted && turns > 0) {
            turns--;
            reconnection->wanted = false;
            reconnection->turn_ns = now_ns;
        }
        more |= (reconnection->turn_ns != 0 && take_turn(connection, now_ns)) || reconnection->wanted;
    }
    if (more || server->repetition_ns != 0) {
        env_timer_start(server->env, &server->reconnection_timer, TICK_NS);
    }
}

static void start_ticks(struct rpc_server *server)
{
    if (!server->stopping && !env_timer_active(&server->reconnection_timer)) {
        env_timer_start(server->env, &server->reconnection_timer, TICK_NS);
    }
}

void rpc_server_reconnect_clients(struct rpc_server *server, uint64_t delay_ns)
{
    LIST_EACH(link, &server->connections)
    {
        struct rpc_connection *connection = LIST_ENTRY(link, struct rpc_connection, link);

        connection->reconnection.prompted = is_java(connection);
    }
    start_turns(server, may_be_closed);
    server->reconnection_ns = env_now_ns(server->env) + delay_ns;
    server->repetition_ns = server->reconnection_ns + REPETITION_NS;
    start_ticks(server);
}

bool rpc_request_drop_backlog(const struct rpc_request *request, uint64_t opened_before_ns)
{
    struct rpc_connection *connection = request->connection;

    if (connection->usage.opened_ns >= opened_before_ns || !may_be_closed(connection)) {
        return false;
    }
    connection->reconnection.turn_ns = env_now_ns(connection->server->env);
    connection->reconnection.muted = true;
    start_ticks(connection->server);
    return true;
}
