/* Partitions that a member of a consumer group has, or is to have, by topic. One allocation; never changed, only
 * replaced. NULL: none. */
#ifndef COORDINATOR_MEMBER_ASSIGNMENT_H
#define COORDINATOR_MEMBER_ASSIGNMENT_H

#include "common/base/arena.h"
#include "common/base/uuid.h"

struct assigned_topic {
    struct uuid id;
    int32_t count; /* not 0 */
    int32_t *partitions;
    int32_t *epochs; /* the member's when it got each; NULL: not kept */
};

struct member_assignment {
    int32_t count;
    struct assigned_topic topics[];
};

static inline int32_t assignment_topic_count(const struct member_assignment *holdings)
{
    return holdings != NULL ? holdings->count : 0;
}

/* For what a record tells. Whether such partitions can be: their numbers are places in arrays. */
bool assigned_topic_possible(const struct assigned_topic *topic);
/* `count`: of the topic's epochs. Where they are not one for each partition, all get `epoch`, in the arena. */
void assigned_topic_complete(struct assigned_topic *topic, int32_t count, int32_t epoch, struct arena *arena);

/* Copies the topics that have partitions; for memory_free. */
struct member_assignment *assignment_make(const struct assigned_topic *topics, int32_t count);
/* The same in ascending order, in the arena; each partition once, the last epoch counts. Never NULL. */
struct member_assignment *assignment_sort(const struct assigned_topic *topics, int32_t count, struct arena *arena);

/* For those in ascending order. */
const struct assigned_topic *assignment_find(const struct member_assignment *holdings, struct uuid topic);
/* Where the partition is; -1: it is not there. */
int32_t assigned_topic_find(const struct assigned_topic *topic, int32_t partition);
/* Whether both have the same partitions, whatever the epochs. */
bool assignment_same(const struct member_assignment *a, const struct member_assignment *b);

#endif
