/* Takes a replica that cannot serve out of the ISR, as if its node were fenced. The replica has lost nothing, so it can
 * stay an eligible leader replica. Nothing changes unless the partition has a cleanly elected leader afterwards.
 *
 * A replica resigns by its own request if its log is closed or damaged. The active controller makes it resign if its
 * log directory is impaired, which needs nothing of the replica's node. */
#ifndef STATE_RESIGNATION_H
#define STATE_RESIGNATION_H

#include "common/metadata/directory_states.h"
#include "controller/state/partitions/partition_change.h"

/* Sets `next` to the partition without ISR member `id`. Only the replicas of `rules->active` may lead it. False: none
 * of them can, and `next` is undefined. */
bool resignation_of(const struct partition_image *partition, const struct partition_rules *rules, int32_t id,
                    struct partition_next *next);
/* The same for one impaired replica, if any is to step back: one that is dispensable, or a leader that cannot store
 * while a fitter replica can lead. `states` has an entry for each replica. */
bool resignation_of_impaired(const struct partition_image *partition, const struct partition_rules *rules,
                             const enum directory_state *states, struct partition_next *next);

#endif
