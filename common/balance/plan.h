/* Plans partition reassignments. No I/O, and deterministic: ties go to the node or partition that was added first.
 *
 * A plan reassigns as few replicas as its goal needs. A new replica goes to a usable node that does not host the
 * partition yet and has room for it (capacity.h), in a rack that the partition lacks if there is one, and among those
 * to the node with the fewest replicas.
 *
 * To use it: init, add all nodes, add the partitions, apply one or more goals (empty, replicas, balance), and read the
 * rows that are `changed`. The balancer's goals are in goals.h; they also use the load fields. The caller sets the
 * fields that the functions do not take after it has added a node or a partition. */
#ifndef BALANCE_PLAN_H
#define BALANCE_PLAN_H

#include "common/balance/capacity.h"
#include "common/base/bytes.h"
#include "common/base/map.h"

#define REASSIGNMENT_REPLICAS_MAX 32

struct reassignment_node {
    int32_t id;
    struct string rack; /* empty: none */
    int64_t replicas;   /* including those that the plan assigns to it */
    int64_t leaders;    /* those of them that are preferred leaders */
    bool usable;        /* it may receive replicas */
    bool dead;          /* its replicas are to be replaced */
    bool expected;      /* it is not usable now, but probably will be again */
    struct capacity_node *disks; /* borrowed, and changed by the plan; NULL: unknown, and taken to have room */
};

/* Where a replica is stored on its node. */
struct reassignment_storage {
    uint8_t directory; /* 1 + its index in the node's `disks`; 0: unknown */
    bool added;        /* the plan has added the replica, and reserved its size there */
};

struct reassignment_row {
    struct string topic;
    int32_t partition;
    int32_t count;
    int32_t replicas[REASSIGNMENT_REPLICAS_MAX]; /* the preferred leader first */
    struct reassignment_storage storage[REASSIGNMENT_REPLICAS_MAX];
    bool changed;
    bool may_heal;    /* the balancer may replace its dead replicas */
    bool may_balance; /* the balancer may change it for any other reason */
    bool may_spread;  /* the balancer may move a replica to a rack that the row lacks */
    bool may_wait;    /* enough replicas are in sync for healing to wait for an expected node */
    bool unsized;     /* `size` is 0 because it is unknown */
    int64_t size;     /* bytes of one replica */
    float bytes_in;   /* per second, from producers */
    float bytes_out;  /* per second, to consumers */
    float position;   /* private to plan.c: among the partitions of its topic, between 0 and 1 */
};

struct reassignment_plan {
    struct reassignment_node *nodes;
    size_t node_count;
    struct reassignment_row *rows; /* one for each partition */
    size_t row_count;
    struct map nodes_by_id;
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
/* The number of racks that the row's replicas are in. A node without a known rack counts as a rack of its own. */
int32_t reassignment_rack_count(const struct reassignment_plan *plan, const struct reassignment_row *row);
/* Whether a node that is `expected` could take the replica at `at` into a rack that the other replicas lack. */
bool reassignment_rack_expected(const struct reassignment_plan *plan, const struct reassignment_row *row, int32_t at);
/* Whether the node is usable and has no replica of the row. */
bool reassignment_node_is_spare(const struct reassignment_node *node, const struct reassignment_row *row);
/* Whether the node is spare, and one of its directories has room for a replica. `margin`: as for capacity_room. */
bool reassignment_node_accepts(const struct reassignment_node *node, const struct reassignment_row *row, double margin);
/* The directory of the replica at `at`; NULL: unknown. */
struct capacity_directory *reassignment_directory(const struct reassignment_plan *plan,
                                                  const struct reassignment_row *row, int32_t at);
/* What a row stores for a replica in `directory`, which is one of `disks` or NULL. */
struct reassignment_storage reassignment_storage_in(const struct capacity_node *disks,
                                                    const struct capacity_directory *directory, bool added);
/* The best node that accepts the replica at `at`. NULL: there is none. */
struct reassignment_node *reassignment_choose_node(const struct reassignment_plan *plan,
                                                   const struct reassignment_row *row, int32_t at);
/* A node that adds a rack to the row if it takes the replica at *at, which this sets. NULL: there is none. */
struct reassignment_node *reassignment_find_rack(const struct reassignment_plan *plan,
                                                 const struct reassignment_row *row, int32_t *at);
/* Moves the replica at `at` to `node`, and reserves its size in the directory that capacity_choose gives. */
void reassignment_replace(const struct reassignment_plan *plan, struct reassignment_row *row, int32_t at,
                          struct reassignment_node *node);

/* Swaps the replica at `at` with the preferred leader. */
void reassignment_prefer(const struct reassignment_plan *plan, struct reassignment_row *row, int32_t at);
/* Does that for the replica on the usable node with the fewest leaders, if the preferred leader's has at least two
 * more. Returns whether it has. */
bool reassignment_pass_leadership(const struct reassignment_plan *plan, struct reassignment_row *row);

/* Whether the node was added or has replicas. */
bool reassignment_plan_knows(const struct reassignment_plan *plan, int32_t node);
/* The next two put racks before room. If no node of the best racks has room for a replica, they choose the one with the
 * most, so that the caller can say what does not fit (capacity_exceeded). */

/* Reassigns all replicas of the node, and evens out the preferred leaders of those partitions. False if no node can
 * take one of them; the others are still planned. */
bool reassignment_plan_empty(struct reassignment_plan *plan, int32_t node);
/* Gives each partition `count` replicas. False if there are too few usable nodes for one of them. */
bool reassignment_plan_replicas(struct reassignment_plan *plan, int32_t count);
/* Moves replicas that share a rack to racks that their partitions lack. Then evens out the nodes' replica counts to a
 * difference of one, as far as partitions, racks and disks allow, and their preferred leaders likewise. */
void reassignment_plan_balance(struct reassignment_plan *plan);
/* The number of changed rows. */
size_t reassignment_plan_changes(const struct reassignment_plan *plan);

#endif
