/* Who could lead, as nodes and their directories come and go, and the elections that follow for all partitions of a
 * node. What becomes of one partition is partition_change's. */
#ifndef STATE_ELECTION_H
#define STATE_ELECTION_H

#include "common/base/threshold.h"
#include "controller/state/decision.h"
#include "controller/state/partitions/partition_change.h"
#include "controller/state/partitions/partition_walk.h"

/* A node as it will be when the decision is committed; all others are as the image says. */
struct election_node {
    int32_t id;
    bool active;                 /* registered, not fenced, not leaving */
    bool stopping;               /* its controlled shutdown has begun */
    bool lost;                   /* its logs may lack what they had in the system's cache alone */
    bool unsynced;               /* with `lost`: so may the logs whose class is fsync now */
    const struct uuid *log_dirs; /* the directories that are online, or `lost`: that it has now; borrowed */
    int32_t log_dir_count;
    int32_t outdated_dir_count;
    const struct uuid *outdated_dirs; /* with `lost`: older copies, which lack records of every class; borrowed */
};

/* The replicas that could lead, as bits of partition_rules.active. `node` may be NULL. */
uint32_t election_active(const struct image *image, const struct election_node *node,
                         const struct partition_next *partition);
/* The rules of the topic's partitions, without `active` and `lost`: its configs and the cluster's features decide.
 * NULL: of topics that have no configs of their own. */
struct partition_rules election_rules(const struct decision *decision, const struct topic_image *topic);
/* Sets `longest` of the rules where an unclean election needs it, and the decision has what replicas have told of their
 * logs. False: some will soon, and the partition waits for them. */
bool election_knows_longest(const struct decision *decision, struct uuid topic_id, int32_t index,
                            const struct partition_image *partition, const struct partition_next *next,
                            struct partition_rules *rules);
/* What decision.elections_max is, so that nobody waits long behind one entry of the log; and what the record of one
 * partition may take there, by which it is less if entries are small. */
#define ELECTION_PARTITIONS_MAX THRESHOLD("controller.elections_per_entry", 2000, 1, 4)
#define ELECTION_RECORD_BYTES 400

/* Adds the records for the first partitions of `node`, within the limits of partition_walk_continue. False: some may
 * remain, for election_continue. That a node is `lost` cannot be read from the image later, so then only elections_max
 * ends the search. */
bool election_for_node(const struct decision *decision, const struct election_node *node);
/* False if election_continue would find nothing. Takes time in proportion to the nodes. */
bool election_is_due(const struct image *image);
/* Adds the records for the walk's next partitions that lack a leader, or count on a replica that the image shows as
 * unavailable. Without eligible leader replicas, a partition needs a walk for each such replica. */
void election_continue(const struct decision *decision, struct partition_walk *walk);
/* Adds the records for the walk's next partitions in which an impaired replica steps back, one in each. */
void election_resign_impaired(const struct decision *decision, struct partition_walk *walk);

#endif
