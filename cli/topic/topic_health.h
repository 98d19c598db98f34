/* What Metadata omits about a topic: its eligible leader replicas (KIP-966), how many replicas must be in
 * sync for a write with acks=all, and the settings that differ from the defaults. */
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
    bool settings_denied; /* the user is known to lack DescribeConfigs */
    bool settings_known;
    struct buffer settings; /* pairs of a key and a value, each ended by a zero byte */
};

/* Queries `node`, which may be NULL, for at most TOPIC_HEALTH_BATCH topics, and fills one element of `healths` for
 * each. Values that it does not return stay empty, and no error is printed. */
void topic_health_fetch(struct server *node, const struct metadata_response_topics *topics, int32_t count,
                        struct topic_health *healths);
void topic_health_deinit(struct topic_health *health);
/* Append the line "Settings", or write the member "configs", which is null if they are unknown. */
void topic_health_append_settings(struct buffer *out, const struct topic_health *health);
void topic_health_settings_json(struct json_writer *json, const struct topic_health *health);
/* Never NULL. */
const struct eligible_ids *topic_health_eligible(const struct topic_health *health, int32_t partition);
/* How many partitions have a leader, but too few in-sync replicas for a write with acks=all. May ask a node for the
 * reassignments. */
int32_t topic_health_count_under(struct cli *cli, const struct metadata_response_topics *topic, int32_t minimum);

#endif
