/* What the node does when it hears the controller, or when the controller or another node may be silent. */
#include "common/base/memory.h"
#include "common/rpc/client/channel.h"
#include "common/rpc/server/server.h"
#include "common/trace/trace.h"
#include "storage-node/cluster/alter_partition_sender.h"
#include "storage-node/cluster/directory_watch.h"
#include "storage-node/cluster/stall_watch.h"
#include "storage-node/node/node_private.h"
#include "storage-node/peer/peer_probe.h"
#include "wire/broker_heartbeat.h"

/* The nodes that the controller knows to be running. */
struct stalled_nodes {
    int32_t count;
    int32_t ids[];
};

bool node_probe(void *context, int32_t id)
{
    const struct node *node = context;

    return peer_probes_ask(node->service.shards[0].replicas.host.probes, id);
}

static void shard_hear_stalled(struct shard *shard, struct broadcast *broadcast)
{
    const struct stalled_nodes *stalled = broadcast->context;

    for (int32_t i = 0; i < stalled->count; i++) {
        peer_probes_heard(shard->replicas.host.probes, stalled->ids[i]);
    }
    broadcast_done(shard, broadcast);
}

static void stalled_nodes_free(struct broadcast *broadcast)
{
    memory_free(broadcast->context);
    broadcast_destroy(broadcast);
}

static void shard_prompt_consumers(struct shard *shard, struct broadcast *broadcast)
{
    rpc_server_mark_metadata_stale(shard->server);
    broadcast_done(shard, broadcast);
}

/* The clients must get metadata with the new leaders, so the node waits for that first. */
static void node_hear_of_silence(struct node *node, int64_t offset)
{
    if (offset > node->silence_offset && node->image != NULL && image_offset(node->image) >= offset &&
        !node->stop_round_started) {
        node->silence_offset = offset;
        trace_info("consumers_prompted", T_INT("metadata_offset", offset));
        shard_broadcast(&node->service, shard_prompt_consumers, broadcast_destroy, NULL);
    }
}

void node_heard_controller(void *context, const struct broker_heartbeat_response *response)
{
    struct node *node = context;
    const struct controller_link *link = node->service.link;

    if (response->stalled_nodes_count > 0 && !node->stop_round_started) {
        const size_t size = (size_t)response->stalled_nodes_count * sizeof(*response->stalled_nodes);
        struct stalled_nodes *stalled = memory_alloc(sizeof(*stalled) + size);

        stalled->count = response->stalled_nodes_count;
        memcpy(stalled->ids, response->stalled_nodes, size);
        shard_broadcast(&node->service, shard_hear_stalled, stalled_nodes_free, stalled);
    }
    node_hear_of_silence(node, response->silence_offset);
    if (node->stall_watch != NULL) {
        stall_watch_set_controller(node->stall_watch, response->pace_ms > 0 ? controller_link_active(link) : NULL,
                                   controller_link_broker_epoch(link));
        stall_watch_set_fallback(node->stall_watch, controller_link_active(link), controller_link_broker_epoch(link));
    }
    peer_suspects_set(&node->service.suspects, response->suspects, response->suspects_count);
    atomic_store(&node->service.controller_heard_ns, env_now_ns(node->env));
}

/* A silent controller closes no connection, so the next ISR change would go to it and wait for its timeout. */
void node_left_controller(void *context)
{
    const struct node *node = context;

    if (node->alter_partition_sender != NULL) {
        rpc_channel_close(alter_partition_sender_channel(node->alter_partition_sender));
    }
    if (node->stall_watch != NULL) {
        stall_watch_set_controller(node->stall_watch, NULL, -1);
        stall_watch_set_fallback(node->stall_watch, NULL, -1);
    }
}

bool node_is_blocked(const struct node *node)
{
    return node->stall_watch != NULL && stall_watch_is_blocked(node->stall_watch);
}

void node_report_disks(void *context, struct arena *arena, struct broker_heartbeat_request *request)
{
    const struct node *node = context;

    if (node->directory_watch != NULL) {
        directory_watch_report(node->directory_watch, arena, request);
    }
    request->blocked = node_is_blocked(node);
}

static bool node_paused_lately(const struct service *service, uint64_t now_ns)
{
    return stall_watch_paused_lately(CONTAINER_OF(service, struct node, service)->stall_watch, now_ns);
}

void node_create_watch(struct node *node)
{
    const struct node_options *options = &node->options;

    if (options->watch_env != NULL) {
        node_watch_directories(node);
        node->stall_watch =
            stall_watch_create(options->watch_env, options->envs, options->env_count, node->id, node->directory_watch);
        node->service.paused_lately = node_paused_lately;
    }
}
