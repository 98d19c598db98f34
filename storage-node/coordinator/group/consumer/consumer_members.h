/* The members of a consumer group and what they read. For the files of the consumer group. */
#ifndef COORDINATOR_CONSUMER_MEMBERS_H
#define COORDINATOR_CONSUMER_MEMBERS_H

#include "storage-node/coordinator/group/consumer/consumer_group.h"

struct read_topic {
    struct string name;  /* owned */
    int32_t by_name;     /* members that name it */
    int32_t by_pattern;  /* patterns of members that match it */
};

struct owned_topic {
    struct uuid id;
    int32_t count;   /* of partitions that somebody has */
    int32_t room;    /* of `members` */
    int32_t *members; /* by partition: how many have it. More than one only after a write has failed. */
};

/* NULL: there is none. */
struct consumer_member *consumer_member_find(const struct consumer_group *group, struct string id);
struct consumer_member *consumer_member_find_static(const struct consumer_group *group, struct string instance_id);
/* One that has an id and nothing else; at epoch 0. */
struct consumer_member *consumer_member_add(struct consumer_group *group, struct string id);
/* Takes it out; its records are to be taken back. */
void consumer_member_remove(struct consumer_group *group, struct consumer_member *member);
/* Another process has taken over a static member's place. */
void consumer_member_rename(struct consumer_group *group, struct consumer_member *member, struct string id);
void consumer_member_changed(struct consumer_group *group, struct consumer_member *member, unsigned changes);

/* Each takes what is told over; false: it is the same as before. */
bool consumer_member_set_instance(struct consumer_group *group, struct consumer_member *member, struct string value);
bool consumer_member_set_topics(struct consumer_group *group, struct consumer_member *member,
                                const struct string *topics, int32_t count);
bool consumer_member_set_pattern(struct consumer_group *group, struct consumer_member *member, struct string text);
bool consumer_member_set_assignor(struct consumer_group *group, struct consumer_member *member, struct string name);
/* What a member of the classic protocol told; NULL: it is none. Takes it over. */
void consumer_member_set_classic(struct consumer_group *group, struct consumer_member *member,
                                 struct classic_metadata *classic);
/* Takes both over, which are in ascending order. */
void consumer_member_set_assignment(struct consumer_group *group, struct consumer_member *member,
                                    struct member_assignment *assigned, struct member_assignment *revoking);

struct consumer_pattern *consumer_pattern_find(const struct consumer_group *group, struct string text);
/* Made if there is none. */
struct consumer_pattern *consumer_pattern_need(struct consumer_group *group, struct string text);
/* What the pattern matches now; copies. */
void consumer_pattern_set_topics(struct consumer_group *group, struct consumer_pattern *pattern,
                                 const struct string *topics, int32_t count);

/* Whether somebody has the partition. */
bool consumer_group_owned(const struct consumer_group *group, struct uuid topic, int32_t partition);
/* Whether all members read the same topics, and by the same means: as Kafka tells it. */
bool consumer_group_alike(const struct consumer_group *group);
/* Whether the member reads a topic of that name. */
bool consumer_member_reads(const struct consumer_group *group, const struct consumer_member *member,
                           struct string topic);

/* target_assignment.c: deals out the partitions for the group's epoch. `newest` has come in this step; NULL: nobody
 * has. `replaced`: in the place of another one. */
void consumer_group_assign(struct consumer_group *group, const struct consumer_member *newest, bool replaced,
                           const struct group_step *step);
/* consumer_reconcile.c: brings the member nearer to its target. `owned`: what it says that it has, in ascending order;
 * NULL: it says nothing. True: it has other partitions now. */
bool consumer_member_reconcile(struct consumer_group *group, struct consumer_member *member,
                               const struct member_assignment *owned, bool reads_other, const struct group_step *step);

/* consumer_group.c: what follows when a member has come or told something: a new target perhaps, and its own way
 * towards it. True: it has other partitions now. */
bool consumer_group_advance(struct consumer_group *group, struct consumer_member *member, bool fresh, bool replaced,
                            bool reads_other, const struct member_assignment *owned, const struct group_step *step);

/* Sorted, each once; in one allocation, for memory_free. */
struct string *consumer_names_make(const struct string *names, int32_t *count);

#endif
