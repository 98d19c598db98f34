/* See transaction_request.h. */
#include "storage-node/server/shard/transaction_request.h"

#include "common/wire/error.h"

/* The first and the last back-off after CONCURRENT_TRANSACTIONS. It doubles with each retry. */
#define BACKOFF_NS (2 * NS_PER_MS)
#define BACKOFF_NS_MAX (64 * NS_PER_MS)

static void request_release(struct rpc_request *request)
{
    uint32_t *pending = request->handler_state;

    (*pending)--;
    if (*pending == 0) {
        rpc_request_complete(request);
    }
}

static void operation_finish(struct transaction_request *operation, int16_t error)
{
    const bool old_client = error == ERROR_PRODUCER_FENCED && operation->request->version < operation->fenced_version;

    operation->wait.error = old_client ? ERROR_INVALID_PRODUCER_EPOCH : error;
    operation->answered(operation);
    request_release(operation->request);
}

static void operation_send(struct transaction_request *operation)
{
    if (!coordinator_route(&operation->route)) {
        operation_finish(operation, ERROR_NOT_COORDINATOR);
    }
}

static void operation_locate(void *context)
{
    struct transaction_request *operation = context;

    operation->route.location =
        coordinator_location_find(operation->route.call.home->image, COORDINATOR_KEY_TRANSACTION, operation->id);
    operation_send(operation);
}

static void operation_got_producer_id(struct shard_call *call)
{
    struct transaction_request *operation = CONTAINER_OF(call, struct transaction_request, producer_id.call);

    if (operation->producer_id.id < 0) {
        operation_finish(operation, ERROR_COORDINATOR_LOAD_IN_PROGRESS); /* clients retry this */
        return;
    }
    operation->wait.fresh_id = operation->producer_id.id;
    operation_send(operation);
}

static void operation_returned(struct shard_call *call)
{
    struct transaction_request *operation = CONTAINER_OF(call, struct transaction_request, route.call);
    const int16_t error = operation->wait.error;

    if (error == ERROR_CONCURRENT_TRANSACTIONS && operation->retries && operation->backoff_ns <= BACKOFF_NS_MAX) {
        env_timer_start(call->home->env, &operation->timer, operation->backoff_ns);
        operation->backoff_ns *= 2;
    } else if (operation->wait.lacks_id) {
        operation->wait.lacks_id = false;
        producer_id_take(call->home, &operation->producer_id, operation_got_producer_id);
    } else {
        operation_finish(operation, error);
    }
}

static void operation_return(struct transaction_wait *wait)
{
    shard_call_return(&CONTAINER_OF(wait, struct transaction_request, wait)->route.call);
}

static void operation_arrived(struct coordinator_route *route, void *coordinator, int16_t error)
{
    struct transaction_request *operation = CONTAINER_OF(route, struct transaction_request, route);

    operation->wait.error = error;
    if (error != ERROR_NONE) {
        shard_call_return(&route->call);
    } else {
        operation->ask(operation, coordinator);
    }
}

void transaction_request_start(struct rpc_request *request, struct transaction_request *first)
{
    uint32_t *pending = arena_need(&request->arena, 1, sizeof(*pending));

    *pending = 1; /* an operation that fails at once must not complete the request before all have started */
    request->handler_state = pending;
    for (struct transaction_request *operation = first; operation != NULL; operation = operation->next) {
        operation->request = request;
        operation->route = (struct coordinator_route){
            .call = {.home = shard_of_request(request), .done = operation_returned}, .run = operation_arrived};
        operation->wait = (struct transaction_wait){
            .fresh_id = -1, .answered = operation_return, .producer = {.id = -1, .epoch = -1}};
        operation->backoff_ns = BACKOFF_NS;
        env_timer_init(&operation->timer, operation_locate, operation);
        (*pending)++;
        if (operation->id.size == 0) {
            operation_finish(operation, ERROR_INVALID_REQUEST);
        } else {
            operation_locate(operation);
        }
    }
    request_release(request);
}
