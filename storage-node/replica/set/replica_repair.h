/* What a replica does about damage to its log (docs/decisions/0071-damage.md):
 *
 *   1. It gives up the leadership if another replica can lead. It keeps following until the ISR can spare it.
 *   2. As a follower, it asks the leader to verify its own copy of the records from the damaged segment on.
 *   3. It asks the controllers to record a loss, so that it is no eligible leader replica either (discard_rules.h).
 *   4. It truncates its log at the damaged segment, fetches the records again and rejoins the ISR.
 *
 * Without an intact leader the replica stops before step 3, and so discards nothing. */
#ifndef REPLICA_REPLICA_REPAIR_H
#define REPLICA_REPLICA_REPAIR_H

#include "storage-node/log/log_damage.h"

struct partition;
struct replica_set;

enum repair_state {
    REPAIR_WAITING,   /* the log is damaged; the ISR cannot spare the replica yet, or the leader verifies its copy */
    REPAIR_NO_SOURCE, /* the log is damaged, and no intact replica is available */
    REPAIR_COPYING,   /* the replica fetches its damaged or lost records again, and is not in the ISR yet */
    /* The replica has lost the start or the end of its log, and no other had it. Reported until the node restarts. */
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
/* These log directories, by directory_bit, are older copies. The first call for each reports REPAIR_LOST for its
 * partitions with one replica, although they may have had no writes since the copy. */
void replica_set_note_outdated(struct replica_set *set, uint64_t directories);

/* What a leader says of its own copy. The values are part of the wire format. */
enum source_verdict { SOURCE_NOT_YET = 0, SOURCE_INTACT = 1, SOURCE_DAMAGED = 2 };

/* On an online leader: begins or continues to verify the records from `from` on for a damaged follower,
 * which repeats the question. SOURCE_INTACT is returned once for each verification. */
enum source_verdict replica_repair_ask_leader(struct partition *partition, int32_t follower_id, int64_t from);
/* On an online follower: whether its log is damaged, and its fetches ask for the leader's verdict (step 2). */
bool replica_repair_is_due(const struct partition *partition);
/* On a damaged follower that cannot follow its present leader without a repair. */
void replica_repair_demand(struct partition *partition);
/* On a damaged follower: whether the verdict of its current leader lets it go on to step 3. */
bool replica_repair_may_discard(struct partition *partition, enum source_verdict verdict);

/* The rest is for the set. Acts on what the log knows of damage. True: call again in about a second. */
bool replica_repair_review(struct partition *partition);
/* The callback of partition_log_watch_damage; `context` is the partition. */
void replica_repair_on_damage(void *context);
/* The replica has lost or is discarding the records from `end` on, and had those below `known_end`. */
void replica_repair_note_loss(struct partition *partition, int64_t end, int64_t known_end);
/* The leader has given up the records between `from` and its log start offset. */
void replica_repair_note_skipped(struct partition *partition, int64_t from);
/* The partition is closed, or the set stops. */
void replica_repair_end(struct partition *partition);

#endif
