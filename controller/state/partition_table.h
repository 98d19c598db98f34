/* Decisions about partitions: who is in sync, who leads. */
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

/* A leader's wishes for the ISR of its partitions (KIP-497, KIP-903), each judged by itself. A partition's row tells
 * the state that is true once the records are committed, or why its wish is refused:
 *
 *     NOT_CONTROLLER          the leader knows a newer state than this controller
 *     FENCED_LEADER_EPOCH     there is a newer leader
 *     INVALID_UPDATE_VERSION  it builds on an older state of the partition
 *     INELIGIBLE_REPLICA      a member is not registered with that epoch, is fenced or leaves, or its disk has failed
 *     NEW_LEADER_ELECTED      carried out, and that ended a move that took the leader's replica away
 *     INVALID_REQUEST         not the leader; or no ISR: without the leader, with somebody else than replicas */
void partition_table_alter(const struct decision *decision, const struct alter_partition_request *request,
                           struct alter_partition_response *response);

/* Elections that somebody asks for (KIP-460): of preferred leaders, or for partitions without a leader of any replica
 * that is there, whatever it lacks. */
void partition_table_elect(const struct decision *decision, const struct elect_leaders_request *request,
                           struct elect_leaders_response *response);
/* Gives partitions back to their preferred leaders where these can lead, elections_max of the decision at most. Returns
 * how many. */
size_t partition_table_balance(const struct decision *decision);

/* Moves (KIP-455): gives partitions other replicas, or ends what is under way. A partition has its old and new replicas
 * until the new ones are in sync; the AlterPartition that says so ends the move. */
void partition_table_reassign(const struct decision *decision,
                              const struct alter_partition_reassignments_request *request,
                              struct alter_partition_reassignments_response *response);

/* A node's replicas lie where it says (KIP-858). */
void partition_table_assign_dirs(const struct decision *decision, const struct assign_replicas_to_dirs_request *request,
                                 struct assign_replicas_to_dirs_response *response);

#endif
