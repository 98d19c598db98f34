/* What a replica does about damage to its log (docs/decisions/0071-damage.md):
 *
 *   1. It leaves the ISR and the leadership, if another replica can lead.
 *   2. As a follower, it asks the leader to verify its own copy of the records from the damaged segment on.
 *   3. It reports lost records to the controllers, so that it is no eligible leader replica either.
 *   4. It truncates its log at the damaged segment, fetches the records again and rejoins the ISR.
 *
 * Without an intact leader the replica stops before step 3, and so discards nothing. */
#ifndef REPLICA_REPLICA_REPAIR_H
#define REPLICA_REPLICA_REPAIR_H

#include "storage-node/log/log_damage.h"

struct partition;
struct replica_set;

enum repair_state {
    REPAIR_WAITING,   /* the log is damaged; another replica leads or is about to, and is asked to verify its copy */
    REPAIR_NO_SOURCE, /* the log is damaged, and no intact replica is available */
    REPAIR_COPYING,   /* the replica fetches its damaged or lost records again, and is not in the ISR yet */
    /* The only replica has lost the end of its log, and continues without it. Reported until the node restarts. */
    REPAIR_LOST,
};

struct repair_report {
    enum repair_state state;
    struct log_damage damage;
};

/* Counters of a set, since the start of the process. */
struct repair_counts {
    uint64_t found;    /* replicas that were found damaged, and damaged aborted transaction indexes */
    uint64_t repaired; /* ... that are whole again */
};

/* Calls `each` for every replica of the set that is damaged or being repaired, in time proportional to their number. */
void replica_set_each_repair(const struct replica_set *set,
                             void (*each)(void *context, const struct partition *partition,
                                          const struct repair_report *report),
                             void *context);
struct repair_counts replica_set_repair_counts(const struct replica_set *set);

#endif
