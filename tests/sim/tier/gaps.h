/* The operator's part after a restore of the metadata that has undone a deletion of records which were not uploaded. */
#ifndef SIM_TIER_GAPS_H
#define SIM_TIER_GAPS_H

#include "tests/sim/scene.h"

/* Runs the world until the tiered partitions have recovered, and accepts the loss if a leader reports a gap. The
 * ledger then allows that gap, in a topic whose records may be deleted. False: the world has failed. */
bool operator_accepts_gaps(struct scene *scene, struct ledger *ledger);

#endif
