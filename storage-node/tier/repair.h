/* Compares a partition's manifest with the objects in the store, and stores a new manifest, on a worker. A manifest or
 * page that is damaged or missing is rebuilt: from another manifest, or by downloading the data objects. Where objects
 * are missing whose records the leader still has, the remote end goes back, so that they are uploaded again. Other
 * missing records are lost. Nothing is deleted, and the contents of listed objects are not verified. */
#ifndef NODE_TIER_REPAIR_H
#define NODE_TIER_REPAIR_H

#include "common/store/inventory.h"
#include "storage-node/tier/revision.h"
#include "storage-node/tier/sweep.h"

/* The caller zeroes it and sets the input. */
struct repair {
    /* Input. Of the revision, that up to `start_offset`, and `local_start`: INT64_MAX if the local log is of no use. */
    struct revision *revision;
    const struct sweep *folders; /* `clusters`, `topics` and `partition` */
    bool accepts_loss;
    bool accepts_later_start; /* the oldest records may go without that, if the owner's manifest has dropped them */
    bool stale;               /* the pointer is from before a restore, so objects after its end count too */
    bool finds_producers;     /* in the data objects; otherwise a rebuilt manifest gets the revision's */
    int64_t expired_ms;       /* as in struct end_state_search */

    /* Output, beside the revision's. */
    uint64_t downloaded_bytes;
    int64_t lost_offsets; /* these three are also in the revision's pointer */
    int64_t lost_start;
    int64_t lost_end;
};

/* Blocks, and may be called again after a transient failure. A loss that is not accepted is only reported, and the new
 * manifest is a copy of the committed one; if that cannot be read, the result is CORRUPT. */
MUST_USE enum status repair_run(struct repair *repair, struct store *store, struct store_call *call);

/* What a later release has written is not damaged. */
static inline bool repair_may_help(enum status status)
{
    return store_status_is_damage(status) && status != STATUS_UNSUPPORTED;
}

#endif
