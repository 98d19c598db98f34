/* The consumer protocol metadata that a group's members exchange through the coordinator: their subscriptions, and the
 * assignments that the group's leader computes. Pure. */
#ifndef CLI_ASSIGNOR_H
#define CLI_ASSIGNOR_H

#include "common/base/arena.h"
#include "common/base/buffer.h"

/* The strategy, by the name that Kafka's clients have for it: each topic's partitions in runs, members by their ids. */
#define ASSIGNOR_NAME "range"

struct assignor_member {
    struct string id;
    struct bytes metadata;    /* its encoded subscription */
    struct buffer assignment; /* filled by assignor_range; the caller frees it */
};

struct assignor_topic {
    struct string name;
    int32_t partition_count;
};

/* The metadata of a member that reads one topic. */
void assignor_subscribe(struct string topic, struct buffer *metadata);
/* The distinct subscribed topics, in `arena`. The caller fills in their partition counts. */
struct assignor_topic *assignor_topics(const struct assignor_member *members, size_t count, struct arena *arena,
                                       size_t *topic_count);
/* Fills the members' assignments, and sorts the members. */
void assignor_range(struct assignor_member *members, size_t member_count, const struct assignor_topic *topics,
                    size_t topic_count);
/* The partitions of `topic` in an assignment; their number, -1 if it is malformed. In the arena. */
int32_t assignor_partitions(struct bytes assignment, struct string topic, struct arena *arena, int32_t **partitions);

#endif
