/* Checks the cluster's history of changes (common/events/event_log.h) against the metadata that it describes. */
#ifndef SIM_CHECKERS_EVENTS_H
#define SIM_CHECKERS_EVENTS_H

#include "common/metadata/image.h"
#include "tests/sim/sim.h"

/* Fails the run unless the last event that sets this config of the topic has its present value, and each earlier one
 * has the former value of the next, back to the topic's creation or the end of the history. */
void events_check_topic_config(struct sim_world *world, const struct image *image, struct string topic,
                               const char *key);
/* Fails the run if a change of a node is stored twice. Returns whether there is any. */
bool events_check_reported(struct sim_world *world, const struct image *image);

#endif
