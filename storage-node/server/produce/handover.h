/* Produce while a partition's leadership is handed over. A producer that gets an error backs off before it retries, so
 * three cases are bridged here: the new leader parks batches until it knows of its election and has opened the log;
 * it waits for a batch that went to the former leader; and the former leader relays requests to the new one. */
#ifndef SERVER_HANDOVER_H
#define SERVER_HANDOVER_H

#include "storage-node/server/produce/produce.h"

void handover_part_init(struct produce_part *part);
void handover_part_leave(struct scatter_part *base);
/* Call before an item is started. True: it has been refused, or is parked and will be started or refused later. */
bool handover_park(struct produce_item *item);
/* Refuses a parked item, all that were parked after it for its partition, and those of its part not yet started. */
void handover_unpark(struct produce_item *item);
/* Call when the item would leave a gap in its producer's sequence. True: the append will be repeated. */
bool handover_await_gap(struct produce_item *item, const struct partition *partition);
/* Call when an item has failed, to name the new leader in its result. `partition` may be NULL. `absent`: no replica can
 * have the batch, so that it may be relayed. */
void handover_name_leader(struct produce_item *item, const struct partition *partition, bool absent);
/* Completes a request in which some partition has failed, or relays it to the new leader. Call on the home shard. */
void handover_respond(const struct produce *produce);

#endif
