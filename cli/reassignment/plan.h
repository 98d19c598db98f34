/* Where replicas should lie: plans for moves, made from what the cluster tells of itself. Pure.
 *
 * A plan takes as few replicas from their places as its purpose needs. A new place is on a node that has not got the
 * partition yet, in a rack that has not if there is one, and has the fewest replicas. */
#ifndef CLI_REASSIGNMENT_PLAN_H
#define CLI_REASSIGNMENT_PLAN_H

#include "common/base/bytes.h"
#include "wire/describe_cluster.h"
#include "wire/list_partition_reassignments.h"
#include "wire/metadata.h"

#define REASSIGNMENT_REPLICAS_MAX 32

struct reassignment_node {
    int32_t id;
    struct string rack; /* empty: none */
    int64_t replicas;   /* with those that the plan gives it */
    bool usable;        /* it serves, and is not to be emptied */
};

struct reassignment_row {
    struct string topic;
    int32_t partition;
    int32_t count;
    int32_t replicas[REASSIGNMENT_REPLICAS_MAX]; /* the preferred leader first */
    bool changed;
};

struct reassignment_plan {
    struct reassignment_node *nodes;
    size_t node_count;
    struct reassignment_row *rows; /* every partition that was told of */
    size_t row_count;
};

/* Borrows the names in both answers for the plan's life. Nodes that are fenced get nothing. */
void reassignment_plan_init(struct reassignment_plan *plan, const struct describe_cluster_response *cluster,
                            const struct metadata_response *topics);
void reassignment_plan_deinit(struct reassignment_plan *plan);

/* Metadata lists both the old and the new replicas of a partition that is being moved. Removes the old ones from a plan
 * that has no changes yet, so that it starts from the targets of `moves`; that counts as no change. */
void reassignment_plan_assume_finished(struct reassignment_plan *plan,
                                       const struct list_partition_reassignments_response *moves);
/* Whether the node is registered or has replicas. */
bool reassignment_plan_knows(const struct reassignment_plan *plan, int32_t node);
/* Everything leaves the node. False if there is no place for a replica; the others are planned all the same. */
bool reassignment_plan_empty(struct reassignment_plan *plan, int32_t node);
/* Each partition gets `count` replicas. False as above. */
bool reassignment_plan_replicas(struct reassignment_plan *plan, int32_t count);
/* No node has two replicas more than another, as far as partitions allow. */
void reassignment_plan_balance(struct reassignment_plan *plan);
size_t reassignment_plan_changes(const struct reassignment_plan *plan);

#endif
