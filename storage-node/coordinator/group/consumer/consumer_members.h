/* The members of a consumer group, with indexes of their subscriptions and owned partitions. Internal to the consumer
 * group and the coordinator. Both the rules and replay use the setters here, which keep the indexes consistent but do
 * not mark a member dirty: the rules call epoch_member_changed for that. To "read" a topic is to subscribe to it. */
#ifndef COORDINATOR_CONSUMER_MEMBERS_H
#define COORDINATOR_CONSUMER_MEMBERS_H

#include "storage-node/coordinator/group/consumer/consumer_group.h"

struct read_topic {
    struct string name;  /* owned; first, for has_name */
    int32_t by_name;     /* members that subscribe to it by name */
    int32_t by_pattern;  /* patterns in use that match it */
};

struct owned_topic {
    struct uuid id;
    int32_t count;   /* the sum of `members` */
    int32_t room;    /* the capacity of `members` */
    int32_t *members; /* by partition: the number of owners, which exceeds 1 only after a failed write */
};

/* Operations of struct group_ops. */
void *consumer_group_create(void);
void consumer_group_destroy(void *state);
bool consumer_group_reads(const void *state, struct string topic);

/* These setters copy the value and return whether it changed. */
bool consumer_member_set_topics(struct consumer_group *group, struct consumer_member *member,
                                const struct string *topics, int32_t count);
bool consumer_member_set_pattern(struct consumer_group *group, struct consumer_member *member, struct string text);
bool consumer_member_set_assignor(struct consumer_group *group, struct consumer_member *member, struct string name);
/* Copies what a classic member sent in its JoinGroup. `count` is 0 for a member of the consumer protocol. */
void consumer_member_set_classic(struct consumer_group *group, struct consumer_member *member,
                                 const struct join_group_request_protocols *protocols, int32_t count,
                                 int32_t session_timeout_ms);
/* Takes ownership of both assignments, which must be sorted. */
void consumer_member_set_assignment(struct consumer_group *group, struct consumer_member *member,
                                    struct member_assignment *assigned, struct member_assignment *revoking);

struct consumer_pattern *consumer_pattern_find(const struct consumer_group *group, struct string text);
/* Finds the pattern, or adds it unresolved. */
struct consumer_pattern *consumer_pattern_need(struct consumer_group *group, struct string text);
/* Replaces the pattern's matched topics with a copy of `topics`. */
void consumer_pattern_set_topics(struct consumer_group *group, struct consumer_pattern *pattern,
                                 const struct string *topics, int32_t count);

/* Whether any member is assigned the partition or is still revoking it. */
bool consumer_group_owned(const struct consumer_group *group, struct uuid topic, int32_t partition);
/* Whether the subscriptions are homogeneous by Kafka's definition: all members name the same topics, or all use the
 * same pattern and name none. */
bool consumer_group_homogeneous(const struct consumer_group *group);
/* Whether the member subscribes to the topic, by name or by pattern. */
bool consumer_member_reads(const struct consumer_group *group, const struct consumer_member *member,
                           struct string topic);

/* target_assignment.c: computes the target assignment for the group epoch. `newest` is the member that joined in this
 * step, or NULL; `replaced` means that it replaced a static member. Both only serve to reproduce Kafka's member
 * order. */
void consumer_group_assign(struct consumer_group *group, const struct consumer_member *newest, bool replaced,
                           const struct group_step *step);
/* consumer_reconcile.c: moves the member towards its target. `owned` is the sorted set of partitions that it reported,
 * or NULL if the request omits them. `reads_other` means that its subscription changed. Returns whether its assigned
 * partitions changed. */
bool consumer_member_reconcile(struct consumer_group *group, struct consumer_member *member,
                               const struct member_assignment *owned, bool reads_other, const struct group_step *step);

/* consumer_group.c: call after a member joined (`fresh`) or sent a heartbeat. Bumps the group epoch and computes a new
 * target if needed, then reconciles the member. Returns whether its assigned partitions changed. */
bool consumer_group_advance(struct consumer_group *group, struct consumer_member *member, bool fresh, bool replaced,
                            bool reads_other, const struct member_assignment *owned, const struct group_step *step);

#endif
