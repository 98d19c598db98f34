/* How a consumer group's partitions are dealt out to its members. The results are those of Kafka 4.3's assignors,
 * down to which partition goes to whom: a group that moves from one to the other moves nothing.
 *
 *   uniform  everybody gets as many, as few as possible move
 *   range    of each topic the first member gets the first partitions, and so on: topics with as many partitions are
 *            dealt out alike
 *
 * Pure: arrays in, arrays out. Takes time and memory in proportion to members and partitions. */
#ifndef COORDINATOR_ASSIGNORS_H
#define COORDINATOR_ASSIGNORS_H

#include "common/base/arena.h"
#include "common/base/uuid.h"

struct assign_topic {
    struct uuid id;
    int32_t partitions;
    int32_t *owner; /* by partition: the number of the member who has it, -1: nobody */
};

/* What a member has of a topic. */
struct assign_share {
    int32_t topic; /* its number */
    int32_t count;
    int32_t *partitions; /* in the order in which Kafka's record lists them */
    uint32_t places;     /* for the assignors: of the table that Kafka keeps them in; 0: it is not theirs yet */
};

struct assign_member {
    struct string id;
    struct string instance_id; /* null: a dynamic member */
    int32_t topic_count;
    const int32_t *topics; /* that it reads */
    int32_t had; /* topics, with those that are gone or not read any more, which `shares` lacks */
    int32_t share_count;
    struct assign_share *shares; /* what it has had, later what it is to have; in the order of the record */
    bool changed;                /* by the assignor, or by the caller, who left something out */
    bool own;                    /* for the assignors: `shares` is no longer the caller's */
    uint32_t places;             /* ... and these are the places of the table that Kafka keeps it in */
};

struct assign_group {
    struct arena *arena; /* for all that is made */
    int32_t topic_count;
    struct assign_topic *topics; /* in the order in which Kafka goes over them */
    int32_t member_count;        /* at least 1 */
    struct assign_member *members; /* the same */
    bool alike; /* all members read all topics */
};

void assign_uniform(struct assign_group *group);
void assign_range(struct assign_group *group);

/* For the files of the uniform assignor. Where members read different topics: */
void assign_uniform_mixed(struct assign_group *group);
/* The shares become the member's own: they may be changed, and there is room for `more`. Does nothing the second
 * time. */
void assign_member_own(const struct assign_group *group, struct assign_member *member, int32_t more);
/* Adds partitions of one topic to a member that owns its shares. If it is the first of that topic, Kafka makes a
 * table for `expected`. */
void assign_member_add(const struct assign_group *group, struct assign_member *member, int32_t topic,
                       const int32_t *partitions, int32_t count, uint32_t expected);
/* The shares come into the order of the record, when all is done. */
void assign_member_finish(const struct assign_group *group, struct assign_member *member);

#endif
