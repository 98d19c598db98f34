/* Requests at a worker, one of each server's at a time; records and logins have workers of their own.
 *
 *     works[BEGIN]     7: [request]     11: [request] [request]     a queue for each connection and kind of work,
 *     works[GO_ON]     9: [request]                                 the lowest turn is next if there is room
 *
 * Connections take turns, so a client with many large requests keeps nobody waiting for more than one of them. */
#include "common/rpc/server/connection.h"

#include "common/base/assert.h"
#include "common/env/admission.h"

/* What is behind the request goes on at the end of this turn, unless something holds it back until then. */
static void rpc_request_let_pass(struct rpc_request *request)
{
    struct rpc_connection *connection = request->connection;

    if (connection->ahead == request && !request->holds_back) {
        connection->ahead = NULL;
        env_at_turn_end(request->env, &connection->resume_hook);
    }
}

static void rpc_request_forget(struct rpc_request *request)
{
    if (request->forget != NULL) {
        request->forget(request);
        request->forget = NULL;
    }
}

/* Its client has gone, and nobody else needs what a worker was to do. */
static void rpc_request_drop(struct rpc_request *request)
{
    struct rpc_connection *connection = request->connection;

    rpc_request_forget(request);
    if (request->completed) {
        rpc_pipeline_drain(connection);
        rpc_connection_reap(connection);
    } else {
        rpc_request_complete_silently(request);
    }
}

/* A handler that wants to be told, or was told, has something to bring to an end; an answer has not. */
static bool rpc_request_is_needless(const struct rpc_request *request)
{
    return request->connection->stream == NULL &&
           (request->completed || (request->cancel == NULL && !request->cancelled));
}

static void rpc_request_work(struct env_job *job)
{
    struct rpc_request *request = CONTAINER_OF(job, struct rpc_request, job);

    if (__atomic_load_n(&request->dropped, __ATOMIC_RELAXED)) {
        request->run = rpc_request_drop;
        return;
    }
    request->run(request);
}

static void rpc_request_come_back(struct rpc_request *request)
{
    request->at = request->env;
    request->away = false;
}

/* Whether a producer, a consumer or a follower makes no progress while it waits for this API. */
static bool rpc_api_moves_records(int16_t key)
{
    return key == API_PRODUCE || key == API_FETCH || key == API_SHARE_FETCH || key == API_SHARE_ACKNOWLEDGE ||
           key == API_LIST_OFFSETS || key == API_OFFSET_FOR_LEADER_EPOCH || key == API_WRITE_TXN_MARKERS;
}

static enum rpc_work rpc_request_wants(const struct rpc_request *request)
{
    if (request->login != RPC_LOGIN_NONE) {
        return request->login == RPC_LOGIN_HASHES ? RPC_WORK_HASH : RPC_WORK_PROVE;
    }
    if (rpc_api_moves_records(request->api->key)) {
        return request->large && !request->begun ? RPC_WORK_BEGIN_RECORDS : RPC_WORK_GO_ON_RECORDS;
    }
    return request->large && !request->begun ? RPC_WORK_BEGIN : RPC_WORK_GO_ON;
}

static const enum rpc_worker WORKER_OF[RPC_WORK_KINDS] = {
    [RPC_WORK_BEGIN] = RPC_WORKER_REQUESTS,        [RPC_WORK_GO_ON] = RPC_WORKER_REQUESTS,
    [RPC_WORK_BEGIN_RECORDS] = RPC_WORKER_RECORDS, [RPC_WORK_GO_ON_RECORDS] = RPC_WORKER_RECORDS,
    [RPC_WORK_PROVE] = RPC_WORKER_PROVES,          [RPC_WORK_HASH] = RPC_WORKER_HASHES,
};

static bool rpc_work_begins(enum rpc_work kind)
{
    return kind == RPC_WORK_BEGIN || kind == RPC_WORK_BEGIN_RECORDS;
}

static bool rpc_work_is_login(enum rpc_work kind)
{
    return kind == RPC_WORK_PROVE || kind == RPC_WORK_HASH;
}

/* Whether there is memory for what the worker would make of such a request. What holds it goes by itself: clients take
 * their answers, or are closed; large requests that were begun are finished before others are. */
static bool rpc_server_has_room(const struct rpc_server *server, enum rpc_work kind)
{
    if (rpc_work_begins(kind)) {
        return server->large_count == 0 || server->held_bytes <= server->options.held_bytes_max;
    }
    return rpc_work_is_login(kind) || server->answer_bytes <= server->options.held_bytes_max;
}

/* The next of a kind of work for which at least one connection waits. */
static struct rpc_works *rpc_server_next_of_kind(const struct rpc_server *server, enum rpc_work kind)
{
    struct rpc_works *first = LIST_ENTRY(server->works[kind].next, struct rpc_works, link);
    const struct rpc_request *request = LIST_ENTRY(first->requests.next, struct rpc_request, work_link);

    if (rpc_work_is_login(kind) && !request->worked && admission_is_overloaded(server->env, request->received_ns)) {
        return LIST_ENTRY(server->works[kind].previous, struct rpc_works, link);
    }
    return first;
}

/* Over all free workers, because they compete for the same memory. */
static struct rpc_works *rpc_server_next_works(const struct rpc_server *server)
{
    struct rpc_works *next = NULL;

    for (int kind = 0; kind < RPC_WORK_KINDS; kind++) {
        if (!list_empty(&server->works[kind]) && server->working[WORKER_OF[kind]] == NULL &&
            rpc_server_has_room(server, (enum rpc_work)kind)) {
            struct rpc_works *works = rpc_server_next_of_kind(server, (enum rpc_work)kind);

            next = next == NULL || works->turn < next->turn ? works : next;
        }
    }
    return next;
}

/* The queue's connection has had its turn, or has something for a worker again. */
static void rpc_works_line_up(struct rpc_server *server, struct rpc_works *works, enum rpc_work kind)
{
    works->turn = ++server->works_turn;
    list_append(&server->works[kind], &works->link);
}

static void rpc_server_employ(struct rpc_server *server, struct rpc_works *works)
{
    struct rpc_request *next = LIST_ENTRY(list_take_first(&works->requests), struct rpc_request, work_link);
    const enum rpc_work kind = rpc_request_wants(next);

    server->working[WORKER_OF[kind]] = next;
    list_remove(&works->link);
    if (!list_empty(&works->requests)) {
        rpc_works_line_up(server, works, kind);
    }
    if (rpc_work_begins(kind)) {
        next->begun = true;
        server->large_count++;
    }
    env_submit(server->env, rpc_work_is_login(kind) ? ENV_LANE_COMPUTE : ENV_LANE_REQUESTS, &next->job);
}

void rpc_server_work(struct rpc_server *server)
{
    struct rpc_works *works;

    while ((works = rpc_server_next_works(server)) != NULL) {
        rpc_server_employ(server, works);
    }
}

static void rpc_works_drop(struct rpc_works *works)
{
    struct list *link = works->requests.next;

    while (link != &works->requests) {
        struct rpc_request *request = LIST_ENTRY(link, struct rpc_request, work_link);

        link = link->next;
        if (rpc_request_is_needless(request)) {
            list_remove(&request->work_link);
            rpc_request_come_back(request);
            rpc_request_let_pass(request);
            rpc_request_forget(request);
            if (!request->completed) {
                rpc_request_complete_silently(request);
            }
        }
    }
    if (list_empty(&works->requests)) {
        list_remove(&works->link);
    }
}

void rpc_connection_drop_works(struct rpc_connection *connection)
{
    const bool parsing = connection->parsing;

    for (int worker = 0; worker < RPC_WORKERS; worker++) {
        struct rpc_request *working = connection->server->working[worker];

        if (working != NULL && working->connection == connection && rpc_request_is_needless(working)) {
            __atomic_store_n(&working->dropped, true, __ATOMIC_RELAXED);
        }
    }
    /* What is completed meanwhile stays in the pipeline until we are through the others. */
    connection->parsing = true;
    for (int kind = 0; kind < RPC_WORK_KINDS; kind++) {
        rpc_works_drop(&connection->works[kind]);
    }
    connection->parsing = parsing;
}

static void rpc_request_worked(struct env_job *job)
{
    struct rpc_request *request = CONTAINER_OF(job, struct rpc_request, job);
    struct rpc_server *server = request->connection->server;

    rpc_request_come_back(request);
    request->dropped = false; /* had the worker not begun, `run` is the end of it */
    request->worked = true;
    rpc_request_count(request);
    for (int worker = 0; worker < RPC_WORKERS; worker++) {
        server->working[worker] = server->working[worker] == request ? NULL : server->working[worker];
    }
    rpc_server_work(server);
    rpc_request_let_pass(request);
    request->run(request);
}

static bool rpc_request_lets_pass(const struct rpc_request *request)
{
    const struct rpc_server_options *options = &request->connection->server->options;

    return options->side_by_side && (options->is_shared == NULL || options->is_shared(request));
}

void rpc_request_run_aside(struct rpc_request *request, void (*run)(struct rpc_request *request))
{
    struct rpc_connection *connection = request->connection;
    struct rpc_server *server = connection->server;
    const enum rpc_work kind = rpc_request_wants(request);
    struct rpc_works *works = &connection->works[kind];

    ASSERT(request->at == request->env);
    if (connection->ahead == NULL && !rpc_request_lets_pass(request)) {
        connection->ahead = request;
    }
    request->at = NULL;
    request->away = true;
    request->run = run;
    request->job.work = rpc_request_work;
    request->job.done = rpc_request_worked;
    list_init(&request->work_link);
    if (list_empty(&works->requests)) {
        rpc_works_line_up(server, works, kind);
    }
    if (request->worked && rpc_work_is_login(kind)) {
        /* A login that has begun goes before all new ones. */
        list_remove(&works->link);
        list_prepend(&server->works[kind], &works->link);
    }
    /* What was begun is finished first: its memory is needed for what comes behind it. */
    if (request->worked) {
        list_prepend(&works->requests, &request->work_link);
    } else {
        list_append(&works->requests, &request->work_link);
    }
    rpc_server_work(server);
}
