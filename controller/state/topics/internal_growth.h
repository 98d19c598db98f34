/* Raises the replication factor, minimum ISR and durability class of the internal topics to what the nodes' files ask
 * for (decision 13). The topics may have been created while nodes were missing. */
#ifndef STATE_INTERNAL_GROWTH_H
#define STATE_INTERNAL_GROWTH_H

#include "controller/state/decision.h"

/* Adds the records of the next step, if there is one: the class fsync where a topic would follow a weaker default,
 * reassignments that add replicas on active nodes, and a higher min.insync.replicas once that many are in sync. */
void internal_topics_grow(const struct decision *decision);

#endif
