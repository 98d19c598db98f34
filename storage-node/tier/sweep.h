/* Deletes the objects that no manifest needs: what failed uploads have left, and everything of a partition that is no
 * longer tiered or of a deleted topic. The functions block, and may be repeated after a failure. */
#ifndef NODE_TIER_SWEEP_H
#define NODE_TIER_SWEEP_H

#include "common/store/manifest.h"

/* The caller zeroes it and sets the input. */
struct sweep {
    /* The folders to visit are those of each topic id in each cluster; both hold struct uuid, the present id first. */
    struct buffer clusters;
    struct buffer topics;
    bool former_gone; /* otherwise nothing is deleted in any but the first cluster */
    /* For sweep_partition. */
    int32_t partition;
    int32_t leader_epoch;       /* objects of later epochs stay in the partition's present folder */
    struct store_name manifest; /* it stays, with all that it names; empty: none */
    uint32_t garbage_removed;   /* so many names of its garbage were deleted: a late put of one is an orphan */
    /* Data objects that begin strictly between these offsets stay. A repair has dropped them to upload their records
     * again, and until then they may be the only intact copy. */
    int64_t pending_from;
    int64_t pending_end;

    /* Output. */
    uint64_t deleted_objects;
    bool former_left; /* sweep_topic: a former cluster that is not gone has objects of the topic */
};

/* For the leader of `leader_epoch`, while it uploads nothing, and when no earlier proposal of its own can be committed
 * any more. Every later manifest then names only objects that `manifest` names, and objects that are stored later or in
 * a later epoch. No age is needed to tell an orphan, so no clock can make a sweep unsafe. */
MUST_USE enum status sweep_partition(struct sweep *sweep, struct store *store, struct store_call *call);
/* Deletes all objects of the topic, including its whole copies. */
MUST_USE enum status sweep_topic(struct sweep *sweep, struct store *store, struct store_call *call);
/* The folders, the present one first. False if `index` is past the last one. *may_delete: its objects may go. */
bool sweep_location(const struct sweep *sweep, size_t index, struct store_location *location, bool *may_delete);
void sweep_deinit(struct sweep *sweep);

#endif
