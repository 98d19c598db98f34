/* Adds replicas to topics that got fewer than the default because the cluster had too few nodes (decision 107).
 *
 * Such a topic has a mark: a ConfigRecord of type BROKER, on the resource "growth/N/TOPIC_ID" that no request can name.
 * Every partition of the topic has at least N replicas. The marks sort by N, so a cluster that stays small does not
 * look at its topics after each change of the metadata. A mark ends with SAFE_REPLICAS, with the topic, or when an
 * operator chooses another replication factor. */
#ifndef STATE_REPLICA_GROWTH_H
#define STATE_REPLICA_GROWTH_H

#include "controller/state/decision.h"
#include "controller/state/topics/placement.h"

/* Call for a new topic that has the default replication factor, which is `replicas`. */
void replica_growth_begin(const struct decision *decision, struct uuid topic_id, int32_t replicas);
/* Removes the topic's mark, if it has one. */
void replica_growth_end(const struct decision *decision, struct uuid topic_id);
/* Adds the records of the next step for the marked topics, if there is one: about decision->elections_max at most. */
void replica_growth_continue(const struct decision *decision);

/* Starts ordinary reassignments that bring the topic's partitions towards `factor` replicas, on active nodes. A
 * partition that is being reassigned, or has no leader to copy from, needs a later call. */
void replica_growth_add(const struct decision *decision, struct placement *placement, const struct topic_image *topic,
                        int32_t factor);

#endif
