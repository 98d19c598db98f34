/* The connections of one loop. */
#include "common/rpc/server/server.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/rpc/server/auth/login_session.h"
#include "common/rpc/server/connection.h"
#include "common/rpc/server/quota/crowding.h"
#include "common/trace/trace.h"

/* How often idle connections are looked for, as a part of the allowed idle time. */
#define RPC_IDLE_CHECKS 8
/* So many are closed at once, and how soon the next ones follow: thousands may have become idle together. */
#define RPC_IDLE_CLOSES 64
#define RPC_IDLE_NEXT_NS NS_PER_MS
/* Who has been idle for so long gives way to a newcomer when there is no place. */
#define RPC_IDLE_CROWDED_NS (10 * NS_PER_SECOND)
/* How much of what may be held is freed at once: finishing early is work too. */
#define RPC_HURRY_PART 16
/* The same for receive memory: so many connections at once. */
#define RPC_HURRY_COUNT 64

/* Nothing happens here: no request is being handled, and the client neither sends nor takes anything. */
static bool rpc_connection_is_idle(struct rpc_connection *connection, uint64_t now_ns, uint64_t idle_ns)
{
    if (connection->upgraded != NULL || connection->closing || !list_empty(&connection->starved_link)) {
        return false; /* the starved would send, if there were memory to read it */
    }
    if (connection->in_flight > 0) {
        const struct rpc_request *oldest = LIST_ENTRY(connection->pipeline.next, struct rpc_request, link);
        const size_t unsent = stream_unsent(connection->stream);

        if (!oldest->completed || oldest->away) {
            return false;
        }
        if (unsent != connection->unsent_seen) {
            connection->unsent_seen = unsent;
            connection->active_ns = now_ns;
        }
    }
    return now_ns - connection->active_ns >= idle_ns;
}

/* What waits is the client's to say, but not for ever: behind it we would not even see that the client has gone. */
static void rpc_connection_check_wait(struct rpc_connection *connection, uint64_t now_ns)
{
    const struct rpc_request *ahead = connection->ahead;

    if (ahead != NULL && now_ns - ahead->received_ns >= connection->server->options.idle_ns_max) {
        (void)rpc_connection_hurry(connection);
        rpc_pipeline_drain(connection);
    }
}

static void rpc_server_check_idle(void *context)
{
    struct rpc_server *server = context;
    const uint64_t now_ns = env_now_ns(server->env);
    uint32_t closed = 0;

    LIST_EACH(link, &server->connections)
    {
        struct rpc_connection *connection = LIST_ENTRY(link, struct rpc_connection, link);

        if (closed == RPC_IDLE_CLOSES) {
            break;
        }
        rpc_connection_check_wait(connection, now_ns);
        /* A muted client may have sent requests that wait to be read, and a worker would lose its job. */
        if (connection->throttle.muted_until_ns == 0 && !rpc_lock_grace_lasts(&connection->throttle.grace, now_ns) &&
            rpc_connection_is_idle(connection, now_ns, server->options.idle_ns_max)) {
            rpc_connection_close(connection);
            closed++;
        }
    }
    if (!list_empty(&server->connections)) {
        env_timer_start(server->env, &server->idle_timer,
                        closed == RPC_IDLE_CLOSES ? RPC_IDLE_NEXT_NS : server->options.idle_ns_max / RPC_IDLE_CHECKS);
    }
}

void rpc_server_make_room(struct rpc_server *server)
{
    const uint64_t now_ns = env_now_ns(server->env);
    uint32_t closed = 0;

    rpc_crowding_watch(server);
    LIST_EACH(link, &server->connections)
    {
        struct rpc_connection *connection = LIST_ENTRY(link, struct rpc_connection, link);
        const bool has_requests = connection->throttle.muted_until_ns != 0 && connection->block != NULL &&
                                  connection->block->used > connection->block->parsed;

        if (closed == RPC_IDLE_CLOSES) {
            break;
        }
        if (!has_requests && !rpc_lock_grace_lasts(&connection->throttle.grace, now_ns) &&
            rpc_connection_is_idle(connection, now_ns, RPC_IDLE_CROWDED_NS)) {
            rpc_connection_close(connection);
            closed++;
        }
    }
}

/* A half frame that lies in receive memory and comes too slowly: a byte now and then does not count as coming. */
static bool rpc_connection_is_stalled(const struct rpc_connection *connection, uint64_t now_ns)
{
    const struct rpc_block *block = connection->block;
    uint64_t fair_ns;

    if (block == NULL || block->used == block->parsed || connection->blocked ||
        !list_empty(&connection->starved_link)) {
        return false;
    }
    fair_ns = 2 * RPC_STALL_NS + (block->used - block->parsed) * (NS_PER_SECOND / RPC_STALL_BYTES_PER_SECOND);
    return now_ns - connection->active_ns >= RPC_STALL_NS || now_ns - connection->frame_ns >= fair_ns;
}

/* The client does not take the answers that it has been given. A long one may be on its way for longer than that: who
 * takes some of it between two looks is only slow. */
static bool rpc_connection_is_deaf(struct rpc_connection *connection, uint64_t now_ns)
{
    const size_t unsent =
        connection->stream != NULL && connection->in_flight > 0 ? stream_unsent(connection->stream) : 0;

    if (unsent != connection->untaken) {
        connection->untaken = unsent;
        connection->taken_ns = now_ns;
    }
    return unsent > 0 && now_ns - connection->active_ns >= RPC_STALL_NS &&
           now_ns - connection->taken_ns >= RPC_STALL_NS;
}

/* A throttled client must not keep the receive memory that others wait for, through one long delay or many short
 * ones. */
static bool rpc_connection_is_muted_for_long(const struct rpc_connection *connection)
{
    const struct rpc_throttle *throttle = &connection->throttle;
    const uint64_t since_ns =
        throttle->holding_since_ns != 0 ? throttle->holding_since_ns : env_now_ns(connection->server->env);

    return (!connection->closing || connection->lingering) && !connection->block->spare &&
           rpc_connection_muted_ns(connection) > 0 && throttle->muted_until_ns >= since_ns + RPC_STALL_NS;
}

static void rpc_connection_close_stalled(struct rpc_connection *connection)
{
    trace_info("connection_stalled",
               T_TEXT("peer", connection->stream != NULL ? stream_peer(connection->stream) : connection->address));
    rpc_connection_close(connection);
}

/* Receive memory has been used up for a while: who keeps some and neither sends the rest of his frame nor takes his
 * answers makes room. */
static void rpc_server_check_stalled(void *context)
{
    struct rpc_server *server = context;
    const uint64_t now_ns = env_now_ns(server->env);

    if (list_empty(&server->starved)) {
        return;
    }
    LIST_EACH(link, &server->connections)
    {
        struct rpc_connection *connection = LIST_ENTRY(link, struct rpc_connection, link);

        if (rpc_connection_is_stalled(connection, now_ns) ||
            (connection->block != NULL &&
             (rpc_connection_is_deaf(connection, now_ns) || rpc_connection_is_muted_for_long(connection)))) {
            rpc_connection_close_stalled(connection);
        }
    }
    env_timer_start(server->env, &server->stall_timer, RPC_STALL_LOOK_NS);
}

static void rpc_server_trim(void *context)
{
    struct rpc_server *server = context;

    if (rpc_block_pool_trim(&server->blocks)) {
        env_timer_start(server->env, &server->trim_timer, RPC_TRIM_NS);
    }
}

void rpc_server_unref_block(struct rpc_server *server, struct rpc_block *block)
{
    if (!rpc_block_unref(block)) {
        return;
    }
    if (!list_empty(&server->starved)) {
        env_at_turn_end(server->env, &server->resume_hook);
    }
    if (server->blocks.large_bytes > 0 && !server->stopping && !env_timer_active(&server->trim_timer)) {
        env_timer_start(server->env, &server->trim_timer, RPC_TRIM_NS);
    }
}

/* What the connection's answers hold, if its client has been at the oldest for a while. */
static size_t rpc_connection_lingers(const struct rpc_connection *connection, uint64_t now_ns)
{
    size_t held = 0;

    if (connection->closing || connection->in_flight == 0 || now_ns - connection->active_ns < RPC_STALL_NS) {
        return 0;
    }
    LIST_EACH(link, &connection->pipeline)
    {
        const struct rpc_request *request = LIST_ENTRY(link, struct rpc_request, link);

        if (!request->completed || request->away) {
            break;
        }
        held += request->held;
    }
    return held;
}

/* Nobody waits who could finish early, and all take their answers, only slowly: who has the largest must come again. */
static void rpc_server_close_largest(struct rpc_server *server, uint64_t now_ns)
{
    struct rpc_connection *largest = NULL;
    size_t most = 0;
    size_t all = 0;

    LIST_EACH(link, &server->connections)
    {
        struct rpc_connection *connection = LIST_ENTRY(link, struct rpc_connection, link);
        const size_t held = rpc_connection_lingers(connection, now_ns);

        all += held;
        if (held > most) {
            largest = connection;
            most = held;
        }
    }
    /* What requests at work hold is not theirs to give back. */
    if (largest != NULL && all > server->options.held_bytes_max / 2) {
        rpc_connection_close_stalled(largest);
    }
}

/* Whether requests that could be answered early hold enough: else that would help nobody and cost them their wait. */
static bool rpc_server_waiters_hold(const struct rpc_server *server, size_t enough)
{
    size_t held = 0;

    LIST_EACH(link, &server->connections)
    {
        held += rpc_connection_waiting_bytes(LIST_ENTRY(link, struct rpc_connection, link));
        if (held >= enough) {
            return true;
        }
    }
    return false;
}

/* Requests that wait, and answers on their way, hold too much. Requests of connections with many of them finish first,
 * then clients that take no answers are closed; where there are neither, whoever has waited longest as a connection
 * finishes. */
static void rpc_server_hurry(void *context)
{
    struct rpc_server *server = context;
    const uint64_t now_ns = env_now_ns(server->env);
    const size_t enough = server->options.held_bytes_max / RPC_HURRY_PART;
    const bool waiters = rpc_server_waiters_hold(server, enough);
    bool helped;
    size_t freed = 0;

    server->hurried_in_vain = false;
    LIST_EACH(link, &server->connections)
    {
        struct rpc_connection *connection = LIST_ENTRY(link, struct rpc_connection, link);

        if (freed >= enough) {
            return;
        }
        if (waiters && connection->in_flight > RPC_HELD_FAIR && rpc_connection_holds_too_much(connection)) {
            freed += rpc_connection_hurry(connection);
            rpc_pipeline_drain(connection);
        }
    }
    helped = freed > 0;
    LIST_EACH(link, &server->connections)
    {
        struct rpc_connection *connection = LIST_ENTRY(link, struct rpc_connection, link);

        if (rpc_connection_is_deaf(connection, now_ns)) {
            rpc_connection_close_stalled(connection);
            helped = true;
        }
    }
    LIST_EACH(link, &server->connections)
    {
        struct rpc_connection *connection = LIST_ENTRY(link, struct rpc_connection, link);

        if (!waiters || helped || freed >= enough) {
            break;
        }
        if (rpc_connection_holds_too_much(connection)) {
            freed += rpc_connection_hurry(connection);
            rpc_pipeline_drain(connection);
        }
    }
    if (!helped && freed == 0) {
        server->hurried_in_vain = true;
        rpc_server_close_largest(server, now_ns);
    }
}

/* Requests that wait, and could finish early, keep receive memory: their own, or what came in behind them. */
static bool rpc_connection_keeps_memory(const struct rpc_connection *connection)
{
    if (connection->ahead != NULL && connection->block != NULL) {
        return true;
    }
    LIST_EACH(link, &connection->pipeline)
    {
        const struct rpc_request *request = LIST_ENTRY(link, struct rpc_request, link);

        if (request->block != NULL && request->cancel != NULL && !request->completed && !request->away) {
            return true;
        }
    }
    return false;
}

/* Others need receive memory. A socket that was readable in vain left its connection with an empty block; requests that
 * wait keep what lies behind them in theirs, and finish early. */
static void rpc_server_reclaim(void *context)
{
    struct rpc_server *server = context;
    uint32_t hurried = 0;

    LIST_EACH(link, &server->connections)
    {
        struct rpc_connection *connection = LIST_ENTRY(link, struct rpc_connection, link);

        if (!rpc_connection_reclaim(connection) && hurried < RPC_HURRY_COUNT &&
            rpc_connection_keeps_memory(connection)) {
            hurried += rpc_connection_hurry(connection) > 0 ? 1 : 0;
            rpc_pipeline_drain(connection);
        }
    }
    if (hurried > 0 && !server->stopping && !env_timer_active(&server->retry_timer)) {
        env_timer_start(server->env, &server->retry_timer, RPC_RETRY_NS);
    }
}

/* As many as there is memory for, in the order in which they came: to wake all for the sake of a few is work that grows
 * with the square of their number. The timer is for those who took no memory and so give none back. */
static void rpc_server_resume_starved(void *context)
{
    struct rpc_server *server = context;
    struct list *link;

    for (size_t count = rpc_block_pool_room(&server->blocks); count > 0; count--) {
        link = list_take_first(&server->starved);
        if (link == NULL) {
            return;
        }
        rpc_connection_resume(LIST_ENTRY(link, struct rpc_connection, starved_link));
    }
    if (!list_empty(&server->starved) && !server->stopping && !env_timer_active(&server->retry_timer)) {
        env_timer_start(server->env, &server->retry_timer, RPC_RETRY_NS);
    }
}

/* Memory is short, and nothing may happen that tells of memory that comes back: connections that were stopped because
 * too much was held look again, which may be at their end, and requests that wait go on finishing early. */
static void rpc_server_retry(void *context)
{
    struct rpc_server *server = context;

    if (server->held_bytes > server->options.held_bytes_max) {
        rpc_server_hurry(server);
        env_timer_start(server->env, &server->retry_timer, RPC_RETRY_NS);
    } else {
        server->hurried_in_vain = false;
    }
    LIST_EACH(link, &server->connections)
    {
        struct rpc_connection *connection = LIST_ENTRY(link, struct rpc_connection, link);

        if (connection->blocked && connection->stream != NULL) {
            env_at_turn_end(server->env, &connection->resume_hook);
        }
    }
    if (!list_empty(&server->starved)) {
        rpc_server_reclaim(server);
    }
    rpc_server_resume_starved(server);
}

static void rpc_server_check_stopped(struct rpc_server *server)
{
    if (server->stopping && list_empty(&server->connections) && !server->turn_next_posted && server->stopped != NULL) {
        void (*stopped)(void *context) = server->stopped;

        server->stopped = NULL;
        stopped(server->stopped_context);
    }
}

void rpc_connection_spend(struct rpc_connection *connection, size_t cost)
{
    struct rpc_server *server = connection->server;

    env_spend(server->env, &connection->budget, (uint32_t)cost);
    env_spend(server->env, &server->budget, (uint32_t)cost);
}

bool rpc_connection_has_had_its_share(const struct rpc_connection *connection)
{
    const struct rpc_server *server = connection->server;
    uint32_t share = server->turn_share;

    if (share == 0) {
        share = env_spent(server->env, &server->budget) < RPC_TURN_ALL ? ENV_TURN_PART : RPC_TURN_LEAST;
    }
    return env_spent(server->env, &connection->budget) >= share;
}

static void rpc_server_turn_ended(void *context)
{
    struct rpc_server *server = context;

    if (!list_empty(&server->postponed) && !server->turn_next_posted) {
        server->turn_next_posted = true;
        env_post(server->env, &server->turn_next);
    }
}

/* A part of half the turn for each that was postponed; the last of many may have to wait for another turn. */
static uint32_t rpc_server_share(const struct list *postponed)
{
    uint32_t count = 0;
    uint32_t share;

    LIST_EACH(link, postponed)
    {
        count++;
    }
    share = RPC_TURN_ALL / 2 / (count > 0 ? count : 1);
    return share < RPC_TURN_LEAST ? RPC_TURN_LEAST : share;
}

static void rpc_server_turn_begins(struct env_message *message)
{
    struct rpc_server *server = CONTAINER_OF(message, struct rpc_server, turn_next);
    struct list postponed;
    struct list *link;

    server->turn_next_posted = false;
    server->turn_share = rpc_server_share(&server->postponed);
    list_init(&postponed);
    list_move_all(&postponed, &server->postponed);
    while (env_spent(server->env, &server->budget) < RPC_TURN_ALL / 2 && (link = list_take_first(&postponed)) != NULL) {
        rpc_connection_resume(LIST_ENTRY(link, struct rpc_connection, postponed_link));
    }
    server->turn_share = 0;
    /* Those that have not had their turn come before those that have. */
    list_move_all(&postponed, &server->postponed);
    list_move_all(&server->postponed, &postponed);
    if (!list_empty(&server->postponed)) {
        env_at_turn_end(server->env, &server->turn_hook);
    }
    rpc_server_check_stopped(server);
}

struct rpc_server *rpc_server_create(struct env *env, const struct rpc_server_options *options)
{
    struct rpc_server *server = memory_alloc_zero(1, sizeof(*server));

    for (size_t i = 0; i < options->route_count; i++) {
        const struct rpc_api *api = options->routes[i].api;

        ASSERT(rpc_api_is_complete(api) && api_find(api->key) != NULL);
        ASSERT(i == 0 || options->routes[i - 1].api->key < api->key);
        server->route_of_key[api->key] = &options->routes[i];
    }
    ASSERT(options->protocol_count == 0 || options->members != NULL);
    ASSERT(options->requests_in_flight_max > 0);
    server->tallies = memory_alloc_zero(options->route_count, sizeof(*server->tallies));
    server->env = env;
    server->options = *options;
    if (options->held_bytes_max == 0) {
        server->options.held_bytes_max =
            options->receive_bytes_max > RPC_HELD_MIN ? options->receive_bytes_max : RPC_HELD_MIN;
    }
    rpc_block_pool_init(&server->blocks, options->receive_bytes_max);
    server->blocks.loan.budget = options->receive_budget;
    server->held_loan.budget = options->held_budget;
    list_init(&server->connections);
    list_init(&server->starved);
    list_init(&server->postponed);
    list_init(&server->trials);
    for (int kind = 0; kind < RPC_WORK_KINDS; kind++) {
        list_init(&server->works[kind]);
    }
    list_init(&server->requests_free);
    env_timer_init(&server->idle_timer, rpc_server_check_idle, server);
    env_timer_init(&server->crowding_timer, rpc_crowding_check, server);
    env_timer_init(&server->stall_timer, rpc_server_check_stalled, server);
    env_timer_init(&server->retry_timer, rpc_server_retry, server);
    env_timer_init(&server->trim_timer, rpc_server_trim, server);
    env_hook_init(&server->resume_hook, rpc_server_resume_starved, server);
    env_hook_init(&server->reclaim_hook, rpc_server_reclaim, server);
    env_hook_init(&server->hurry_hook, rpc_server_hurry, server);
    env_hook_init(&server->turn_hook, rpc_server_turn_ended, server);
    server->turn_next.deliver = rpc_server_turn_begins;
    return server;
}

void rpc_server_mark_metadata_stale(struct rpc_server *server)
{
    LIST_EACH(link, &server->connections)
    {
        LIST_ENTRY(link, struct rpc_connection, link)->stale_metadata = true;
    }
}

bool rpc_request_is_first_commit(const struct rpc_request *request)
{
    const bool first = !request->connection->has_committed;

    request->connection->has_committed = true;
    return first;
}

bool rpc_request_take_stale_mark(const struct rpc_request *request, struct string *software)
{
    struct rpc_connection *connection = request->connection;

    if (!connection->stale_metadata) {
        return false;
    }
    connection->stale_metadata = false;
    *software = string_of(connection->usage.software_name);
    return true;
}

void rpc_server_stop(struct rpc_server *server, void (*done)(void *context), void *context)
{
    server->stopping = true;
    server->stopped = done;
    server->stopped_context = context;
    env_timer_stop(server->env, &server->crowding_timer);
    env_timer_stop(server->env, &server->idle_timer);
    env_timer_stop(server->env, &server->stall_timer);
    env_timer_stop(server->env, &server->retry_timer);
    env_timer_stop(server->env, &server->trim_timer);
    for (struct list *link = server->connections.next; link != &server->connections; link = link->next) {
        rpc_connection_close(LIST_ENTRY(link, struct rpc_connection, link));
    }
    rpc_server_check_stopped(server);
}

void rpc_server_destroy(struct rpc_server *server)
{
    struct list *link;

    ASSERT(list_empty(&server->connections));
    env_timer_stop(server->env, &server->crowding_timer);
    env_timer_stop(server->env, &server->idle_timer);
    env_timer_stop(server->env, &server->stall_timer);
    env_timer_stop(server->env, &server->retry_timer);
    env_timer_stop(server->env, &server->trim_timer);
    env_hook_cancel(&server->resume_hook);
    env_hook_cancel(&server->hurry_hook);
    env_hook_cancel(&server->reclaim_hook);
    env_hook_cancel(&server->turn_hook);
    while ((link = list_take_first(&server->requests_free)) != NULL) {
        struct rpc_request *request = LIST_ENTRY(link, struct rpc_request, link);

        arena_deinit(&request->arena);
        writer_deinit(&request->writer);
        memory_free(request);
    }
    rpc_block_pool_deinit(&server->blocks);
    memory_free(server->tallies);
    memory_free(server);
}

struct rpc_connection *rpc_server_adopt(struct rpc_server *server, struct net_accepted *accepted, uint32_t listener,
                                        struct rpc_place *place)
{
    if (server->stopping) {
        net_refuse(server->env->net, accepted);
        rpc_place_leave(place, server->env);
        return NULL;
    }
    if (server->options.idle_ns_max > 0 && !env_timer_active(&server->idle_timer)) {
        env_timer_start(server->env, &server->idle_timer, server->options.idle_ns_max / RPC_IDLE_CHECKS);
    }
    return rpc_connection_open(server, accepted, listener, place);
}

void rpc_connection_reap(struct rpc_connection *connection)
{
    struct rpc_server *server = connection->server;

    if (connection->stream != NULL || connection->lingering || !list_empty(&connection->pipeline)) {
        return;
    }
    if (connection->session != NULL && connection->session_gone != NULL) {
        connection->session_gone(connection->session);
    }
    list_remove(&connection->link);
    list_remove(&connection->starved_link);
    env_hook_cancel(&connection->resume_hook);
    env_timer_stop(server->env, &connection->throttle.timer);
    rpc_place_leave(connection->place, server->env);
    memory_free((void *)(uintptr_t)connection->principal.data);
    memory_free((void *)(uintptr_t)connection->usage.client_id.data);
    rpc_login_session_end(connection);
    rpc_authenticator_destroy(connection->login);
    rpc_rights_unref(connection->rights);
    rpc_groups_unref(connection->groups);
    server->stats.by_listener[rpc_listener_place(connection->listener)]--;
    memory_free(connection);
    server->stats.connections--;
    rpc_server_check_stopped(server);
}

void rpc_server_stats_get(const struct rpc_server *server, struct rpc_server_stats *stats)
{
    *stats = server->stats;
    stats->receive_bytes = server->blocks.bytes;
}

const struct rpc_counters *rpc_server_tallies(const struct rpc_server *server)
{
    return server->tallies;
}

const struct rpc_route *rpc_server_routes(const struct rpc_server *server, size_t *count)
{
    *count = server->options.route_count;
    return server->options.routes;
}
