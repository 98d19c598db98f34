/* The range assignor. It is sticky only because it always visits the members in the same order: static members by
 * instance id, then the others by member id. */
#include "storage-node/coordinator/group/assignor/assignors.h"
#include "storage-node/coordinator/group/base/java_hash_order.h"

#include <stdlib.h>

/* The progress of one topic's assignment. */
struct range {
    int32_t readers;
    int32_t least; /* partitions that every subscriber gets */
    int32_t extras; /* subscribers that still get one extra partition */
    int32_t next;
};

static int member_compare(const void *left, const void *right)
{
    const struct assign_member *a = *(struct assign_member *const *)left;
    const struct assign_member *b = *(struct assign_member *const *)right;

    if (a->instance_id.data != NULL && b->instance_id.data != NULL) {
        return string_compare(a->instance_id, b->instance_id);
    }
    if (a->instance_id.data != NULL || b->instance_id.data != NULL) {
        return a->instance_id.data != NULL ? -1 : 1;
    }
    return string_compare(a->id, b->id);
}

static bool share_is(const struct assign_share *share, int32_t first, int32_t count)
{
    if (share->count != count) {
        return false;
    }
    for (int32_t i = 0; i < count; i++) {
        if (share->partitions[i] < first || share->partitions[i] >= first + count) {
            return false;
        }
    }
    return true;
}

static bool member_has(const struct assign_member *member, int32_t topic, int32_t first, int32_t count)
{
    for (int32_t i = 0; i < member->share_count; i++) {
        if (member->shares[i].topic == topic) {
            return share_is(&member->shares[i], first, count);
        }
    }
    return false;
}

static void member_assign(const struct assign_group *group, struct assign_member *member, struct range *ranges)
{
    struct assign_share *shares = arena_need(group->arena, (size_t)member->topic_count, sizeof(*shares));
    int32_t count = 0;

    for (int32_t i = 0; i < member->topic_count; i++) {
        const int32_t topic = member->topics[i];
        struct range *range = &ranges[topic];
        const int32_t size = range->least + (range->extras > 0 ? 1 : 0);

        range->extras -= range->extras > 0 ? 1 : 0;
        if (size == 0) {
            continue;
        }
        member->changed = member->changed || !member_has(member, topic, range->next, size);
        shares[count] = (struct assign_share){
            .topic = topic, .count = size, .partitions = arena_need(group->arena, (size_t)size, sizeof(int32_t))};
        for (int32_t k = 0; k < size; k++) {
            shares[count].partitions[k] = range->next++;
        }
        count++;
    }
    member->changed = member->changed || count != member->share_count;
    if (member->changed) {
        member->shares = shares;
        member->share_count = count;
        member->own = true;
        member->places = java_buckets((uint32_t)member->topic_count * 4 / 3 + 1, (uint32_t)count);
        assign_member_finish(group, member);
    }
}

void assign_range(struct assign_group *group)
{
    struct assign_member **sorted =
        arena_need(group->arena, (size_t)group->member_count, sizeof(struct assign_member *));
    struct range *ranges = arena_need(group->arena, (size_t)group->topic_count, sizeof(*ranges));

    for (int32_t i = 0; i < group->member_count; i++) {
        sorted[i] = &group->members[i];
        for (int32_t k = 0; k < sorted[i]->topic_count; k++) {
            ranges[sorted[i]->topics[k]].readers++;
        }
    }
    for (int32_t i = 0; i < group->topic_count; i++) {
        const int32_t readers = ranges[i].readers > 0 ? ranges[i].readers : 1;

        ranges[i].least = group->topics[i].partitions / readers;
        ranges[i].extras = group->topics[i].partitions % readers;
    }
    qsort(sorted, (size_t)group->member_count, sizeof(struct assign_member *), member_compare);
    for (int32_t i = 0; i < group->member_count; i++) {
        member_assign(group, sorted[i], ranges);
    }
}
