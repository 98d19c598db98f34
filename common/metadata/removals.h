/* The removals that an image remembers: deleted topics, and replicas that a reassignment took from a node. They are the
 * proof that a node needs before it deletes files (docs/decisions/0014-delete-on-proof.md).
 *
 * Replay derives them from RemoveTopicRecords and from changes of a partition's replicas, so the log has no records of
 * their own. Snapshots carry them in a tagged field of NoOpRecords. An image can lack a removal that did happen:
 * it came from a snapshot of an earlier release, or the removal was evicted by newer ones.
 * For the same reason image_hash does not cover them. */
#ifndef METADATA_REMOVALS_H
#define METADATA_REMOVALS_H

#include "common/metadata/image.h"
#include "common/metadata/ordered.h"

/* An image keeps this many, and one more for each partition. Each costs 80 bytes of memory and 30 of a snapshot. */
#define REMOVALS_MAX 131072
/* The partition and node of a removal that stands for a whole topic. */
#define REMOVAL_OF_TOPIC (-1)

struct removal_image {
    struct uuid topic_id;
    int32_t partition;
    int32_t node;
    int32_t leader_epoch; /* of a replica: the last one in which the node had it */
};

bool image_topic_was_deleted(const struct image *image, struct uuid topic_id);
/* True if a reassignment took the partition from `node`, which has not got it back. `log_epoch` is the newest leader
 * epoch in the node's copy, or -1. A copy with a later epoch than the removal was written after it: the image is from
 * before the partition returned to the node, and proves nothing. */
bool image_replica_was_removed(const struct image *image, struct uuid topic_id, int32_t partition, int32_t node,
                               int32_t log_epoch);
/* The last leader epoch in which `node` had the partition before a reassignment took it, even if the node has got it
 * back since; -1: it was never taken. */
int32_t image_replica_removal_epoch(const struct image *image, struct uuid topic_id, int32_t partition, int32_t node);

/* False if it remembers none, as after a snapshot of an earlier release. */
bool image_has_removals(const struct image *image);
/* Adds the removals that `batch` and the image show together: the batch deletes a topic that the image lacks, or names
 * a replica that the image's partition lacks. The batch is from the committed log that led to the image; anything that
 * is no valid batch is ignored. Takes the reference `*image` and replaces it. */
void image_recover_removals(struct image **image, struct bytes batch);

/* The rest is for the files of this folder. */

struct removals {
    struct ordered by_key; /* both sets hold the same items */
    struct ordered by_age;
    uint64_t added; /* ever; orders by_age */
};

void removals_init(struct removals *removals);
void removals_deinit(struct removals *removals);
/* Makes `copy` share everything with `removals`. */
void removals_copy(struct removals *copy, const struct removals *removals);
/* Replaces an earlier removal of the same replica, or else the oldest one if the image has its limit. */
void removals_add(struct image *image, const struct removal_image *removal);
size_t removals_count(const struct removals *removals);

/* Replays the removals of a snapshot's record. */
struct no_op_record;
void removals_read(struct removals *removals, const struct no_op_record *record);
/* Fills `record` with as many removals from index `first` on as one record takes, in `arena`. Returns the index after
 * the last one. */
struct arena;
size_t removals_write(const struct removals *removals, size_t first, struct arena *arena, struct no_op_record *record);

#endif
