/* See replica_power_loss.h. */
#include "storage-node/replica/set/replica_power_loss.h"

#include "common/base/ids.h"
#include "common/base/memory.h"
#include "common/trace/trace.h"
#include "storage-node/replica/set/replica_set.h"

struct power_loss {
    struct list link; /* in the set's `power_losses` once the replica has led, oldest first */
    const struct partition *partition;
    int64_t end;
    uint64_t led_ns;
};

void replica_power_loss_begin(struct partition *partition, int64_t end)
{
    replica_power_loss_forget(partition);
    partition->power_loss = memory_alloc(sizeof(*partition->power_loss));
    *partition->power_loss = (struct power_loss){.partition = partition, .end = end};
    list_init(&partition->power_loss->link);
}

void replica_power_loss_forget(struct partition *partition)
{
    if (partition->power_loss != NULL) {
        list_remove(&partition->power_loss->link);
        memory_free(partition->power_loss);
        partition->power_loss = NULL;
    }
}

/* The registration has removed the replica from the ISR, so as a follower it is there only if it has joined again. It
 * may learn of that together with its election, or before the leader's response; either sign is enough. */
static bool power_loss_is_made_up(const struct partition *partition)
{
    const struct partition_role *role = &partition->role;

    return partition_has_caught_up(partition) || (role->leader_id >= 0 && !partition_is_elected(partition) &&
                                                  ids_have(role->isr, role->isr_count, partition->host->node_id));
}

void replica_power_loss_inspect(struct partition *partition)
{
    struct power_loss *loss = partition->power_loss;
    struct replica_set *set = partition->set;

    if (loss == NULL || !list_empty(&loss->link) || set->unregistered) {
        return;
    }
    /* A mirror copies lost records from its source again. */
    if (partition->role.mirror.active || power_loss_is_made_up(partition)) {
        replica_power_loss_forget(partition);
    } else if (partition_is_elected(partition)) {
        loss->led_ns = env_now_ns(set->env);
        list_append(&set->power_losses, &loss->link);
        trace_warn("unsynced_records_lost", T_TEXT("topic", partition->topic->name),
                   T_INT("partition", partition->index), T_INT("from", loss->end));
    }
}

const struct partition *replica_power_loss_find(const struct replica_set *set, int64_t *offset)
{
    if (list_empty(&set->power_losses)) {
        return NULL;
    }
    const struct power_loss *newest = LIST_ENTRY(set->power_losses.previous, struct power_loss, link);

    *offset = newest->end;
    return env_now_ns(set->env) - newest->led_ns < POWER_LOSS_REPORTED_NS ? newest->partition : NULL;
}
