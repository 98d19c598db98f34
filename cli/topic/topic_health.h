/* What Metadata omits about a topic's replicas: the eligible leader replicas (KIP-966), and how many replicas must be
 * in sync for a write with acks=all. */
#ifndef CLI_TOPIC_HEALTH_H
#define CLI_TOPIC_HEALTH_H

#include "cli/client/session.h"
#include "wire/metadata.h"

#define TOPIC_HEALTH_IDS_MAX 32
#define TOPIC_HEALTH_BATCH 200

struct eligible_ids {
    int32_t count;
    int32_t ids[TOPIC_HEALTH_IDS_MAX];
};

struct topic_health {
    int32_t minimum; /* min.insync.replicas; 0: not known */
    int32_t count;
    struct eligible_ids *eligible; /* by index of the partition, `count` of them */
    bool any_eligible;
};

/* Queries a node for at most TOPIC_HEALTH_BATCH topics, and fills one element of `healths` for each. Values that it
 * does not return stay empty, and no error is printed. */
void topic_health_fetch(struct cli *cli, const struct metadata_response_topics *topics, int32_t count,
                        struct topic_health *healths);
void topic_health_deinit(struct topic_health *health);
/* Never NULL. */
const struct eligible_ids *topic_health_eligible(const struct topic_health *health, int32_t partition);
/* How many partitions have a leader, but too few in-sync replicas for a write with acks=all. May ask a node for the
 * reassignments. */
int32_t topic_health_count_under(struct cli *cli, const struct metadata_response_topics *topic, int32_t minimum);

#endif
