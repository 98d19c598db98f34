/* What has gathered for a node goes to it in one request. */
#include "storage-node/peer/peer_queue.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/rpc/client/client.h"
#include "common/trace/trace.h"

#define CONNECT_TIMEOUT_MS 3000
#define RESPONSE_SIZE_MAX (16U * 1024 * 1024)
#define REQUESTS_IN_FLIGHT THRESHOLD("errands.in_flight", ERRANDS_REQUESTS, 1, 2)
#define ARENA_MAX ((size_t)64 * 1024 * 1024)

struct errands_request {
    struct errands_node *node;
    struct list errands; /* that it carries; none: it is free */
    struct rpc_call call;
};

struct errands_node {
    struct errands *errands;
    struct list link;
    int32_t node_id;
    struct rpc_client *client; /* NULL: there is no connection */
    bool open;
    struct list waiting; /* of struct errand */
    struct errands_request requests[ERRANDS_REQUESTS];
    struct env_hook hook; /* sends what has gathered in the turn */
};

struct errands {
    struct errands_options options;
    struct image *image; /* NULL: none yet */
    struct list nodes;
    bool stopping;
};

/* Gives back a list of errands, which are not the node's any more. */
static void errands_return(struct errands *errands, struct list *list, const void *response, int16_t version)
{
    struct list returned;

    list_init(&returned);
    list_move_all(&returned, list);
    if (!list_empty(&returned)) {
        errands->options.answered(errands->options.context, &returned, response, version);
    }
}

static void errands_node_look(struct errands_node *node)
{
    env_at_turn_end(node->errands->options.env, &node->hook);
}

static void errands_opened(void *context, struct rpc_client *client)
{
    struct errands_node *node = context;

    (void)client;
    node->open = true;
    errands_node_look(node);
}

static void errands_closed(void *context, struct rpc_client *client, enum status why)
{
    struct errands_node *node = context;

    (void)client;
    (void)why;
    for (size_t i = 0; i < ERRANDS_REQUESTS; i++) {
        ASSERT(list_empty(&node->requests[i].errands));
    }
    node->client = NULL;
    node->open = false;
    /* Somebody else may have their part by now: who leads is looked up anew. */
    errands_return(node->errands, &node->waiting, NULL, 0);
    errands_node_look(node);
}

static const struct rpc_client_handler ERRANDS_HANDLER = {.opened = errands_opened, .closed = errands_closed};

static void errands_connect(struct errands_node *node)
{
    const struct errands_options *options = &node->errands->options;
    struct rpc_client_options client = {.client_id = options->client_id,
                                        .connect_timeout_ms = CONNECT_TIMEOUT_MS,
                                        .response_size_max = RESPONSE_SIZE_MAX};
    char host[PEER_HOST_MAX + 1];

    if (!peer_endpoint(node->errands->image, options->node_id, node->node_id, &options->way, host, &client)) {
        errands_return(node->errands, &node->waiting, NULL, 0);
        return;
    }
    node->client = rpc_client_open(options->env, &client, &ERRANDS_HANDLER, node);
}

static void errands_answered(struct rpc_call *call)
{
    struct errands_request *request = call->context;

    errands_return(request->node->errands, &request->errands, call->status == STATUS_OK ? call->response : NULL,
                   call->version);
    rpc_call_deinit(call);
    errands_node_look(request->node);
}

static void errands_ask(struct errands_node *node, struct errands_request *request)
{
    const struct errands_options *options = &node->errands->options;
    const int16_t version = rpc_client_version(node->client, options->api, options->version_max);
    struct arena arena;

    if (version < options->version_min) {
        errands_return(node->errands, &node->waiting, NULL, 0);
        return;
    }
    for (uint32_t i = 0; i < options->count_max && !list_empty(&node->waiting); i++) {
        list_append(&request->errands, list_take_first(&node->waiting));
    }
    arena_init(&arena, ARENA_MAX);
    rpc_call_init(&request->call, errands_answered, request);
    request->call.sender = LIST_ENTRY(request->errands.next, struct errand, link)->sender;
    rpc_client_call(node->client, &request->call, options->api, version,
                    options->write(options->context, &request->errands, version, &arena), options->timeout_ms);
    arena_deinit(&arena);
}

static void errands_node_free(struct errands_node *node)
{
    env_hook_cancel(&node->hook);
    list_remove(&node->link);
    memory_free(node);
}

static void errands_node_run(void *context)
{
    struct errands_node *node = context;

    if (node->errands->stopping) {
        if (node->client == NULL) {
            errands_node_free(node);
        }
        return;
    }
    if (list_empty(&node->waiting)) {
        return;
    }
    if (node->client == NULL) {
        errands_connect(node);
        return;
    }
    for (size_t i = 0; node->open && i < REQUESTS_IN_FLIGHT && !list_empty(&node->waiting); i++) {
        if (list_empty(&node->requests[i].errands)) {
            errands_ask(node, &node->requests[i]);
        }
    }
}

static struct errands_node *errands_node_find(struct errands *errands, int32_t node_id)
{
    struct errands_node *node;

    LIST_EACH(link, &errands->nodes)
    {
        node = LIST_ENTRY(link, struct errands_node, link);
        if (node->node_id == node_id) {
            return node;
        }
    }
    node = memory_alloc_zero(1, sizeof(*node));
    node->errands = errands;
    node->node_id = node_id;
    list_init(&node->waiting);
    for (size_t i = 0; i < ERRANDS_REQUESTS; i++) {
        node->requests[i].node = node;
        list_init(&node->requests[i].errands);
    }
    env_hook_init(&node->hook, errands_node_run, node);
    list_init(&node->link);
    list_append(&errands->nodes, &node->link);
    return node;
}

struct errands *errands_create(const struct errands_options *options)
{
    struct errands *errands = memory_alloc_zero(1, sizeof(*errands));

    errands->options = *options;
    list_init(&errands->nodes);
    return errands;
}

void errands_set_image(struct errands *errands, const struct image *image)
{
    image_unref(errands->image);
    errands->image = image_ref(image);
}

void errands_add(struct errands *errands, int32_t node_id, struct errand *errand)
{
    struct errands_node *node;

    ASSERT(!errands->stopping);
    node = errands_node_find(errands, node_id);
    list_remove(&errand->link);
    list_append(&node->waiting, &errand->link);
    errands_node_look(node);
}

void errands_stop(struct errands *errands)
{
    errands->stopping = true;
    LIST_EACH(link, &errands->nodes)
    {
        struct errands_node *node = LIST_ENTRY(link, struct errands_node, link);

        errands_return(errands, &node->waiting, NULL, 0);
        if (node->client != NULL) {
            rpc_client_close(node->client);
        }
        errands_node_look(node);
    }
}

bool errands_idle(const struct errands *errands)
{
    return list_empty(&errands->nodes);
}

void errands_destroy(struct errands *errands)
{
    ASSERT(errands_idle(errands));
    image_unref(errands->image);
    memory_free(errands);
}
