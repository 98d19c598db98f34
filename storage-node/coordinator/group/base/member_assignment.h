/* A set of partitions by topic: the current or target assignment of a consumer group member, or the tasks of a streams
 * group member. An assignment is one allocation and is replaced rather than modified. NULL is the empty assignment. */
#ifndef COORDINATOR_MEMBER_ASSIGNMENT_H
#define COORDINATOR_MEMBER_ASSIGNMENT_H

#include "common/base/arena.h"
#include "common/base/uuid.h"

struct assigned_topic {
    struct uuid id;
    int32_t count; /* never 0 in an assignment */
    int32_t *partitions;
    int32_t *epochs; /* by partition: the member epoch at which it was assigned; NULL: not tracked */
};

struct member_assignment {
    int32_t count;
    struct assigned_topic topics[];
};

static inline int32_t assignment_topic_count(const struct member_assignment *assignment)
{
    return assignment != NULL ? assignment->count : 0;
}

/* Whether all partition numbers are in [0, 2^24). Check those from a record, because they are used as array indexes. */
bool assigned_topic_possible(const struct assigned_topic *topic);
/* Ensures one epoch per partition. `count` is the length of topic->epochs; if it is not the number of partitions, all
 * partitions get `epoch`, in a new array in `arena`. */
void assigned_topic_complete(struct assigned_topic *topic, int32_t count, int32_t epoch, struct arena *arena);
/* Copies the topic's partition numbers into `arena`, for a response. */
int32_t *assigned_topic_copy(const struct assigned_topic *topic, struct arena *arena);

/* Copies the topics that have partitions, in the given order. Free with memory_free. NULL if there are none. */
struct member_assignment *assignment_make(const struct assigned_topic *topics, int32_t count);
/* Copies the topics into `arena`, sorted by topic id and partition. Duplicates are merged, and the last epoch wins.
 * Never NULL. */
struct member_assignment *assignment_sort(const struct assigned_topic *topics, int32_t count, struct arena *arena);
/* assignment_make of the result of assignment_sort. `arena` is scratch memory. */
struct member_assignment *assignment_make_sorted(const struct assigned_topic *topics, int32_t count,
                                                 struct arena *arena);

/* The assignment must be sorted. Returns NULL if it lacks the topic. */
const struct assigned_topic *assignment_find(const struct member_assignment *assignment, struct uuid topic);
/* The index of the partition in a sorted topic; -1 if it is absent or `topic` is NULL. */
int32_t assigned_topic_find(const struct assigned_topic *topic, int32_t partition);
/* Whether two sorted assignments have the same partitions. Epochs are ignored. */
bool assignment_same(const struct member_assignment *a, const struct member_assignment *b);
/* Whether every partition of `part` is in the sorted assignment `whole`. */
bool assignment_within(const struct member_assignment *part, const struct member_assignment *whole);
/* Whether any partition of the `count` topics is in the sorted assignment. */
bool assignment_overlaps(const struct member_assignment *assignment, const struct assigned_topic *topics,
                         int32_t count);
/* Whether the sorted assignment has had the partition since `epoch` or earlier. */
bool assignment_has_since(const struct member_assignment *assignment, struct uuid topic, int32_t partition,
                          int32_t epoch);

#endif
