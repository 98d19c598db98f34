/* Administration that clients send to a node is passed on to the controllers. The tie to them is the first loop's, so
 * the request goes there; the answer goes back by itself.
 *
 * A few at a time: the controllers have those of all nodes to decide, and answer in order. One of each connection
 * waits at a time, and principals take turns. A request is retried while the controllers fail over, and then acts only
 * on the topics that had its names when it arrived. */
#include "common/rpc/client/forward.h"

#include "common/base/fair_limit.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/rpc/server/error_response.h"
#include "common/tier/backup_state.h"
#include "common/wire/error.h"
#include "storage-node/cluster/controller_link.h"
#include "storage-node/server/admin/admin_handlers.h"
#include "storage-node/server/admin/forward_error.h"
#include "storage-node/server/shard/service.h"
#include "wire/list_partition_reassignments.h"

#define FORWARD_TIMEOUT_MS 30000
/* Longer than a failover, and short enough for the error to reach a client with Kafka's default request timeout. */
#define FORWARD_FAILOVER_NS (FORWARD_TIMEOUT_MS / 2 * NS_PER_MS)
#define FORWARD_RETRY_NS (50 * NS_PER_MS)
/* A first attempt within this time is not pinned, because the node's metadata may lag behind what its client knows. */
#define FORWARD_PROMPT_NS NS_PER_SECOND
#define FORWARDS_MAX THRESHOLD("forward.in_flight", 4, 1, 2)

/* A request that waits for its turn, then for the controllers; in its arena. */
struct forward_wait {
    struct list link;
    struct rpc_request *request;
    void (*amend)(struct rpc_request *request, void *context);
    void *context;
    struct env_timer retry;
    struct bytes topic_ids; /* when it arrived */
    bool retried;
    bool deserted; /* its client has gone */
};

static void forward_amend(struct rpc_request *request)
{
    const struct forward_wait *wait = request->handler_state;

    if (wait->amend != NULL) {
        wait->amend(request, wait->context);
    }
}

static void forward_fail_with(struct rpc_request *request, enum status why, const char *message)
{
    rpc_answer_failure(request, why == STATUS_TIMEOUT ? ERROR_REQUEST_TIMED_OUT : ERROR_NOT_CONTROLLER, message);
    forward_amend(request);
    rpc_request_complete(request);
}

static void forward_failed(struct rpc_request *request, enum status why)
{
    forward_fail_with(request, why, "The controllers cannot be reached; try again.");
}

/* These fail if they are repeated, and they often coincide with a change of the active controller. A node closes its
 * connections to any other controller, so it forwards them only when it is registered (decision 24). */
static bool changes_quorum(const struct rpc_request *request)
{
    const int16_t key = request->api->key;

    return key == API_ADD_RAFT_VOTER || key == API_REMOVE_RAFT_VOTER || key == API_UNREGISTER_CONTROLLER;
}

static void forward_next(struct service *service);
static void forward_start(struct rpc_request *request);

/* Not DescribeQuorum, which is how tools find out that no controller is active. */
static bool is_retried(const struct rpc_request *request)
{
    return !changes_quorum(request) && request->api->key != API_DESCRIBE_QUORUM;
}

/* On the connection's loop. A change whose client has gone could undo a later one that it makes elsewhere. */
static void forward_check_client(struct rpc_request *request)
{
    struct forward_wait *wait = request->handler_state;

    rpc_request_watch_client(request);
    wait->deserted = rpc_request_is_deserted(request);
    rpc_request_run_on(request, shard_at(shard_of_request(request), 0)->env, forward_start);
}

static void forward_retry_due(void *context)
{
    struct rpc_request *request = context;

    rpc_request_run_on(request, request->env, forward_check_client);
}

/* Tools list the reassignments with a short timeout to describe a topic, which must also work in an outage. */
static bool has_time_left(const struct rpc_request *request, uint64_t now_ns)
{
    if (request->api->key != API_LIST_PARTITION_REASSIGNMENTS) {
        return true;
    }
    const struct list_partition_reassignments_request *body = request->body;

    return body->timeout_ms > 0 && now_ns < request->received_ns + ((uint64_t)body->timeout_ms * NS_PER_MS / 2);
}

/* A node that has long been without a controller fails requests at once, so that clients try another node. */
static void forward_retry_or_fail(struct service *service, struct rpc_request *request, enum status why)
{
    struct forward_wait *wait = request->handler_state;
    struct env *env = service->shards[0].env;
    const uint64_t heard_ns = controller_link_heard_ns(service->link);
    /* A deletion that waits for its backup is no sign of a failover, and has until BACKUP_WAIT_MS. */
    const uint64_t since_ns =
        heard_ns < request->received_ns || request->pins.offset > 0 ? heard_ns : request->received_ns;

    if (is_retried(request) && heard_ns > 0 && env_now_ns(env) < since_ns + FORWARD_FAILOVER_NS &&
        has_time_left(request, env_now_ns(env))) {
        wait->retried = true;
        env_timer_start(env, &wait->retry, FORWARD_RETRY_NS);
    } else {
        forward_failed(request, why);
    }
}

static bool forward_accepts(const struct rpc_request *request, const void *response)
{
    return !is_retried(request) || forward_first_error(request->api, response) != ERROR_NOT_CONTROLLER;
}

static void forward_answered(struct rpc_request *request)
{
    struct service *service = shard_of_request(request)->service;

    if (changes_quorum(request)) {
        controller_link_hurry(service->link); /* a former leader refuses retries until the node finds its successor */
    }
    forward_amend(request);
    service->forwards.count--;
    forward_next(service);
}

/* A request without a response is not repeated. It may still reach the controller, and undo a later change of a client
 * that has seen nothing but success. */
static void forward_lost(struct rpc_request *request, enum status why)
{
    struct service *service = shard_of_request(request)->service;

    if (why == STATUS_NOT_LEADER) {
        controller_link_hurry(service->link);
        forward_retry_or_fail(service, request, why);
    } else {
        forward_fail_with(request, why, "The controller did not respond; a change may have been applied.");
    }
    service->forwards.count--;
    forward_next(service);
}

static void forward_pass(struct service *service, struct rpc_request *request)
{
    struct rpc_client *client = controller_link_client(service->link);
    const struct forward_wait *wait = request->handler_state;
    const uint64_t now_ns = env_now_ns(service->shards[0].env);
    const uint64_t waited_ns = now_ns > request->received_ns ? now_ns - request->received_ns : 0;

    if (wait->deserted || service->shards[0].replicas.stopping) {
        forward_failed(request, STATUS_CLOSED); /* a stop does not wait for all that wait */
        return;
    }
    if (request->pins.offset > 0 && waited_ns > BACKUP_WAIT_MS * NS_PER_MS) {
        rpc_answer_failure(request, ERROR_KAFKA_STORAGE_ERROR, BACKUP_WAIT_TEXT);
        rpc_request_complete(request);
        return;
    }
    if (waited_ns > FORWARD_TIMEOUT_MS * NS_PER_MS) {
        forward_failed(request, STATUS_TIMEOUT);
        return;
    }
    if (changes_quorum(request) && controller_link_active(service->link) == NULL) {
        forward_failed(request, STATUS_NOT_LEADER);
        return;
    }
    if (client == NULL) {
        forward_retry_or_fail(service, request, STATUS_CLOSED);
        return;
    }
    /* Only in the version it came in: another could not say all that the request says. */
    if (rpc_client_version(client, request->api->key, request->version) != request->version) {
        forward_failed(request, STATUS_CLOSED);
        return;
    }
    if (request->pins.ids.size == 0 && (wait->retried || waited_ns > FORWARD_PROMPT_NS)) {
        request->pins.ids = wait->topic_ids;
    }
    request->pins.tracked = wait->topic_ids.size > 0;
    service->forwards.count++;
    rpc_forward(request, client, FORWARD_TIMEOUT_MS, forward_lost, forward_answered, forward_accepts);
}

static void forward_next(struct service *service)
{
    struct forwards *forwards = &service->forwards;

    while (forwards->waiting != NULL && forwards->count < FORWARDS_MAX) {
        struct list *link = fair_limit_dequeue(forwards->waiting);

        if (forwards->waiting->used == 0) {
            fair_limit_deinit(forwards->waiting);
            memory_free(forwards->waiting);
            forwards->waiting = NULL;
        }
        forward_pass(service, LIST_ENTRY(link, struct forward_wait, link)->request);
    }
}

static void forward_start(struct rpc_request *request)
{
    struct service *service = shard_of_request(request)->service;
    struct forwards *forwards = &service->forwards;
    struct forward_wait *wait = request->handler_state;

    if (forwards->waiting == NULL) {
        forwards->waiting = memory_alloc(sizeof(*forwards->waiting));
        fair_limit_init(forwards->waiting);
    }
    fair_limit_add(forwards->waiting, fair_user_id(request->principal), 1, &wait->link);
    forward_next(service);
}

void forward_and_amend(struct rpc_request *request, void (*amend)(struct rpc_request *request, void *context),
                       void *context)
{
    struct forward_wait *wait = arena_need(&request->arena, 1, sizeof(*wait));

    *wait = (struct forward_wait){.request = request, .amend = amend, .context = context};
    wait->topic_ids =
        topic_pins_take(request->api->key, request->body, shard_of_request(request)->image, &request->arena);
    env_timer_init(&wait->retry, forward_retry_due, request);
    request->handler_state = wait;
    rpc_request_hold_back(request);
    rpc_request_run_on(request, shard_at(shard_of_request(request), 0)->env, forward_start);
}

void handle_forward(struct rpc_request *request)
{
    if (request->route->api->admit == NULL || request->route->api->admit(request)) {
        forward_and_amend(request, NULL, NULL);
    }
}
