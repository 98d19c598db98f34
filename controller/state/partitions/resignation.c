/* See resignation.h. */
#include "controller/state/partitions/resignation.h"

#include "common/base/assert.h"
#include "common/base/ids.h"

bool resignation_of(const struct partition_image *partition, const struct partition_rules *rules, int32_t id,
                    struct partition_next *next)
{
    struct partition_rules clean = *rules;
    int16_t at = 0;

    while (at < partition->replica_count && partition->replicas[at] != id) {
        at++;
    }
    clean.election = ELECTION_ANY;
    /* The search for a successor starts after this replica. From the start of the list, two replicas that cannot open
     * their logs would elect each other and never a third. */
    for (int16_t step = 1; step < partition->replica_count; step++) {
        const int candidate = (at + step) % partition->replica_count;

        if (partition->leader != id && partition->leader != partition->replicas[candidate]) {
            continue;
        }
        partition_next_init(next, partition);
        clean.active = rules->active & UINT32_C(1) << candidate;
        next->isr_count = ids_without(next->isr, next->isr_count, id);
        partition_change(partition, &clean, next);
        if (next->leader >= 0 && !next->unclean) {
            ASSERT(next->leader != id);
            return true;
        }
    }
    return false;
}

/* An eligible replica can catch up with a full leader first, and so keep the writes with acks=1. */
static bool leader_must_resign(const struct partition_image *partition, enum directory_state state)
{
    return state == DIRECTORY_HUNG || (state == DIRECTORY_FULL && partition->isr_count > 1);
}

bool resignation_of_impaired(const struct partition_image *partition, const struct partition_rules *rules,
                             const enum directory_state *states, struct partition_next *next)
{
    for (int16_t at = 0; at < partition->replica_count; at++) {
        const int32_t id = partition->replicas[at];
        const bool leads = partition->leader == id;
        struct partition_rules successors = *rules;

        /* A recovering member stays: disks that were all full do not become healthy at the same moment. */
        if (states[at] < DIRECTORY_SLOW || !ids_have(partition->isr, partition->isr_count, id)) {
            continue;
        }
        successors.active &= leads ? replicas_fitter_than(partition, states, at) : UINT32_MAX;
        if ((replica_is_dispensable(partition, states, at, rules->min_isr) ||
             (leads && leader_must_resign(partition, states[at]))) &&
            resignation_of(partition, &successors, id, next)) {
            return true;
        }
    }
    return false;
}
