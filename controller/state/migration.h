/* Brings the metadata of any earlier release up to date, so that all other code knows one state (decision 109). */
#ifndef STATE_MIGRATION_H
#define STATE_MIGRATION_H

#include "controller/state/decision.h"

/* Adds the records of the next step, which must be committed as one batch. Returns true for the last step, which raises
 * each feature to its level_floor. Earlier steps can be repeated, so the migration is safe to interrupt. Adds nothing
 * to a cluster that is up to date, or has no levels yet. The previous release can read all the records. */
bool migration_decide(const struct decision *decision);

#endif
