/* Marks the reassignments that the balancer has started. A node limits the rate of marked reassignments only, and the
 * balancer changes no others. A reassignment request for a partition removes its mark.
 *
 * A mark is a ConfigRecord of type BROKER, which every release can replay, on a resource that no request can name. Its
 * key is "TOPIC_ID/PARTITION", and its value is the reason of the move. If healing replaces the preferred leader, that
 * node's id follows, as in "heal 5". The balancer removes the mark soon after the reassignment has ended; until then it
 * has no effect.
 *
 * A rack mark is stored in the same way, on another resource. It marks a partition that the balancer has healed into
 * fewer racks than it had, and its value is the earlier number. It is removed when the partition has that many again,
 * and by a reassignment request.
 *
 * So is an order mark, which controller/state/partitions/replica_order.h describes. */
#ifndef METADATA_MOVE_MARKS_H
#define METADATA_MOVE_MARKS_H

#include "common/metadata/image.h"
#include "common/metadata/topic_partition.h"

#define MOVE_MARK_RESOURCE STRING("balancer")
#define RACK_MARK_RESOURCE STRING("balancer-racks")
#define ORDER_MARK_RESOURCE STRING("replica-order")
#define MOVE_MARK_KEY_SIZE (UUID_TEXT_SIZE + 14)

/* The result points into `text`. */
struct string move_mark_key(struct topic_partition partition, char text[MOVE_MARK_KEY_SIZE]);
/* The value of the partition's mark, borrowed from the image; null if it has none. */
struct string move_mark(const struct image *image, struct uuid topic_id, int32_t index);
/* The replaced preferred leader that a mark's value names; -1 if it names none or is null. */
int32_t move_mark_leader(struct string value);
size_t move_mark_count(const struct image *image);
/* The partition of the mark with this index, which need not exist any more. Sets *mark to its key and value. */
struct topic_partition move_mark_at(const struct image *image, size_t index, struct config_image *mark);

/* The number of racks in the partition's rack mark; 0 if it has none. */
int32_t rack_mark(const struct image *image, struct uuid topic_id, int32_t index);
size_t rack_mark_count(const struct image *image);
/* Like move_mark_at. */
struct topic_partition rack_mark_at(const struct image *image, size_t index, struct config_image *mark);

size_t order_mark_count(const struct image *image);
/* Like move_mark_at. */
struct topic_partition order_mark_at(const struct image *image, size_t index, struct config_image *mark);

#endif
