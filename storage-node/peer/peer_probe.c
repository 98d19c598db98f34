/* See peer_probe.h. */
#include "storage-node/peer/peer_probe.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/rpc/client/channel.h"
#include "common/trace/trace.h"

#include <stdatomic.h>

/* The pause between two probes of a node, and between a sign of life and the next probe. */
#define PROBE_PAUSE_NS (200 * NS_PER_MS)
/* The most that the time between two questions adds to a silence. In a longer gap this loop may have stood still. */
#define PROBE_STEP_MAX_NS (2 * PEER_PROBE_POLL_NS)
#define PROBE_FORGET_NS (2 * NS_PER_SECOND)
/* An unanswered connection is replaced this long after the verdict: TCP's back-off would hide the node's return. */
#define PROBE_REPLACE_MS 2000
/* An unused connection is kept this long, so that repeated probes over a slow link need no handshakes. */
#define PROBE_LINGER_NS (30 * NS_PER_SECOND)
#define PROBE_RESPONSE_MAX (64U * 1024)

struct peer_probe {
    struct list link;
    struct peer_probes *probes;
    int32_t id;
    struct rpc_channel channel; /* opening it counts as a probe, because that exchanges ApiVersions */
    struct rpc_call call;
    bool calling;
    bool unanswered;     /* a probe was started since the last sign of life */
    bool silent;
    uint64_t began_ns;   /* with `unanswered`: since when */
    uint64_t silence_ns; /* with `unanswered`: for how long this loop has waited */
    uint64_t asked_ns;
    uint64_t next_ns;        /* no probe is started before this time */
    struct env_timer linger; /* frees the probe */
    char host[PEER_HOST_MAX + 1];
};

struct peer_probes {
    struct peer_probes_options options;
    struct list probes; /* of struct peer_probe */
    size_t count;       /* includes those that have left the list and are still closing */
    bool stopped;
};

static struct peer_probe *probe_find(const struct peer_probes *probes, int32_t id)
{
    LIST_EACH(link, &probes->probes)
    {
        struct peer_probe *probe = LIST_ENTRY(link, struct peer_probe, link);

        if (probe->id == id) {
            return probe;
        }
    }
    return NULL;
}

static void probe_forget(struct peer_probe *probe)
{
    probe->unanswered = false;
    probe->silent = false;
    probe->silence_ns = 0;
}

static void probe_alive(void *context)
{
    struct peer_probe *probe = context;

    if (probe->silent) {
        trace_info("node_responds", T_INT("node", probe->id));
    }
    probe_forget(probe);
    probe->next_ns = env_now_ns(probe->probes->options.env) + PROBE_PAUSE_NS;
}

static void probe_answered(struct rpc_call *call)
{
    struct peer_probe *probe = call->context;

    probe->calling = false;
    if (call->status == STATUS_OK) {
        probe_alive(probe);
    }
    rpc_call_deinit(call);
}

/* A failed attempt counts as silence only if it has not reached the node's process. A node that rejects the connection
 * or its credentials is running, and a local failure says nothing about it. */
static void probe_closed(void *context, enum rpc_channel_state was, enum status why)
{
    if (was == RPC_CHANNEL_CONNECTING && why != STATUS_TIMEOUT && why != STATUS_UNREACHABLE && why != STATUS_REFUSED &&
        why != STATUS_UNKNOWN_HOST) {
        probe_alive(context);
    }
}

static uint32_t probe_timeout_ms(const struct peer_probe *probe)
{
    return (uint32_t)(probe->probes->options.timeout_ns / NS_PER_MS) + PROBE_REPLACE_MS;
}

static bool probe_address(void *context, struct rpc_client_options *client)
{
    struct peer_probe *probe = context;
    const struct peer_probes_options *options = &probe->probes->options;

    client->connect_timeout_ms = probe_timeout_ms(probe);
    return peer_endpoint(*options->image, options->node_id, probe->id, options->network, probe->host, client);
}

static void probe_free(void *context)
{
    struct peer_probe *probe = context;

    probe->probes->count--;
    memory_free(probe);
}

static void probe_end(void *context)
{
    struct peer_probe *probe = context;

    list_remove(&probe->link);
    env_timer_stop(probe->probes->options.env, &probe->linger);
    rpc_channel_stop(&probe->channel, probe_free, probe);
}

static struct peer_probe *probe_create(struct peer_probes *probes, int32_t id)
{
    static const struct rpc_channel_options CHANNEL = {.client_id = PEER_PROBE_CLIENT_ID,
                                                       .response_size_max = PROBE_RESPONSE_MAX,
                                                       .address = probe_address,
                                                       .opened = probe_alive,
                                                       .closed = probe_closed};
    struct peer_probe *probe = memory_alloc_zero(1, sizeof(*probe));

    probe->probes = probes;
    probe->id = id;
    rpc_channel_init(&probe->channel, probes->options.env, &CHANNEL, probe);
    env_timer_init(&probe->linger, probe_end, probe);
    list_init(&probe->link);
    list_append(&probes->probes, &probe->link);
    probes->count++;
    return probe;
}

static void probe_send(struct peer_probe *probe)
{
    if (!rpc_channel_is_open(&probe->channel)) {
        rpc_channel_connect(&probe->channel);
    } else if (!probe->calling) {
        probe->calling = true;
        rpc_call_init(&probe->call, probe_answered, probe);
        rpc_client_ping(probe->channel.client, &probe->call, probe_timeout_ms(probe));
    }
    if (probe->channel.client != NULL) {
        probe->began_ns = probe->unanswered ? probe->began_ns : probe->asked_ns;
        probe->unanswered = true;
    } else {
        probe_forget(probe); /* it has no address */
    }
}

bool peer_probes_ask(struct peer_probes *probes, int32_t id)
{
    const struct peer_probes_options *options = &probes->options;
    const uint64_t now_ns = env_now_ns(options->env);

    if (probes->stopped || options->timeout_ns == 0) {
        return false;
    }
    struct peer_probe *probe = probe_find(probes, id);

    if (probe == NULL) {
        probe = probe_create(probes, id);
    } else if (probe->asked_ns == now_ns) {
        return probe->silent; /* thousands of partitions ask in one turn */
    }
    const uint64_t gap_ns = now_ns - probe->asked_ns;

    probe->asked_ns = now_ns;
    env_timer_start(options->env, &probe->linger, PROBE_LINGER_NS);
    if (gap_ns > PROBE_FORGET_NS) {
        probe_forget(probe);
    }
    if (probe->unanswered) {
        probe->silence_ns += gap_ns < PROBE_STEP_MAX_NS ? gap_ns : PROBE_STEP_MAX_NS;
    }
    /* The handshakes over a slow link may take longer than the timeout, so only the present step counts. */
    if (probe->channel.state == RPC_CHANNEL_CONNECTING) {
        const uint64_t step_ns = now_ns - rpc_client_progress_ns(probe->channel.client);

        probe->silence_ns = step_ns < probe->silence_ns ? step_ns : probe->silence_ns;
    }
    if (now_ns >= probe->next_ns) {
        probe->next_ns = now_ns + PROBE_PAUSE_NS;
        probe_send(probe);
    }
    if (!probe->silent && probe->silence_ns >= options->timeout_ns &&
        atomic_load(options->controller_heard_ns) > probe->began_ns + PROBE_PAUSE_NS) {
        probe->silent = true;
        trace_warn("node_silent", T_INT("node", id), T_UINT("ms", probe->silence_ns / NS_PER_MS));
    }
    return probe->silent;
}

void peer_suspects_set(struct peer_suspects *suspects, const int32_t *ids, int32_t count)
{
    int32_t copied = 0;

    for (; copied < count && copied < PEER_SUSPECTS_MAX; copied++) {
        atomic_store(&suspects->ids[copied], ids[copied]);
    }
    atomic_store(&suspects->count, copied);
}

bool peer_probes_is_suspect(const struct peer_probes *probes, int32_t id)
{
    const struct peer_suspects *suspects = probes->options.suspects;

    for (int32_t i = 0; i < atomic_load(&suspects->count); i++) {
        if (atomic_load(&suspects->ids[i]) == id) {
            return true;
        }
    }
    return false;
}

void peer_probes_heard(struct peer_probes *probes, int32_t id)
{
    struct peer_probe *probe = probe_find(probes, id);

    if (probe != NULL) {
        probe_alive(probe);
    }
}

struct peer_probes *peer_probes_create(const struct peer_probes_options *options)
{
    struct peer_probes *probes = memory_alloc_zero(1, sizeof(*probes));

    probes->options = *options;
    list_init(&probes->probes);
    return probes;
}

void peer_probes_stop(struct peer_probes *probes)
{
    struct list *link;

    probes->stopped = true;
    while ((link = list_take_first(&probes->probes)) != NULL) {
        probe_end(LIST_ENTRY(link, struct peer_probe, link));
    }
}

bool peer_probes_idle(const struct peer_probes *probes)
{
    return probes->count == 0;
}

void peer_probes_destroy(struct peer_probes *probes)
{
    ASSERT(peer_probes_idle(probes));
    memory_free(probes);
}
