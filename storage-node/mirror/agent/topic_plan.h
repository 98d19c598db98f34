/* The replicas and settings that a mirror gets, and how they differ from its source's. Pure.
 *
 * The values of mirror_copied_configs follow the source. Replicas, min.insync.replicas and tiering depend on this
 * cluster's nodes and store, so they are chosen once, at creation, and belong to the operator afterwards. The source
 * topic's other overrides follow it too, each until an operator changes it here. */
#ifndef MIRROR_TOPIC_PLAN_H
#define MIRROR_TOPIC_PLAN_H

#include "common/config/cluster/topic_config.h"
#include "storage-node/mirror/agent/agent_rules.h"

/* Everything is borrowed. */
struct topic_plan_input {
    const struct image *image;
    const struct config *config;                  /* this node's */
    const struct mirror_link *link;
    const struct metadata_response_topics *topic; /* at the source; it has partitions */
    const struct describe_configs_response_results *settings; /* with an error, the mirror keeps all records */
    bool exists;                                  /* the image has the mirror */
};

struct topic_plan {
    struct copied_settings changes; /* what is to be set on the mirror; an empty override is removed */
    int16_t replicas;               /* at least 1; of an existing mirror, the fewest that a partition has */
    int32_t min_insync_replicas;    /* effective: from 1 to `replicas` */
    bool tiered;
};

/* A new mirror has the link's number of replicas. Without one, it has the source's as far as there are nodes, and at
 * least this cluster's default. Adds what differs even with the plan's changes to `findings`. The result borrows from
 * `arena` only. */
struct topic_plan topic_plan_make(const struct topic_plan_input *input, struct arena *arena, struct findings *findings);

/* The bytes of a tiered partition with offsets from `start` to `end`, if its records in the store are as large as the
 * `local_bytes` from `local_start` on. At most `limit`. -1: an input is unknown, or no record is local. */
int64_t topic_plan_tiered_bytes(int64_t local_bytes, int64_t start, int64_t local_start, int64_t end, int64_t limit);

#endif
