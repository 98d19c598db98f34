/* Whether a restored topic fits on the disks, by the rule for reassignments (common/balance/capacity.h). */
#ifndef STATE_RESTORE_SPACE_H
#define STATE_RESTORE_SPACE_H

#include "common/tier/earlier_copies.h"
#include "controller/state/decision.h"

/* The decision's records from `first` on create the restored topic. Returns null, or a message in the decision's arena
 * about a disk that it would fill beyond the limit, together with the downloads that are in progress. Disks and sizes
 * that are not known count as fitting. `named` is the removal that it gets, or NULL. */
struct string restore_space_refusal(const struct decision *decision, struct restore_source source,
                                    const struct named_removal *named, size_t first);

#endif
