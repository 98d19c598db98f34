/* Gives up first or last records that no replica has, so that the rest is served (docs/decisions/0071-damage.md). */
#ifndef REPLICA_SHARED_LOSS_H
#define REPLICA_SHARED_LOSS_H

#include "storage-node/replica/partition.h"

/* The offset below which neither the leader, whose records begin at `first_present`, nor any follower has a record.
 * 0 unless all followers are fetching. `followers` is NULL for an only replica. */
int64_t shared_loss_first_offset(const struct followers *followers, int64_t first_present);
/* On an online leader whose role is current: moves the log start offset past the records that every replica lacks.
 * Returns the first of those offsets that tiered storage lacks too, or -1 if none was given up. */
int64_t shared_loss_skip_head(struct partition *partition);
/* On an online follower: adopts the leader's log start offset, as far as the records below it are missing here. */
void shared_loss_follow_head(struct partition *partition, int64_t leader_start);

/* The log ends before `end`, which it has once reached. 0: it follows a leader, whose log counts instead. */
void shared_loss_set_end(struct partition *partition, int64_t end);
/* Whether the replica leads with such a log. It serves no client until shared_loss_skip_end has finished. */
static inline bool shared_loss_is_pending(const struct partition *partition)
{
    return partition->lost_end > 0 && partition->role.leader;
}
/* On an online leader whose role is current: aborts the open transactions, whose markers may be lost, and leaves the
 * lost offsets unused. Call it again while that is pending, as on a full disk. The partition may go offline. */
void shared_loss_skip_end(struct partition *partition);
/* On a leader that has learned from the coordinator of a transaction in `epoch`: whether one of an earlier epoch is
 * still open here. Then logs that, and fills in the abort marker that the caller must write first. */
bool shared_loss_find_superseded(const struct partition *partition, int64_t producer_id, int32_t epoch,
                                 struct transaction_marker *marker);
/* On a leader that is about to append a client's verified `batch`: aborts the producer's previous transaction if its
 * marker is lost. False if that marker cannot be written now; the batch must then be refused. */
bool shared_loss_abort_superseded(struct partition *partition, struct bytes batch);

#endif
