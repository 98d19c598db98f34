/* The uniform assignor for homogeneous subscriptions. Members keep their partitions up to their quota, and the
 * remaining partitions go to the members below their quota. */
#include "common/base/assert.h"
#include "storage-node/coordinator/group/assignor/assignors.h"
#include "storage-node/coordinator/group/base/java_hash_order.h"

struct uniform {
    struct assign_group *group;
    /* The unassigned partitions, in the order in which they will be assigned. */
    int32_t *loose_topic;
    int32_t *loose_partition;
    int32_t loose_count;
    int32_t *missing; /* by member: partitions that it lacks to reach its quota */
    int32_t extras;   /* members that may still get one extra partition */
};

static void loosen(struct uniform *uniform, int32_t topic, int32_t partition)
{
    uniform->loose_topic[uniform->loose_count] = topic;
    uniform->loose_partition[uniform->loose_count++] = partition;
}

/* Collects the unassigned partitions. Returns the total number of partitions. */
static int32_t find_loose(struct uniform *uniform)
{
    const struct assign_group *group = uniform->group;
    int32_t total = 0;

    for (int32_t i = 0; i < group->topic_count; i++) {
        total += group->topics[i].partitions;
    }
    uniform->loose_topic = arena_need(group->arena, (size_t)total, sizeof(*uniform->loose_topic));
    uniform->loose_partition = arena_need(group->arena, (size_t)total, sizeof(*uniform->loose_partition));
    for (int32_t i = 0; i < group->topic_count; i++) {
        for (int32_t p = 0; p < group->topics[i].partitions; p++) {
            if (group->topics[i].owner[p] < 0) {
                loosen(uniform, i, p);
            }
        }
    }
    return total;
}

/* Unassigns the member's partitions above `quota`. Returns how many it lacks to reach the quota. */
static int32_t member_revoke(struct uniform *uniform, struct assign_member *member, int32_t quota)
{
    int32_t total = 0;
    int32_t kept = 0;

    for (int32_t i = 0; i < member->share_count; i++) {
        total += member->shares[i].count;
    }
    if (total <= quota) {
        return quota - total;
    }
    assign_member_own(uniform->group, member, 0);
    member->changed = true;
    for (int32_t i = 0; i < member->share_count; i++) {
        struct assign_share share = member->shares[i];

        for (int32_t k = quota; k < share.count; k++) {
            loosen(uniform, share.topic, share.partitions[k]);
        }
        share.count = share.count < quota ? share.count : quota;
        quota -= share.count;
        if (share.count > 0) {
            member->shares[kept++] = share;
        }
    }
    member->share_count = kept;
    assign_member_finish(uniform->group, member);
    return 0;
}

/* Fixes each member's quota. A member that already has an extra partition keeps it while extras remain. Any other
 * member gets one only when there are as many extras left as members. */
static void revoke_all(struct uniform *uniform, int32_t least)
{
    const struct assign_group *group = uniform->group;

    for (int32_t i = 0; i < group->member_count; i++) {
        bool extra = uniform->extras > 0;
        int32_t missing = member_revoke(uniform, &group->members[i], least + (extra ? 1 : 0));

        if (missing > 0 && extra && group->member_count - i > uniform->extras) {
            missing--;
            extra = false;
        }
        uniform->extras -= extra ? 1 : 0;
        uniform->missing[i] = missing;
    }
}

/* Gives the member `count` unassigned partitions, starting at index `at`. */
static void member_fill(const struct uniform *uniform, struct assign_member *member, int32_t at, int32_t count)
{
    const int32_t end = at + count;

    assign_member_own(uniform->group, member, count);
    while (at < end) {
        const int32_t topic = uniform->loose_topic[at];
        int32_t same = 1;

        while (at + same < end && uniform->loose_topic[at + same] == topic) {
            same++;
        }
        assign_member_add(uniform->group, member, topic, &uniform->loose_partition[at], same,
                          JAVA_BUCKETS_DEFAULT);
        at += same;
    }
    assign_member_finish(uniform->group, member);
}

void assign_uniform(struct assign_group *group)
{
    struct uniform uniform = {.group = group};
    int32_t total;
    int32_t at = 0;

    if (!group->alike) {
        assign_uniform_mixed(group);
        return;
    }
    total = find_loose(&uniform);
    uniform.missing = arena_need(group->arena, (size_t)group->member_count, sizeof(*uniform.missing));
    uniform.extras = total % group->member_count;
    revoke_all(&uniform, total / group->member_count);
    for (int32_t i = 0; i < group->member_count; i++) {
        const int32_t left = uniform.loose_count - at;
        const int32_t count = uniform.missing[i] < left ? uniform.missing[i] : left;

        if (count > 0) {
            member_fill(&uniform, &group->members[i], at, count);
            at += count;
        }
    }
    ASSERT(at == uniform.loose_count);
}
