/* The limits that all loops of a node share: memory and connections. */
#include "common/base/integers.h"
#include "storage-node/node/node_private.h"

_Static_assert(NODE_LOOPS_MAX <= REPLICA_LOOPS_MAX, "every loop must be able to wait for a compaction permit");

#define HELD_BYTES_MIN (INT64_C(64) << 20)
/* With little memory, that minimum is one part in so many of it. */
#define HELD_MEMORY_DIVISOR 8
#define SESSION_PARTITIONS_MAX 1000000
/* Segment files have 40 %. The rest is for outgoing connections, directories, and files that are open for a moment. */
#define DESCRIPTORS_FOR_CLIENTS_PERCENT 50
#define DESCRIPTORS_FOR_PEERS_PERCENT 5
/* What a loop of another node may open beside its replica fetchers: for probes, transaction markers and verification,
 * relayed records, share groups' state and dead letters. */
#define PEER_CONNECTIONS_PER_LOOP 6

/* Waiting requests may take as much as incoming ones, but at least `minimum` if the memory allows it. */
static int64_t held_bytes(const struct node *node, int64_t minimum)
{
    return int64_max(config_int64(node->options.config, "queued.max.request.bytes"),
                     machine_memory_share(node->options.memory_limit, minimum, HELD_MEMORY_DIVISOR));
}

size_t node_held_bytes_per_loop(const struct node *node)
{
    const uint32_t loops = node->service.shard_count;

    return (size_t)held_bytes(node, HELD_BYTES_MIN / 2 * loops) / loops;
}

void node_init_budgets(struct node *node)
{
    const struct config *config = node->options.config;
    const uint32_t loops = node->service.shard_count;
    const int64_t queued = config_int64(config, "queued.max.request.bytes");
    struct service_budgets *budgets = &node->service.budgets;

    loop_budget_init(&budgets->received, (size_t)queued, loops);
    loop_budget_init(&budgets->held, (size_t)held_bytes(node, HELD_BYTES_MIN), loops);
    loop_budget_init(&budgets->session_slots, (size_t)config_int64(config, "max.incremental.fetch.session.cache.slots"),
                     loops);
    loop_budget_init(&budgets->session_partitions, SESSION_PARTITIONS_MAX, loops);
    loop_budget_init(&budgets->producers, replica_producers_max(node->options.memory_limit, loops) * loops, loops);
    loop_budget_init(&budgets->remote_cache, (size_t)config_int64(config, "remote.cache.bytes"), loops);
}

void node_tune_gate(struct node *node, int64_t connections, int64_t connections_per_address)
{
    const int64_t allowed = (int64_t)(node->options.descriptor_limit * DESCRIPTORS_FOR_CLIENTS_PERCENT / 100);

    node->gate.places_max = (uint32_t)(connections < allowed ? connections : allowed);
    node->gate.places_limit =
        connections <= allowed ? "max.connections" : "half of the open file limit (ulimit -n, LimitNOFILE)";
    node->gate.places_per_address_max =
        connections_per_address >= INT32_MAX ? UINT32_MAX : (uint32_t)connections_per_address;
}

/* The metadata does not say how many loops a node has. */
void node_reserve_connections(struct node *node, const struct image *image)
{
    const uint64_t sockets =
        node->options.descriptor_limit * (DESCRIPTORS_FOR_CLIENTS_PERCENT + DESCRIPTORS_FOR_PEERS_PERCENT) / 100;
    int64_t needed = 0;

    for (size_t i = 0; i < image_broker_count(image); i++) {
        const struct broker_image *broker = image_broker_at(image, i);

        if (broker->id != node->id) {
            needed += (int64_t)NODE_LOOPS_MAX * (broker->log_dir_count + PEER_CONNECTIONS_PER_LOOP);
        }
    }
    node->gate.reserved_max =
        (uint32_t)int64_max(RPC_PLACES_RESERVED, int64_min(needed, (int64_t)sockets - node->gate.places_max));
}
