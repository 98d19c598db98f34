/* Lets a cancelled reassignment return to the order that the replicas had, and so to the preferred leader.
 *
 * During a reassignment the replicas are the target's, followed by those to be removed, as in Kafka: a move from 2, 1
 * to 4, 1 has 4, 1, 2. Where that loses the former order, an order mark (common/metadata/move_marks.h) keeps it, as in
 * "2,1". The balancer removes the mark soon after the reassignment has ended. */
#ifndef STATE_REPLICA_ORDER_H
#define STATE_REPLICA_ORDER_H

#include "common/metadata/topic_partition.h"
#include "controller/state/partitions/partition_change.h"

/* Orders the replicas of `next` that the partition's mark lists, and puts the others after them. */
void replica_order_restore(const struct image *image, struct topic_partition key, struct partition_next *next);
/* Sets or removes the mark, for a request that has changed the partition from `before` to `next`. */
void replica_order_record(const struct decision *decision, struct topic_partition key,
                          const struct partition_image *before, const struct partition_next *next);

#endif
