/* The minimum of in-sync replicas, where eligible leader replicas depend on it (KIP-966). Who left the ISR while it was
 * below the minimum lacks nothing that was committed, but only if the partition's leader commits nothing below the
 * same minimum. So with the feature
 *
 *     - the minimum counts as the cluster's and the topic's dynamic configs say, and without them as the highest
 *       one in the servers' files (node_settings.h);
 *     - no single node has one of its own;
 *     - who was eligible under a higher minimum ceases to be when it sinks. */
#ifndef STATE_ELIGIBLE_LEADERS_H
#define STATE_ELIGIBLE_LEADERS_H

#include "controller/state/decision.h"

#define MIN_INSYNC_REPLICAS "min.insync.replicas"

bool eligible_leaders_enabled(const struct image *image);
/* The topic's minimum; NULL: of topics without configs of their own. */
int32_t eligible_leaders_minimum(const struct decision *decision, const struct topic_image *topic);
/* The cluster's minimum if its dynamic setting is `dynamic`, or is not set if that is null. Borrowed; never null. */
struct string eligible_leaders_cluster_minimum(const struct image *image, struct string dynamic);
/* The minimum becomes `minimum`, or what counts without it if that is null: for `topic`, or for all that have none of
 * their own if it is NULL. Adds the records for partitions that have enough in sync now. */
void eligible_leaders_settle(const struct decision *decision, const struct topic_image *topic, struct string minimum);
/* The records of a cluster that begins to keep them. */
void eligible_leaders_begin(const struct decision *decision);

#endif
