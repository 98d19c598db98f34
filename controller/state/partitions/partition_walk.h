/* A walk over all partitions that is spread over as many decisions as it needs, so that none of them takes long. The
 * image may change between them; a partition that exists throughout is visited exactly once. */
#ifndef STATE_PARTITION_WALK_H
#define STATE_PARTITION_WALK_H

#include "common/base/threshold.h"
#include "common/metadata/topic_name.h"
#include "controller/state/decision.h"

/* The partitions that one decision inspects. Finding a topic and its settings counts as several. */
#define WALK_VISITS_MAX THRESHOLD("controller.visits_per_decision", 16384, 10, 60)
#define WALK_TOPIC_VISITS 8

/* The next partition to visit. Zeroed, it is at the beginning, and it returns there after the last partition. */
struct partition_walk {
    char topic[TOPIC_NAME_MAX + 1];
    int32_t index;
};

static inline bool partition_walk_in_progress(const struct partition_walk *walk)
{
    return walk->topic[0] != '\0';
}

/* Visits the next partitions in the order of the topics' names, until the decision has elections_max records or has
 * used up WALK_VISITS_MAX. */
void partition_walk_continue(struct partition_walk *walk, const struct decision *decision,
                             void (*visit)(void *context, const struct topic_image *topic, int32_t index,
                                           const struct partition_image *partition),
                             void *context);

#endif
