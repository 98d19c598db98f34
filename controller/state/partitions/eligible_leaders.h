/* Keeps min.insync.replicas consistent with the eligible leader replicas (ELR, KIP-966). A replica that leaves the ISR
 * while that is below the minimum has every committed record, but only if the leader applies the same minimum and
 * commits nothing below it. With the feature enabled, therefore:
 *
 *     - the minimum comes from the dynamic configs of the topic and the cluster, and without those it is the highest
 *       one in the servers' files (node_settings.h);
 *     - no node has a dynamic minimum of its own;
 *     - lowering the minimum clears the ELR of each partition whose ISR then meets it. */
#ifndef STATE_ELIGIBLE_LEADERS_H
#define STATE_ELIGIBLE_LEADERS_H

#include "controller/state/decision.h"

#define MIN_INSYNC_REPLICAS "min.insync.replicas"

bool eligible_leaders_enabled(const struct image *image);
/* The topic's min.insync.replicas, which may be MIN_ISR_UNSET. If `topic` is NULL, the value for topics without configs
 * of their own. */
int32_t eligible_leaders_minimum(const struct decision *decision, const struct topic_image *topic);
/* The minimum that a setting with the validated `text` gives, or `otherwise` if that is null. */
int32_t eligible_leaders_read_minimum(struct string text, int32_t otherwise);
/* The cluster's minimum without a dynamic setting, if the files agree on `reported`; that is null for the default. */
int32_t eligible_leaders_file_minimum(const struct image *image, struct string reported);
/* Adds the records that clear the ELR of partitions whose ISR meets the new `minimum`, which may be MIN_ISR_UNSET.
 * Applies to `topic`, or, if that is NULL, to all topics without a minimum of their own. */
void eligible_leaders_settle(const struct decision *decision, const struct topic_image *topic, int32_t minimum);
/* Adds the records that go with enabling the feature: removes per-node minimums, and makes a minimum above 1 in the
 * controller's file the cluster's dynamic setting if there is none. */
void eligible_leaders_begin(const struct decision *decision);

#endif
