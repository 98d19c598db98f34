/* Partitions that a member of a consumer group has, or is to have, by topic. One allocation; never changed, only
 * replaced. NULL: none. */
#ifndef COORDINATOR_MEMBER_ASSIGNMENT_H
#define COORDINATOR_MEMBER_ASSIGNMENT_H

#include "common/base/arena.h"
#include "common/base/uuid.h"

struct held_topic {
    struct uuid id;
    int32_t count; /* not 0 */
    int32_t *partitions;
    int32_t *epochs; /* the member's when it got each; NULL: not kept */
};

struct holdings {
    int32_t count;
    struct held_topic topics[];
};

static inline int32_t holdings_topic_count(const struct holdings *holdings)
{
    return holdings != NULL ? holdings->count : 0;
}

/* For what a record tells. Whether such partitions can be: their numbers are places in arrays. */
bool held_topic_possible(const struct held_topic *topic);
/* `count`: of the topic's epochs. Where they are not one for each partition, all get `epoch`, in the arena. */
void held_topic_complete(struct held_topic *topic, int32_t count, int32_t epoch, struct arena *arena);

/* Copies the topics that have partitions; for memory_free. */
struct holdings *holdings_make(const struct held_topic *topics, int32_t count);
/* The same in ascending order, in the arena; each partition once, the last epoch counts. Never NULL. */
struct holdings *holdings_sort(const struct held_topic *topics, int32_t count, struct arena *arena);

/* For those in ascending order. */
const struct held_topic *holdings_find(const struct holdings *holdings, struct uuid topic);
/* Where the partition is; -1: it is not there. */
int32_t held_topic_find(const struct held_topic *topic, int32_t partition);
/* Whether both have the same partitions, whatever the epochs. */
bool holdings_same(const struct holdings *a, const struct holdings *b);

#endif
