/* Plans partition reassignments. No I/O, and deterministic: ties go to the node or partition that was added first.
 *
 * A plan reassigns as few replicas as its goal needs. A new replica goes to a usable node that does not host the
 * partition yet, in a rack that does not either if there is one, and among those to the node with the fewest replicas.
 *
 * To use it: init, add all nodes, add the partitions, apply one or more goals (empty, replicas, balance), and read the
 * rows that are `changed`. The balancer's goals are in goals.h; they also use the disk and load fields, which the
 * caller sets after it has added a node or a partition. */
#ifndef BALANCE_PLAN_H
#define BALANCE_PLAN_H

#include "common/base/bytes.h"
#include "common/base/map.h"

#define REASSIGNMENT_REPLICAS_MAX 32

struct reassignment_node {
    int32_t id;
    struct string rack; /* empty: none */
    int64_t replicas;   /* including those that the plan assigns to it */
    bool usable;        /* it may receive replicas */
    bool dead;          /* its replicas are to be replaced */
    int64_t disk_total; /* bytes; 0: unknown, and taken to have room */
    int64_t disk_used;  /* including the replicas that the plan assigns to it */
};

struct reassignment_row {
    struct string topic;
    int32_t partition;
    int32_t count;
    int32_t replicas[REASSIGNMENT_REPLICAS_MAX]; /* the preferred leader first */
    bool changed;
    bool may_heal;    /* the balancer may replace its dead replicas */
    bool may_balance; /* the balancer may change it for any other reason */
    int64_t size;     /* bytes of one replica */
    float bytes_in;   /* per second, from producers */
    float bytes_out;  /* per second, to consumers */
};

struct reassignment_plan {
    struct reassignment_node *nodes;
    size_t node_count;
    struct reassignment_row *rows; /* one for each partition */
    size_t row_count;
    struct map nodes_by_id;
    double disk_limit; /* the fraction of a node's disks that new replicas may fill; initially 1 */
};

/* A reassignment in progress. */
struct reassignment_in_progress {
    struct string topic;
    int32_t partition;
    const int32_t *removing; /* the replicas that it removes when it completes */
    int32_t removing_count;
    int32_t replica_count; /* with those that it adds and removes; a row with another count is from another time */
};

/* Allocates for so many nodes and partitions; the caller adds no more than that. */
void reassignment_plan_init(struct reassignment_plan *plan, size_t nodes_max, size_t partitions_max);
void reassignment_plan_deinit(struct reassignment_plan *plan);
/* Borrows `rack` for the life of the plan. */
void reassignment_plan_add_node(struct reassignment_plan *plan, int32_t id, struct string rack, bool usable);
/* Borrows `topic` for the life of the plan. Replicas beyond REASSIGNMENT_REPLICAS_MAX are ignored. */
void reassignment_plan_add_partition(struct reassignment_plan *plan, struct string topic, int32_t partition,
                                     const int32_t *replicas, int32_t count);
/* Metadata lists both the old and the new replicas of a partition that is being reassigned. Removes the old ones from a
 * plan that has no changes yet, so that it starts from the targets; that counts as no change. */
void reassignment_plan_assume_finished(struct reassignment_plan *plan, const struct reassignment_in_progress *running,
                                       size_t count);

/* The building blocks of goals. `at` is the position of a replica in its row. */

/* NULL: the node was not added. */
struct reassignment_node *reassignment_plan_node(const struct reassignment_plan *plan, int32_t id);
/* Whether a replica other than the one at `at` is in the node's rack. */
bool reassignment_rack_taken(const struct reassignment_plan *plan, const struct reassignment_row *row, int32_t at,
                             const struct reassignment_node *node);
/* Whether the node is usable, has no replica of the row, and with one stays within `limit` of its disks. */
bool reassignment_node_accepts(const struct reassignment_node *node, const struct reassignment_row *row, double limit);
/* The best node for the replica at `at`, or for an additional one if that is -1. NULL: no node accepts it. */
struct reassignment_node *reassignment_choose_node(const struct reassignment_plan *plan,
                                                   const struct reassignment_row *row, int32_t at);
/* Moves the replica at `at` to `node`. */
void reassignment_replace(const struct reassignment_plan *plan, struct reassignment_row *row, int32_t at,
                          struct reassignment_node *node);

/* Whether the node was added or has replicas. */
bool reassignment_plan_knows(const struct reassignment_plan *plan, int32_t node);
/* Reassigns all replicas of the node. False if no node can take one of them; the others are still planned. */
bool reassignment_plan_empty(struct reassignment_plan *plan, int32_t node);
/* Gives each partition `count` replicas. False if there are too few usable nodes for one of them. */
bool reassignment_plan_replicas(struct reassignment_plan *plan, int32_t count);
/* Evens out the nodes' replica counts to a difference of one, as far as partitions and racks allow. */
void reassignment_plan_balance(struct reassignment_plan *plan);
/* The number of changed rows. */
size_t reassignment_plan_changes(const struct reassignment_plan *plan);

#endif
