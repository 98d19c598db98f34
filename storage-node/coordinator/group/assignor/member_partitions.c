/* Modifies a member's partitions for the assignors, keeping the order that Kafka's hash tables would have. */
#include "storage-node/coordinator/group/assignor/assignors.h"
#include "storage-node/coordinator/group/base/java_hash_order.h"

static void order_shares(const struct assign_group *group, struct assign_member *member, uint32_t places)
{
    const struct arena_mark mark = arena_mark(group->arena);
    const int32_t count = member->share_count;
    struct assign_share *copy;
    uint32_t *place;
    int32_t *order;

    if (count < 2) {
        return;
    }
    place = arena_need(group->arena, (size_t)count, sizeof(*place));
    order = arena_need(group->arena, (size_t)count, sizeof(*order));
    copy = arena_need(group->arena, (size_t)count, sizeof(*copy));
    for (int32_t i = 0; i < count; i++) {
        place[i] = java_bucket(java_hash_uuid(group->topics[member->shares[i].topic].id), places);
        copy[i] = member->shares[i];
    }
    java_order(place, count, places, order, group->arena);
    for (int32_t i = 0; i < count; i++) {
        member->shares[i] = copy[order[i]];
    }
    arena_rewind(group->arena, &mark);
}

void assign_member_own(const struct assign_group *group, struct assign_member *member, int32_t more)
{
    struct assign_share *shares;

    if (member->own) {
        return;
    }
    member->own = true;
    member->places = java_buckets((uint32_t)member->had, (uint32_t)member->had);
    shares = arena_need(group->arena, (size_t)member->share_count + (size_t)more, sizeof(*shares));
    for (int32_t i = 0; i < member->share_count; i++) {
        struct assign_share *share = &shares[i];

        *share = member->shares[i];
        share->places = java_buckets_of_copy((uint32_t)share->count, (uint32_t)share->count);
        share->partitions = arena_need(group->arena, (size_t)share->count, sizeof(*share->partitions));
        memcpy(share->partitions, member->shares[i].partitions, (size_t)share->count * sizeof(*share->partitions));
        java_order_numbers(share->partitions, share->count, share->places, group->arena);
    }
    member->shares = shares;
    order_shares(group, member, java_buckets(JAVA_BUCKETS_DEFAULT, (uint32_t)member->had));
}

/* Finds or adds the member's share of a topic. This mimics Java's computeIfAbsent, which Kafka calls for each
 * partition: it puts a new entry first in its bucket, and grows a full table before the lookup, not after the
 * insertion. */
static struct assign_share *member_share(struct assign_member *member, int32_t topic, uint32_t expected)
{
    member->places = java_buckets(member->places, (uint32_t)member->share_count);
    for (int32_t i = 0; i < member->share_count; i++) {
        if (member->shares[i].topic == topic) {
            return &member->shares[i];
        }
    }
    memmove(member->shares + 1, member->shares, (size_t)member->share_count * sizeof(*member->shares));
    member->share_count++;
    member->shares[0] = (struct assign_share){.topic = topic, .places = java_buckets(expected, 0)};
    return member->shares;
}

void assign_member_add(const struct assign_group *group, struct assign_member *member, int32_t topic,
                       const int32_t *partitions, int32_t count, uint32_t expected)
{
    struct assign_share *share = member_share(member, topic, expected);
    int32_t *all = arena_need(group->arena, (size_t)share->count + (size_t)count, sizeof(*all));

    if (count > 1) {
        member->places = java_buckets(member->places, (uint32_t)member->share_count);
    }
    if (share->count > 0) {
        memcpy(all, share->partitions, (size_t)share->count * sizeof(*all));
    }
    memcpy(all + share->count, partitions, (size_t)count * sizeof(*all));
    share->partitions = all;
    share->count += count;
    share->places = java_buckets(share->places, (uint32_t)share->count);
    java_order_numbers(all, share->count, share->places, group->arena);
    member->changed = true;
}

void assign_member_finish(const struct assign_group *group, struct assign_member *member)
{
    order_shares(group, member, member->places);
}
