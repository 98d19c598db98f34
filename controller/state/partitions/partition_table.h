/* The controller's decisions about existing partitions: ISR changes, leader elections, reassignments and directory
 * assignments. Each function reads the decision's image, adds records to the decision, and fills in the response from
 * the decision's arena. The rules for a single partition are in partition_change.h. */
#ifndef STATE_PARTITION_TABLE_H
#define STATE_PARTITION_TABLE_H

#include "controller/state/decision.h"

struct alter_partition_request;
struct alter_partition_response;
struct alter_partition_reassignments_request;
struct alter_partition_reassignments_response;
struct assign_replicas_to_dirs_request;
struct assign_replicas_to_dirs_response;
struct elect_leaders_request;
struct elect_leaders_response;

/* AlterPartition (KIP-497, KIP-903): validates each of a leader's ISR proposals separately. The response has the state
 * that a partition will have once the records are committed, or one of these errors:
 *
 *     NOT_CONTROLLER          the leader knows a newer state than this controller
 *     FENCED_LEADER_EPOCH     the partition has a newer leader epoch
 *     INVALID_UPDATE_VERSION  the proposal is based on an older partition epoch
 *     INELIGIBLE_REPLICA      a member has another broker epoch, is fenced or shutting down, or its disk has failed
 *     NEW_LEADER_ELECTED      the change was applied, and completed a reassignment that removed the leader's replica
 *     INVALID_REQUEST         the sender is not the leader, or the ISR omits the leader or includes a non-replica */
void partition_table_alter(const struct decision *decision, const struct alter_partition_request *request,
                           struct alter_partition_response *response);

/* ElectLeaders (KIP-460): a preferred election, or an unclean one, in which a leaderless partition may elect any
 * available replica, whatever records that lacks. */
void partition_table_elect(const struct decision *decision, const struct elect_leaders_request *request,
                           struct elect_leaders_response *response);
/* Returns leadership to the preferred replicas that can lead, for the walk's next partitions. Ends the walk if no
 * partition has another leader. */
struct partition_walk;
void partition_table_balance(const struct decision *decision, struct partition_walk *walk);

/* AlterPartitionReassignments (KIP-455): starts, changes or cancels reassignments. A partition has both its old and its
 * new replicas until the new ones are in sync; the AlterPartition that reports this completes the reassignment. */
void partition_table_reassign(const struct decision *decision,
                              const struct alter_partition_reassignments_request *request,
                              struct alter_partition_reassignments_response *response);

/* A reassignment by the balancer. */
struct partition_move {
    struct uuid topic_id;
    int32_t partition;
    int32_t count;
    int32_t replicas[METADATA_REPLICAS_MAX]; /* the target: different nodes, of which the new ones are registered */
    struct uuid directory;                   /* for the replica that the move adds; zero: any */
    struct string reason;                    /* borrowed until the records are encoded */
    bool started;                            /* the result */
};

/* Starts or changes the reassignments of different partitions, and marks them (common/metadata/move_marks.h). A move
 * that only reorders the replicas elects the first one if that can lead, and leaves no mark. A move that
 * leaves a partition in fewer racks sets its rack mark, and the one that restores them removes it. */
void partition_table_move(const struct decision *decision, struct partition_move *moves, size_t count);

/* AssignReplicasToDirs (KIP-858): records the log directories of a node's replicas, or that they have lost records. */
void partition_table_assign_dirs(const struct decision *decision, const struct assign_replicas_to_dirs_request *request,
                                 struct assign_replicas_to_dirs_response *response);

#endif
