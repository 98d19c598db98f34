/* Finds the partitions of class `memory` or `interval` whose unsynced records no replica has kept through a power
 * failure.
 *
 * A replica that has lost power cannot tell what its page cache held. The controllers elect it only if no replica with
 * an intact page cache is eligible. So nothing is lost if it catches up with another leader, and acknowledged records
 * may be lost if it leads before that. Their offsets are then used again. Everything runs on the set's loop. */
#ifndef REPLICA_REPLICA_POWER_LOSS_H
#define REPLICA_REPLICA_POWER_LOSS_H

#include "common/env/env.h"

struct partition;
struct replica_set;

/* How long a loss is reported. Nothing can undo it, but the operator should still find it the next morning. */
#define POWER_LOSS_REPORTED_NS (UINT64_C(24) * 3600 * NS_PER_SECOND)

/* The partition's log is about to come online with the end offset `end`, and was not synced before a power failure. */
void replica_power_loss_begin(struct partition *partition, int64_t end);
/* Call when the partition's state or role has changed, and when the node has registered. Logs a loss once. */
void replica_power_loss_inspect(struct partition *partition);
/* Call when the partition is freed. */
void replica_power_loss_forget(struct partition *partition);
/* A partition whose loss is still reported, and in *offset the first offset that it may have reused. NULL: none. */
const struct partition *replica_power_loss_find(const struct replica_set *set, int64_t *offset);

#endif
