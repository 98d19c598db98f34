/* See call.h. */
#include "common/client/call.h"

#include "common/base/backoff.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "wire/find_coordinator.h"
#include "wire/metadata.h"

#define BACKOFF_MIN_NS (20 * NS_PER_MS)
#define BACKOFF_MAX_NS (250 * NS_PER_MS)
/* A look-up that takes longer is repeated on another server. */
#define LOOKUP_TIMEOUT_MS 6000
/* A request that outlives its call closes the connection only after this time. */
#define REQUEST_TIMEOUT_MIN_MS 10000
/* The last version with a single key. */
#define FIND_COORDINATOR_VERSION 3

/* A request on a connection. It is allocated apart from its call, which may end first. */
struct kafka_attempt {
    struct rpc_call rpc;
    struct kafka_call *call; /* NULL: abandoned */
    struct kafka_server *server;
    uint64_t sent_ns;
    bool finished;
};

/* The call that finds the server of another call. */
struct kafka_lookup {
    struct kafka_call call;
    struct metadata_request_topics topic;
    struct metadata_request metadata;
    struct find_coordinator_request coordinator;
};

/* --- the end of an attempt --- */

static void attempt_free(struct kafka_attempt *attempt)
{
    rpc_call_deinit(&attempt->rpc);
    memory_free(attempt);
}

static void call_drop_attempt(struct kafka_call *call)
{
    if (call->attempt != NULL && call->attempt->finished) {
        attempt_free(call->attempt);
    } else if (call->attempt != NULL) {
        call->attempt->call = NULL;
        call->attempt->server->abandoned++;
    }
    call->attempt = NULL;
    call->response = NULL;
}

static void call_halt(struct kafka_call *call)
{
    if (!call->running) {
        return;
    }
    call->running = false;
    list_remove(&call->link);
    env_timer_stop(call->client->env, &call->step);
    env_timer_stop(call->client->env, &call->deadline);
}

/* A look-up has no look-up of its own. */
static void call_drop_lookup(struct kafka_call *call)
{
    if (call->lookup != NULL) {
        call_halt(&call->lookup->call);
        call_drop_attempt(&call->lookup->call);
        memory_free(call->lookup);
        call->lookup = NULL;
    }
}

static bool is_wrong_server(int16_t error)
{
    return error == ERROR_NOT_LEADER_OR_FOLLOWER || error == ERROR_LEADER_NOT_AVAILABLE ||
           error == ERROR_NOT_CONTROLLER || error == ERROR_NOT_COORDINATOR ||
           error == ERROR_COORDINATOR_NOT_AVAILABLE || error == ERROR_COORDINATOR_LOAD_IN_PROGRESS;
}

static bool call_may_retry(const struct kafka_call *call)
{
    if (call->retry == KAFKA_RETRY_NEVER || call->status == STATUS_UNSUPPORTED ||
        call->status == STATUS_LOGIN_REFUSED || call->status == STATUS_LOGIN_UNKNOWN) {
        return false;
    }
    if (call->status == STATUS_OK && call->retry != KAFKA_RETRY_RETRIABLE) {
        return is_wrong_server(call->error);
    }
    if (call->status == STATUS_OK || call->status == STATUS_NOT_FOUND) {
        return kafka_error_retriable(call->error);
    }
    return call->attempt == NULL || call->retry >= KAFKA_RETRY_ALWAYS;
}

uint64_t kafka_take_backoff(struct env *env, uint64_t *backoff_ns)
{
    *backoff_ns = backoff_next(*backoff_ns, BACKOFF_MIN_NS, BACKOFF_MAX_NS);
    return *backoff_ns - (env_random(env) % (*backoff_ns / 4));
}

/* Retries or finishes. The last attempt leaves time for its response, so that the result names the real cause. */
static void call_settle(struct kafka_call *call, enum status status, int16_t error)
{
    struct env *env = call->client->env;

    call->status = status;
    call->error = error;
    if (call_may_retry(call) && env_now_ns(env) + (2 * call->backoff_ns) + BACKOFF_MIN_NS < call->deadline_ns) {
        call_drop_attempt(call);
        call->target = NULL;
        env_timer_start(env, &call->step, kafka_take_backoff(env, &call->backoff_ns));
        return;
    }
    call_halt(call);
    call->done(call);
}

static void call_set_deadline(struct kafka_call *call)
{
    call->deadline_ns = env_now_ns(call->client->env) + (call->timeout_ms * NS_PER_MS);
    env_timer_start(call->client->env, &call->deadline, call->timeout_ms * NS_PER_MS);
}

static uint32_t call_time_left_ms(const struct kafka_call *call)
{
    const uint64_t now_ns = env_now_ns(call->client->env);

    return now_ns < call->deadline_ns ? (uint32_t)((call->deadline_ns - now_ns) / NS_PER_MS) + 1 : 1;
}

/* Moves the deadline if the connection has made progress in opening. Not for retries, which could go on for ever. */
static bool call_extend(struct kafka_call *call, const struct kafka_server *server)
{
    struct env *env = call->client->env;

    if (call->backoff_ns > 0 || server == NULL || server->channel.client == NULL) {
        return false;
    }
    const uint64_t deadline_ns = rpc_client_progress_ns(server->channel.client) + (call->timeout_ms * NS_PER_MS);

    if (deadline_ns <= call->deadline_ns || deadline_ns <= env_now_ns(env)) {
        return false;
    }
    call->deadline_ns = deadline_ns;
    env_timer_start(env, &call->deadline, deadline_ns - env_now_ns(env));
    return true;
}

static void call_expired(void *context)
{
    struct kafka_call *call = context;
    const struct kafka_call *sender = call->lookup != NULL ? &call->lookup->call : call;

    if (call_extend(call, sender->server)) {
        return;
    }
    /* The request's own timeout applies, which does not run while a quota mutes the connection. */
    if (sender->attempt != NULL && call->client->options.connection.throttled) {
        return;
    }
    if (call->lookup != NULL) {
        call->server = call->lookup->call.server;
    }
    call_drop_lookup(call);
    call_drop_attempt(call);
    call_halt(call);
    call->status = STATUS_TIMEOUT;
    call->error = ERROR_NONE;
    call->done(call);
}

/* --- sending --- */

static void learn_metadata(struct kafka_client *client, const struct metadata_response *response)
{
    for (int32_t i = 0; i < response->brokers_count; i++) {
        const struct metadata_response_brokers *node = &response->brokers[i];

        (void)kafka_server_learn(client, node->node_id, false, node->host, node->port);
    }
    for (int32_t i = 0; i < response->topics_count; i++) {
        metadata_cache_update(&client->metadata, &response->topics[i]);
    }
}

static void attempt_done(struct rpc_call *rpc)
{
    struct kafka_attempt *attempt = CONTAINER_OF(rpc, struct kafka_attempt, rpc);
    struct kafka_client *client = attempt->server->client;
    struct kafka_call *call = attempt->call;
    int16_t error = ERROR_NONE;

    attempt->finished = true;
    if (call == NULL) {
        attempt->server->abandoned--;
        attempt_free(attempt);
        kafka_calls_wake(client);
        return;
    }
    if (client->options.observed != NULL) {
        client->options.observed(client->options.context, attempt->server, rpc, attempt->sent_ns);
    }
    if (rpc->status == STATUS_OK) {
        call->response = rpc->response;
        call->throttle_ms = rpc_call_throttle_ms(rpc);
        if (call->key == API_METADATA && client->options.directory == NULL) {
            learn_metadata(client, rpc->response);
        }
        if (call->error_of != NULL) {
            error = call->error_of(rpc->response);
        }
    }
    call_settle(call, rpc->status, error);
}

static void call_send(struct kafka_call *call)
{
    const struct kafka_client *client = call->client;
    struct rpc_client *connection = call->server->channel.client;
    const int16_t version = rpc_client_version(connection, call->key, call->version_max);
    const struct rpc_request *sender = call->sender != NULL ? call->sender : client->sender;
    uint32_t timeout_ms = call_time_left_ms(call);

    /* Without an Envelope the request would have the rights of the connection instead of the sender's. */
    if (version < call->version_min || (sender != NULL && rpc_client_version(connection, API_ENVELOPE, 0) != 0)) {
        call_settle(call, STATUS_UNSUPPORTED, ERROR_NONE);
        return;
    }
    if (!client->options.connection.throttled && timeout_ms < REQUEST_TIMEOUT_MIN_MS) {
        timeout_ms = REQUEST_TIMEOUT_MIN_MS;
    }
    call->sent = true;
    call->attempt = memory_alloc(sizeof(*call->attempt));
    *call->attempt = (struct kafka_attempt){.call = call, .server = call->server, .sent_ns = env_now_ns(client->env)};
    rpc_call_init(&call->attempt->rpc, attempt_done, NULL);
    call->attempt->rpc.sender = sender;
    rpc_client_call(connection, &call->attempt->rpc, call->key, version, call->request, timeout_ms);
}

/* --- finding the server --- */

/* Sets *error if the response names none. */
static struct kafka_server *lookup_result(const struct kafka_call *call, const struct kafka_call *lookup,
                                          int16_t *error)
{
    struct kafka_client *client = call->client;
    const struct kafka_route *route = &call->route;

    if (lookup->key == API_FIND_COORDINATOR) {
        const struct find_coordinator_response *found = lookup->response;

        if (found->error_code != ERROR_NONE) {
            *error = found->error_code;
            return NULL;
        }
        *error = ERROR_COORDINATOR_NOT_AVAILABLE;
        return kafka_server_learn(client, found->node_id, false, found->host, found->port);
    }
    *error = metadata_cache_error(&client->metadata, route->name, route->id);
    return kafka_leader(client, route->name, route->id);
}

static void lookup_done(struct kafka_call *lookup)
{
    struct kafka_call *call = lookup->context;
    const enum status status = lookup->status;
    int16_t error = ERROR_NONE;

    if (call->backoff_ns > 0 && lookup->server != NULL) {
        kafka_server_demote(lookup->server);
    }
    /* A quota may have held the look-up for any part of the call's time, or for longer. */
    if (status == STATUS_OK && call->client->options.connection.throttled &&
        (call->backoff_ns == 0 || env_now_ns(call->client->env) > call->deadline_ns)) {
        call_set_deadline(call);
    }
    call->server = lookup->server;
    call->target = status == STATUS_OK ? lookup_result(call, lookup, &error) : NULL;
    call_drop_lookup(call);
    if (call->target != NULL) {
        env_timer_start(call->client->env, &call->step, 0);
    } else {
        call_settle(call, status == STATUS_OK ? STATUS_NOT_FOUND : status, error);
    }
}

static void lookup_start(struct kafka_call *call)
{
    struct kafka_lookup *lookup = memory_alloc_zero(1, sizeof(*lookup));
    const enum kafka_route_kind kind = call->route.kind;
    struct kafka_call *inner = &lookup->call;

    if (kind == KAFKA_TO_GROUP || kind == KAFKA_TO_TRANSACTION) {
        lookup->coordinator.key = call->route.name;
        lookup->coordinator.key_type = (int8_t)(kind == KAFKA_TO_TRANSACTION);
        *inner = (struct kafka_call){.key = API_FIND_COORDINATOR, .version_min = 1, .request = &lookup->coordinator};
    } else {
        lookup->topic.name = call->route.name;
        lookup->metadata.topics = &lookup->topic;
        lookup->metadata.topics_count = 1;
        *inner = (struct kafka_call){
            .key = API_METADATA, .version_min = METADATA_REQUEST_VERSION_MIN, .request = &lookup->metadata};
    }
    inner->version_max = inner->key == API_FIND_COORDINATOR ? FIND_COORDINATOR_VERSION : INT16_MAX;
    inner->timeout_ms = call_time_left_ms(call) < LOOKUP_TIMEOUT_MS ? call_time_left_ms(call) : LOOKUP_TIMEOUT_MS;
    inner->done = lookup_done;
    inner->context = call;
    call->lookup = lookup;
    kafka_call_start(call->client, inner);
}

static bool is_candidate(const struct kafka_server *server)
{
    return !server->controller && (server->bootstrap || server->id >= 0);
}

/* Without an open connection, all candidates are tried at once, so that one that drops packets delays nobody. */
static enum status connect_to_any(struct kafka_call *call)
{
    enum status status = STATUS_UNREACHABLE;

    LIST_EACH(link, &call->client->servers)
    {
        struct kafka_server *server = LIST_ENTRY(link, struct kafka_server, link);

        if (is_candidate(server) && rpc_channel_is_open(&server->channel) && server->abandoned == 0) {
            call->server = server;
            return STATUS_OK;
        }
    }
    LIST_EACH(link, &call->client->servers)
    {
        struct kafka_server *server = LIST_ENTRY(link, struct kafka_server, link);

        if (is_candidate(server)) {
            const enum status own = kafka_server_connect(server);

            if (status != STATUS_BUSY) {
                status = own;
                call->server = server;
            }
        }
    }
    return status;
}

/* The server that needs no look-up, or NULL. A retry does not trust the cache. */
static struct kafka_server *known_target(const struct kafka_call *call)
{
    const struct kafka_route *route = &call->route;
    const bool trusted = call->backoff_ns == 0 || call->client->options.directory != NULL;

    if (route->kind == KAFKA_TO_LEADER && trusted) {
        return kafka_leader(call->client, route->name, route->id);
    }
    return route->kind == KAFKA_TO_SERVER ? route->server : NULL;
}

static void call_step(void *context)
{
    struct kafka_call *call = context;
    struct kafka_client *client = call->client;
    const enum kafka_route_kind kind = call->route.kind;
    enum status status;

    if (call->target == NULL) {
        call->target = known_target(call);
    }
    if (call->target != NULL) {
        call->server = call->target;
        status = kafka_server_connect(call->target);
    } else if (kind == KAFKA_TO_ANY_NODE) {
        status = connect_to_any(call);
    } else if (client->options.directory != NULL && kind == KAFKA_TO_LEADER) {
        call_settle(call, STATUS_NOT_FOUND, ERROR_LEADER_NOT_AVAILABLE);
        return;
    } else {
        lookup_start(call);
        return;
    }
    if (status == STATUS_BUSY) {
        list_append(&client->waiting, &call->link);
    } else if (status == STATUS_OK && call->request != NULL) {
        (void)call_extend(call, call->server);
        call_send(call);
    } else {
        call_settle(call, status, ERROR_NONE);
    }
}

/* --- life cycle --- */

void kafka_calls_wake(struct kafka_client *client)
{
    for (struct list *link; (link = list_take_first(&client->waiting)) != NULL;) {
        env_timer_start(client->env, &LIST_ENTRY(link, struct kafka_call, link)->step, 0);
    }
}

void kafka_call_start(struct kafka_client *client, struct kafka_call *call)
{
    call->client = client;
    call->server = NULL;
    call->target = NULL;
    call->sent = false;
    call->running = true;
    call->throttle_ms = 0;
    call->backoff_ns = 0;
    list_init(&call->link);
    env_timer_init(&call->step, call_step, call);
    env_timer_init(&call->deadline, call_expired, call);
    env_timer_start(client->env, &call->step, 0);
    call_set_deadline(call);
}

void kafka_call_deinit(struct kafka_call *call)
{
    if (call->client != NULL) {
        call_halt(call);
        call_drop_lookup(call);
        call_drop_attempt(call);
        call->client = NULL;
    }
}

int16_t kafka_call_error(const struct kafka_call *call)
{
    if (call->status == STATUS_OK || call->status == STATUS_NOT_FOUND) {
        return call->error;
    }
    return call->status == STATUS_UNSUPPORTED ? ERROR_UNSUPPORTED_VERSION : ERROR_NETWORK_EXCEPTION;
}
