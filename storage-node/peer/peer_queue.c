/* See peer_queue.h. */
#include "storage-node/peer/peer_queue.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/rpc/client/client.h"
#include "common/trace/trace.h"

#define CONNECT_TIMEOUT_MS 3000
#define RESPONSE_SIZE_MAX (16U * 1024 * 1024)
#define REQUESTS_IN_FLIGHT THRESHOLD("errands.in_flight", PEER_QUEUE_IN_FLIGHT_MAX, 1, 2)
#define ARENA_MAX ((size_t)64 * 1024 * 1024)

struct peer_queue_request {
    struct peer_queue_node *node;
    struct list errands; /* the items of the request; empty: the slot is free */
    struct rpc_call call;
};

struct peer_queue_node {
    struct peer_queue *errands;
    struct list link;
    int32_t node_id;
    struct rpc_client *client; /* NULL: there is no connection */
    bool open;
    struct list waiting; /* of struct peer_queue_item */
    struct peer_queue_request requests[PEER_QUEUE_IN_FLIGHT_MAX];
    struct env_hook hook; /* sends the items of a loop iteration at its end */
};

struct peer_queue {
    struct peer_queue_options options;
    struct image *image; /* NULL: none yet */
    struct list nodes;
    bool stopping;
};

/* Passes the items of `list` to `answered`. They are unlinked from it first. */
static void peer_queue_return(struct peer_queue *errands, struct list *list, const void *response, int16_t version)
{
    struct list returned;

    list_init(&returned);
    list_move_all(&returned, list);
    if (!list_empty(&returned)) {
        errands->options.answered(errands->options.context, &returned, response, version);
    }
}

static void peer_queue_node_look(struct peer_queue_node *node)
{
    env_at_turn_end(node->errands->options.env, &node->hook);
}

static void peer_queue_opened(void *context, struct rpc_client *client)
{
    struct peer_queue_node *node = context;

    (void)client;
    node->open = true;
    peer_queue_node_look(node);
}

static void peer_queue_closed(void *context, struct rpc_client *client, enum status why)
{
    struct peer_queue_node *node = context;

    (void)client;
    (void)why;
    for (size_t i = 0; i < PEER_QUEUE_IN_FLIGHT_MAX; i++) {
        ASSERT(list_empty(&node->requests[i].errands));
    }
    node->client = NULL;
    node->open = false;
    /* Another node may lead the items' partitions by now, so return them to their owner for a new look-up. */
    peer_queue_return(node->errands, &node->waiting, NULL, 0);
    peer_queue_node_look(node);
}

static const struct rpc_client_handler ERRANDS_HANDLER = {.opened = peer_queue_opened, .closed = peer_queue_closed};

static void peer_queue_connect(struct peer_queue_node *node)
{
    const struct peer_queue_options *options = &node->errands->options;
    struct rpc_client_options client = {.client_id = options->client_id,
                                        .connect_timeout_ms = CONNECT_TIMEOUT_MS,
                                        .response_size_max = RESPONSE_SIZE_MAX};
    char host[PEER_HOST_MAX + 1];

    if (!peer_endpoint(node->errands->image, options->node_id, node->node_id, &options->way, host, &client)) {
        peer_queue_return(node->errands, &node->waiting, NULL, 0);
        return;
    }
    node->client = rpc_client_open(options->env, &client, &ERRANDS_HANDLER, node);
}

static void peer_queue_answered(struct rpc_call *call)
{
    struct peer_queue_request *request = call->context;

    peer_queue_return(request->node->errands, &request->errands, call->status == STATUS_OK ? call->response : NULL,
                      call->version);
    rpc_call_deinit(call);
    peer_queue_node_look(request->node);
}

static void peer_queue_ask(struct peer_queue_node *node, struct peer_queue_request *request)
{
    const struct peer_queue_options *options = &node->errands->options;
    const int16_t version = rpc_client_version(node->client, options->api, options->version_max);
    struct arena arena;

    if (version < options->version_min) {
        peer_queue_return(node->errands, &node->waiting, NULL, 0);
        return;
    }
    for (uint32_t i = 0; i < options->count_max && !list_empty(&node->waiting); i++) {
        list_append(&request->errands, list_take_first(&node->waiting));
    }
    arena_init(&arena, ARENA_MAX);
    rpc_call_init(&request->call, peer_queue_answered, request);
    request->call.sender = LIST_ENTRY(request->errands.next, struct peer_queue_item, link)->sender;
    rpc_client_call(node->client, &request->call, options->api, version,
                    options->write(options->context, &request->errands, version, &arena), options->timeout_ms);
    arena_deinit(&arena);
}

static void peer_queue_node_free(struct peer_queue_node *node)
{
    env_hook_cancel(&node->hook);
    list_remove(&node->link);
    memory_free(node);
}

static void peer_queue_node_run(void *context)
{
    struct peer_queue_node *node = context;

    if (node->errands->stopping) {
        if (node->client == NULL) {
            peer_queue_node_free(node);
        }
        return;
    }
    if (list_empty(&node->waiting)) {
        return;
    }
    if (node->client == NULL) {
        peer_queue_connect(node);
        return;
    }
    for (size_t i = 0; node->open && i < REQUESTS_IN_FLIGHT && !list_empty(&node->waiting); i++) {
        if (list_empty(&node->requests[i].errands)) {
            peer_queue_ask(node, &node->requests[i]);
        }
    }
}

static struct peer_queue_node *peer_queue_node_find(struct peer_queue *errands, int32_t node_id)
{
    struct peer_queue_node *node;

    LIST_EACH(link, &errands->nodes)
    {
        node = LIST_ENTRY(link, struct peer_queue_node, link);
        if (node->node_id == node_id) {
            return node;
        }
    }
    node = memory_alloc_zero(1, sizeof(*node));
    node->errands = errands;
    node->node_id = node_id;
    list_init(&node->waiting);
    for (size_t i = 0; i < PEER_QUEUE_IN_FLIGHT_MAX; i++) {
        node->requests[i].node = node;
        list_init(&node->requests[i].errands);
    }
    env_hook_init(&node->hook, peer_queue_node_run, node);
    list_init(&node->link);
    list_append(&errands->nodes, &node->link);
    return node;
}

struct peer_queue *peer_queue_create(const struct peer_queue_options *options)
{
    struct peer_queue *errands = memory_alloc_zero(1, sizeof(*errands));

    errands->options = *options;
    list_init(&errands->nodes);
    return errands;
}

void peer_queue_set_image(struct peer_queue *errands, const struct image *image)
{
    image_unref(errands->image);
    errands->image = image_ref(image);
}

void peer_queue_add(struct peer_queue *errands, int32_t node_id, struct peer_queue_item *errand)
{
    struct peer_queue_node *node;

    ASSERT(!errands->stopping);
    node = peer_queue_node_find(errands, node_id);
    list_remove(&errand->link);
    list_append(&node->waiting, &errand->link);
    peer_queue_node_look(node);
}

void peer_queue_stop(struct peer_queue *errands)
{
    errands->stopping = true;
    LIST_EACH(link, &errands->nodes)
    {
        struct peer_queue_node *node = LIST_ENTRY(link, struct peer_queue_node, link);

        peer_queue_return(errands, &node->waiting, NULL, 0);
        if (node->client != NULL) {
            rpc_client_close(node->client);
        }
        peer_queue_node_look(node);
    }
}

bool peer_queue_idle(const struct peer_queue *errands)
{
    return list_empty(&errands->nodes);
}

void peer_queue_destroy(struct peer_queue *errands)
{
    ASSERT(peer_queue_idle(errands));
    image_unref(errands->image);
    memory_free(errands);
}
