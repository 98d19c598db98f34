/* See disconnected_nodes.h. */
#include "storage-node/peer/disconnected_nodes.h"

#define LOST_NS NS_PER_SECOND
#define FENCED_LISTED_NS (3 * NS_PER_SECOND)

void disconnected_nodes_add(struct disconnected_nodes *lost, int64_t epoch, struct env *env)
{
    struct disconnected_node *slot = &lost->slots[(uint64_t)epoch % DISCONNECTED_NODES_SLOTS];

    atomic_store(&slot->until_ns, env_clock_ns(env) + LOST_NS);
    atomic_store(&slot->epoch, epoch);
}

void disconnected_nodes_remove(struct disconnected_nodes *lost, int64_t epoch)
{
    int64_t expected = epoch;

    (void)atomic_compare_exchange_strong(&lost->slots[(uint64_t)epoch % DISCONNECTED_NODES_SLOTS].epoch, &expected, 0);
}

bool disconnected_nodes_has(const struct disconnected_nodes *lost, int64_t epoch, struct env *env)
{
    const struct disconnected_node *slot = &lost->slots[(uint64_t)epoch % DISCONNECTED_NODES_SLOTS];

    return epoch > 0 && atomic_load(&slot->epoch) == epoch && env_clock_ns(env) < atomic_load(&slot->until_ns);
}

void disconnected_nodes_add_fenced(struct disconnected_nodes *lost, int32_t id, struct env *env)
{
    struct fenced_node *slot = &lost->fenced[(uint32_t)id % DISCONNECTED_NODES_SLOTS];

    atomic_store(&slot->id, id);
    atomic_store(&slot->until_ns, env_clock_ns(env) + FENCED_LISTED_NS);
}

bool disconnected_nodes_just_fenced(const struct disconnected_nodes *lost, int32_t id, struct env *env)
{
    const struct fenced_node *slot = &lost->fenced[(uint32_t)id % DISCONNECTED_NODES_SLOTS];

    return atomic_load(&slot->id) == id && env_clock_ns(env) < atomic_load(&slot->until_ns);
}
