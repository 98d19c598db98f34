/* One connection to the active controller. */
#include "controller/machine/forwarder.h"

#include "common/base/assert.h"
#include "common/rpc/client/forward.h"
#include "common/trace/trace.h"

#include <stdio.h>

#define FORWARDER_CONNECT_TIMEOUT_MS 2000
#define FORWARDER_RESPONSE_MAX ((uint32_t)64 * 1024 * 1024)

/* A request that waits for the connection; lives in its arena. */
struct forwarded {
    struct list link;
    struct rpc_request *request;
    void (*failed)(struct rpc_request *request, enum status why);
};

bool forwarder_has_passed(const struct rpc_request *request)
{
    const size_t size = sizeof(FORWARDER_CLIENT_ID) - 1;

    return request->client_id.size >= size && memcmp(request->client_id.data, FORWARDER_CLIENT_ID, size) == 0;
}

static void fail_waiting(struct forwarder *forwarder)
{
    struct list *link;

    while ((link = list_take_first(&forwarder->waiting)) != NULL) {
        const struct forwarded *forwarded = LIST_ENTRY(link, struct forwarded, link);

        forwarder->waiting_count--;
        forwarded->failed(forwarded->request, STATUS_NOT_LEADER);
    }
}

static void pass(struct forwarder *forwarder, struct rpc_request *request,
                 void (*failed)(struct rpc_request *request, enum status why))
{
    /* Another version could not say all that the request says. */
    if (rpc_client_version(forwarder->channel.client, request->api->key, request->version) != request->version) {
        failed(request, STATUS_NOT_LEADER);
        return;
    }
    rpc_forward(request, forwarder->channel.client, forwarder->options.timeout_ms, failed, NULL, NULL);
}

static void on_opened(void *context)
{
    struct forwarder *forwarder = context;
    struct list *link;

    while ((link = list_take_first(&forwarder->waiting)) != NULL) {
        const struct forwarded *forwarded = LIST_ENTRY(link, struct forwarded, link);

        forwarder->waiting_count--;
        pass(forwarder, forwarded->request, forwarded->failed);
    }
}

static void on_closed(void *context, enum rpc_channel_state was, enum status why)
{
    struct forwarder *forwarder = context;

    if (was != RPC_CHANNEL_CLOSING) {
        trace_info("forwarding_lost", T_INT("controller", forwarder->channel_target), T_STATUS("why", why));
        fail_waiting(forwarder);
    } else if (!list_empty(&forwarder->waiting)) {
        rpc_channel_connect(&forwarder->channel); /* they arrived for the new target while the old one was closing */
    }
}

static bool target_address(void *context, struct rpc_client_options *client)
{
    struct forwarder *forwarder = context;
    const struct quorum_voter *voter = quorum_reach(*forwarder->options.quorum, forwarder->target);

    ASSERT(voter != NULL); /* the quorum keeps a link to its leader */
    forwarder->channel_target = forwarder->target;
    client->host = voter->host;
    client->port = voter->port;
    client->tls = voter->tls;
    client->identity = voter->identity;
    return true;
}

void forwarder_init(struct forwarder *forwarder, struct env *env, const struct forwarder_options *options)
{
    const struct rpc_channel_options channel = {.client_id = forwarder->client_id,
                                                .connect_timeout_ms = FORWARDER_CONNECT_TIMEOUT_MS,
                                                .response_size_max = FORWARDER_RESPONSE_MAX,
                                                .address = target_address, .opened = on_opened, .closed = on_closed};

    *forwarder = (struct forwarder){.options = *options, .target = QUORUM_ID_UNKNOWN};
    snprintf(forwarder->client_id, sizeof(forwarder->client_id), FORWARDER_CLIENT_ID "%d", (int)options->id);
    list_init(&forwarder->waiting);
    rpc_channel_init(&forwarder->channel, env, &channel, forwarder);
}

void forwarder_aim(struct forwarder *forwarder, int32_t target)
{
    if (target == forwarder->target) {
        return;
    }
    forwarder->target = target;
    fail_waiting(forwarder);
    rpc_channel_close(&forwarder->channel);
}

void forwarder_pass(struct forwarder *forwarder, struct rpc_request *request,
                    void (*failed)(struct rpc_request *request, enum status why))
{
    struct forwarded *forwarded;

    if (forwarder->channel.stopped || forwarder->target == QUORUM_ID_UNKNOWN || forwarder_has_passed(request) ||
        forwarder->waiting_count >= forwarder->options.waiting_max) {
        failed(request, STATUS_NOT_LEADER);
        return;
    }
    if (rpc_channel_is_open(&forwarder->channel)) {
        pass(forwarder, request, failed);
        return;
    }
    forwarded = arena_need(&request->arena, 1, sizeof(*forwarded));
    forwarded->request = request;
    forwarded->failed = failed;
    list_append(&forwarder->waiting, &forwarded->link);
    forwarder->waiting_count++;
    rpc_channel_connect(&forwarder->channel);
}

void forwarder_close(struct forwarder *forwarder, void (*done)(void *context), void *context)
{
    forwarder_aim(forwarder, QUORUM_ID_UNKNOWN);
    rpc_channel_stop(&forwarder->channel, done, context);
}
