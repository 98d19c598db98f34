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

/* What the active controller knows of the nodes' disks. Where a function takes NULL for it, everything fits. */
struct growth_space {
    struct capacity *(*capacity)(void *context, struct arena *arena);
    int64_t (*partition_bytes)(void *context, struct uuid topic_id, int32_t index); /* -1: unknown */
    void *context;
};

/* Call for a new topic that has the default replication factor, which is `replicas`. */
void replica_growth_begin(const struct decision *decision, struct uuid topic_id, int32_t replicas);
/* Whether the topic has a mark. */
bool replica_growth_is_pending(const struct image *image, struct uuid topic_id);
/* Removes the topic's mark, if it has one. */
void replica_growth_end(const struct decision *decision, struct uuid topic_id);
/* Adds the records of the next step for the marked topics, if there is one: about decision->elections_max at most.
 * Returns whether a topic is still growing. One that waits for room needs a later call even if no metadata changes. */
bool replica_growth_continue(const struct decision *decision, const struct growth_space *space);

/* Starts ordinary reassignments that bring the topic's partitions towards `factor` replicas, on active nodes. A
 * partition that is losing replicas, has no leader to copy from or fits nowhere needs a later call. `space` gives the
 * sizes to check against placement->capacity, and may be NULL. */
void replica_growth_add(const struct decision *decision, struct placement *placement, const struct topic_image *topic,
                        int32_t factor, const struct growth_space *space);

#endif
