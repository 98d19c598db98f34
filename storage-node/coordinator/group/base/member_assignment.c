/* See member_assignment.h. */
#include "storage-node/coordinator/group/base/member_assignment.h"

#include "common/base/memory.h"

#include <stdlib.h>

#define PARTITION_MAX (1 << 24)

static size_t topic_size(const struct assigned_topic *topic)
{
    return (size_t)topic->count * sizeof(int32_t) * (topic->epochs != NULL ? 2 : 1);
}

/* `at` is the space for the partition and epoch arrays, which follows the topics in the same allocation. */
static void assignment_fill(struct member_assignment *assignment, const struct assigned_topic *topics, int32_t count,
                            int32_t *at)
{
    for (int32_t i = 0; i < count; i++) {
        struct assigned_topic *topic = &assignment->topics[assignment->count];
        const size_t size = (size_t)topics[i].count * sizeof(int32_t);

        if (topics[i].count == 0) {
            continue;
        }
        *topic = (struct assigned_topic){.id = topics[i].id, .count = topics[i].count, .partitions = at};
        memcpy(at, topics[i].partitions, size);
        at += topics[i].count;
        if (topics[i].epochs != NULL) {
            topic->epochs = at;
            memcpy(at, topics[i].epochs, size);
            at += topics[i].count;
        }
        assignment->count++;
    }
}

bool assigned_topic_possible(const struct assigned_topic *topic)
{
    for (int32_t i = 0; i < topic->count; i++) {
        if (topic->partitions[i] < 0 || topic->partitions[i] >= PARTITION_MAX) {
            return false;
        }
    }
    return true;
}

void assigned_topic_complete(struct assigned_topic *topic, int32_t count, int32_t epoch, struct arena *arena)
{
    if (count == topic->count) {
        return;
    }
    topic->epochs = arena_need(arena, (size_t)topic->count, sizeof(*topic->epochs));
    for (int32_t i = 0; i < topic->count; i++) {
        topic->epochs[i] = epoch;
    }
}

int32_t *assigned_topic_copy(const struct assigned_topic *topic, struct arena *arena)
{
    int32_t *partitions = arena_need(arena, (size_t)topic->count, sizeof(*partitions));

    return memcpy(partitions, topic->partitions, (size_t)topic->count * sizeof(*partitions));
}

struct member_assignment *assignment_make(const struct assigned_topic *topics, int32_t count)
{
    struct member_assignment *assignment;
    size_t size = 0;
    int32_t filled = 0;

    for (int32_t i = 0; i < count; i++) {
        size += topic_size(&topics[i]);
        filled += topics[i].count > 0 ? 1 : 0;
    }
    if (filled == 0) {
        return NULL;
    }
    assignment = memory_alloc(sizeof(*assignment) + (size_t)filled * sizeof(assignment->topics[0]) + size);
    assignment->count = 0;
    assignment_fill(assignment, topics, count, (int32_t *)(assignment->topics + filled));
    return assignment;
}

struct held_partition {
    int32_t partition;
    int32_t epoch;
    int32_t number; /* the original index, which keeps the sort stable */
};

static int partition_compare(const void *left, const void *right)
{
    const struct held_partition *a = left;
    const struct held_partition *b = right;

    if (a->partition != b->partition) {
        return a->partition < b->partition ? -1 : 1;
    }
    return (a->number > b->number) - (a->number < b->number);
}

static void topic_sort(struct assigned_topic *topic, struct arena *arena)
{
    struct held_partition *rows;
    int32_t kept = 0;
    bool sorted = true;

    for (int32_t i = 1; i < topic->count; i++) {
        sorted = sorted && topic->partitions[i - 1] < topic->partitions[i];
    }
    if (sorted) {
        return;
    }
    rows = arena_need(arena, (size_t)topic->count, sizeof(*rows));
    for (int32_t i = 0; i < topic->count; i++) {
        rows[i] = (struct held_partition){topic->partitions[i], topic->epochs != NULL ? topic->epochs[i] : 0, i};
    }
    qsort(rows, (size_t)topic->count, sizeof(*rows), partition_compare);
    for (int32_t i = 0; i < topic->count; i++) {
        kept -= kept > 0 && topic->partitions[kept - 1] == rows[i].partition ? 1 : 0;
        topic->partitions[kept] = rows[i].partition;
        if (topic->epochs != NULL) {
            topic->epochs[kept] = rows[i].epoch;
        }
        kept++;
    }
    topic->count = kept;
}

static int topic_compare(const void *left, const void *right)
{
    return uuid_compare(((const struct assigned_topic *)left)->id, ((const struct assigned_topic *)right)->id);
}

/* Concatenates two entries of one topic. The result has epochs only if both have them. */
static struct assigned_topic topic_join(const struct assigned_topic *one, const struct assigned_topic *other,
                                        struct arena *arena)
{
    const size_t count = (size_t)one->count + (size_t)other->count;
    const bool epochs = one->epochs != NULL && other->epochs != NULL;
    const struct assigned_topic both = {.id = one->id,
                                        .count = one->count + other->count,
                                        .partitions = arena_need(arena, count, sizeof(int32_t)),
                                        .epochs = epochs ? arena_need(arena, count, sizeof(int32_t)) : NULL};

    memcpy(both.partitions, one->partitions, (size_t)one->count * sizeof(int32_t));
    memcpy(both.partitions + one->count, other->partitions, (size_t)other->count * sizeof(int32_t));
    if (epochs) {
        memcpy(both.epochs, one->epochs, (size_t)one->count * sizeof(int32_t));
        memcpy(both.epochs + one->count, other->epochs, (size_t)other->count * sizeof(int32_t));
    }
    return both;
}

struct member_assignment *assignment_sort(const struct assigned_topic *topics, int32_t count, struct arena *arena)
{
    struct member_assignment *copy;
    size_t size = 0;
    int32_t kept = 0;

    for (int32_t i = 0; i < count; i++) {
        size += topic_size(&topics[i]);
    }
    copy = arena_need(arena, 1, sizeof(*copy) + (size_t)count * sizeof(copy->topics[0]) + size);
    assignment_fill(copy, topics, count, (int32_t *)(copy->topics + count));
    qsort(copy->topics, (size_t)copy->count, sizeof(copy->topics[0]), topic_compare);
    for (int32_t i = 0; i < copy->count; i++) {
        if (kept > 0 && uuid_equal(copy->topics[kept - 1].id, copy->topics[i].id)) {
            copy->topics[kept - 1] = topic_join(&copy->topics[kept - 1], &copy->topics[i], arena);
        } else {
            copy->topics[kept++] = copy->topics[i];
        }
    }
    copy->count = kept;
    for (int32_t i = 0; i < kept; i++) {
        topic_sort(&copy->topics[i], arena);
    }
    return copy;
}

const struct assigned_topic *assignment_find(const struct member_assignment *assignment, struct uuid topic)
{
    const struct assigned_topic wanted = {.id = topic};

    return assignment == NULL ? NULL
                            : bsearch(&wanted, assignment->topics, (size_t)assignment->count, sizeof(wanted),
                                      topic_compare);
}

int32_t assigned_topic_find(const struct assigned_topic *topic, int32_t partition)
{
    int32_t low = 0;
    int32_t high = topic != NULL ? topic->count : 0;

    while (low < high) {
        const int32_t middle = low + (high - low) / 2;

        if (topic->partitions[middle] == partition) {
            return middle;
        }
        if (topic->partitions[middle] < partition) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return -1;
}

bool assignment_same(const struct member_assignment *a, const struct member_assignment *b)
{
    if (assignment_topic_count(a) != assignment_topic_count(b)) {
        return false;
    }
    for (int32_t i = 0; i < assignment_topic_count(a); i++) {
        const struct assigned_topic *one = &a->topics[i];
        const struct assigned_topic *other = &b->topics[i];

        if (!uuid_equal(one->id, other->id) || one->count != other->count ||
            memcmp(one->partitions, other->partitions, (size_t)one->count * sizeof(int32_t)) != 0) {
            return false;
        }
    }
    return true;
}

struct member_assignment *assignment_make_sorted(const struct assigned_topic *topics, int32_t count,
                                                 struct arena *arena)
{
    const struct member_assignment *sorted = assignment_sort(topics, count, arena);

    return assignment_make(sorted->topics, sorted->count);
}

bool assignment_within(const struct member_assignment *part, const struct member_assignment *whole)
{
    for (int32_t i = 0; i < assignment_topic_count(part); i++) {
        const struct assigned_topic *topic = assignment_find(whole, part->topics[i].id);

        for (int32_t k = 0; k < part->topics[i].count; k++) {
            if (assigned_topic_find(topic, part->topics[i].partitions[k]) < 0) {
                return false;
            }
        }
    }
    return true;
}

bool assignment_overlaps(const struct member_assignment *assignment, const struct assigned_topic *topics,
                         int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        const struct assigned_topic *topic = assignment_find(assignment, topics[i].id);

        for (int32_t k = 0; topic != NULL && k < topics[i].count; k++) {
            if (assigned_topic_find(topic, topics[i].partitions[k]) >= 0) {
                return true;
            }
        }
    }
    return false;
}

bool assignment_has_since(const struct member_assignment *assignment, struct uuid topic, int32_t partition,
                          int32_t epoch)
{
    const struct assigned_topic *held = assignment_find(assignment, topic);
    const int32_t at = assigned_topic_find(held, partition);

    return at >= 0 && held->epochs != NULL && epoch >= held->epochs[at];
}
