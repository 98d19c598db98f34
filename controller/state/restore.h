/* Metadata that was restored from a backup or from one controller is older than the nodes' disks. These decisions make
 * the disks the authority on where a partition's records are (docs/decisions/0025-restoring-the-metadata.md):
 *
 *     restore_begin    offline: no partition has a leader or an ISR, and all counters jump ahead
 *     restore_adopt    a node's copies of partitions become replicas
 *     restore_place    a partition that the metadata lacked gets as many replicas as the others of its topic
 *     restore_elect    when all nodes have told what they have, the longest log of each partition leads
 *
 * A restore from the store has no old nodes (0067-restoring-from-the-store.md):
 *
 *     restore_detach   offline, before restore_begin: every partition gets placeholders for replicas
 *     restore_place    before restore_elect: the new nodes replace the placeholders */
#ifndef STATE_RESTORE_H
#define STATE_RESTORE_H

#include "controller/state/decision.h"

struct broker_heartbeat_request;

/* Turns the image, which was current at `taken_ms`, into the beginning of a new history. Takes the reference `*image`
 * and replaces it. `seed` is random, for the producer ids. STATUS_OUT_OF_RANGE: an epoch would overflow. */
MUST_USE enum status restore_begin(struct image **image, int64_t taken_ms, int64_t now_ms, uint64_t seed);
/* What restore_detach needs to know. */
struct restore_origin {
    struct uuid cluster_id; /* of the old cluster */
    struct uuid store_id;   /* of the new cluster's marker */
    int32_t nodes;          /* how many restore_place waits for */
    /* Called for each partition, topic by topic. Adds the records that say what the store holds of it, and raises
     * *leader_epoch to the highest epoch found there. A failure ends the restore. */
    enum status (*find)(void *context, const struct decision *decision, const struct topic_image *topic,
                        int32_t partition, int32_t *leader_epoch);
    void *context;
};

/* Turns the image into that of a new cluster without servers. Takes the reference `*image` and replaces it. */
MUST_USE enum status restore_detach(struct image **image, const struct restore_origin *origin);
/* Whether the partition has only placeholders. */
bool restore_is_unplaced(const struct partition_image *partition);
/* Adds records for up to elections_max partitions with placeholders; for unplaced ones, only if enough nodes are
 * registered. Only when all nodes are active and their strays are adopted. */
void restore_place(const struct decision *decision);
/* Adds records for some of the heartbeat's strays; none if all are replicas, or have a leader already. */
void restore_adopt(const struct decision *decision, const struct broker_heartbeat_request *request);
/* Adds records for the walk's next partitions whose replicas have all reported to decision->log_ends, and ends the
 * restore if none waits any more. Only when every registered node is active and its strays are adopted. */
struct partition_walk;
void restore_elect(const struct decision *decision, struct partition_walk *walk);
/* The same for the topics that are being undeleted from whole copies, while no restore is pending. It waits only for
 * the active replicas, and ends a topic's undelete when none of its partitions waits any more. */
void restore_elect_undeleted(const struct decision *decision);

#endif
