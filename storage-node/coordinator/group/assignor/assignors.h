/* The server-side assignors, which compute a consumer group's target assignment. consumer/target_assignment.c prepares
 * their input and applies their result. The results match those of Kafka 4.3 on Java 25 partition for partition, so
 * moving a group between Kafka and Millrace moves no partition.
 *
 *   uniform  balances the number of partitions per member, and moves as few as possible
 *   range    gives each member a contiguous range of each topic, so that topics with equal partition counts are
 *            assigned alike
 *
 * Pure: arrays in, arrays out. Time and memory are proportional to members and partitions. Kafka's results depend on
 * the iteration order of its hash tables, so the `places` fields track their bucket counts (java_hash_order.h). */
#ifndef COORDINATOR_ASSIGNORS_H
#define COORDINATOR_ASSIGNORS_H

#include "common/base/arena.h"
#include "common/base/uuid.h"

struct assign_topic {
    struct uuid id;
    int32_t partitions;
    int32_t *owner; /* by partition: the index of the member that had it, or -1; the assignors overwrite it */
};

/* A member's partitions of one topic. */
struct assign_share {
    int32_t topic; /* index in the group's `topics` */
    int32_t count;
    int32_t *partitions; /* in the order in which Kafka's record lists them */
    uint32_t places;     /* internal: buckets of Kafka's set of these partitions; 0 before assign_member_own */
};

struct assign_member {
    struct string id;
    struct string instance_id; /* null: a dynamic member */
    int32_t topic_count;
    const int32_t *topics; /* the subscribed topics, as indexes in the group's `topics` */
    int32_t had; /* topics in the previous target, including deleted and unsubscribed ones that `shares` omits */
    int32_t share_count;
    struct assign_share *shares; /* in: the previous target; out: the new one; in the order of Kafka's record */
    bool changed;                /* set by the assignor, or by the caller if it dropped part of the previous target */
    bool own;                    /* internal: `shares` is the assignor's copy */
    uint32_t places;             /* internal: buckets of Kafka's map of the shares */
};

struct assign_group {
    struct arena *arena; /* holds the results and scratch memory */
    int32_t topic_count;
    struct assign_topic *topics; /* in Kafka's iteration order */
    int32_t member_count;        /* at least 1 */
    struct assign_member *members; /* in Kafka's iteration order */
    bool alike; /* homogeneous subscriptions: every member subscribes to every topic */
};

void assign_uniform(struct assign_group *group);
void assign_range(struct assign_group *group);

/* The rest is internal to this folder. uniform_heterogeneous.c: assign_uniform for differing subscriptions. */
void assign_uniform_mixed(struct assign_group *group);
/* Replaces the member's shares with a modifiable copy that has capacity for `more` further shares. Later calls do
 * nothing. */
void assign_member_own(const struct assign_group *group, struct assign_member *member, int32_t more);
/* Adds partitions of one topic, after assign_member_own. `expected` is the capacity that Kafka gives the set if these
 * are the member's first partitions of the topic. */
void assign_member_add(const struct assign_group *group, struct assign_member *member, int32_t topic,
                       const int32_t *partitions, int32_t count, uint32_t expected);
/* Sorts the shares into the order of Kafka's record. Call after the member's last change. */
void assign_member_finish(const struct assign_group *group, struct assign_member *member);

#endif
