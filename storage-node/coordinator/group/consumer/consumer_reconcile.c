/* Reconciliation moves a member towards its target assignment. First the member revokes the partitions that are not in
 * its target, at its old epoch. Once it confirms that, it advances to the assignment epoch and gets the target
 * partitions that have no owner, and the rest as their owners release them. So no partition has two owners. */
#include "common/base/memory.h"
#include "storage-node/coordinator/group/consumer/consumer_members.h"

/* An assignment under construction: unsorted, and its topics may be empty. */
struct pile {
    struct assigned_topic *topics;
    int32_t count;
};

struct reconcile {
    struct consumer_group *group;
    struct consumer_member *member;
    const struct member_assignment *owned; /* as the member reported; NULL: not sent */
    const struct image *image;
    struct arena arena;
    struct pile kept;     /* assigned, and still in the target */
    struct pile revoked;  /* assigned, but no longer in the target */
    struct pile gained;   /* in the target, and free to be assigned now */
    bool unreleased;      /* other members still own part of the target */
};

static struct assigned_topic *pile_add(struct pile *pile, struct arena *arena, struct uuid topic, int32_t room)
{
    struct assigned_topic *row = &pile->topics[pile->count++];

    *row = (struct assigned_topic){.id = topic,
                                   .partitions = arena_need(arena, (size_t)room, sizeof(int32_t)),
                                   .epochs = arena_need(arena, (size_t)room, sizeof(int32_t))};
    return row;
}

static void held_add(struct assigned_topic *topic, int32_t partition, int32_t epoch)
{
    topic->partitions[topic->count] = partition;
    topic->epochs[topic->count++] = epoch;
}

static struct pile pile_make(struct arena *arena, int32_t room)
{
    return (struct pile){.topics = arena_need(arena, (size_t)room, sizeof(struct assigned_topic))};
}

/* Whether the member may still consume any partition of `pile`. Assumed if it did not report what it owns. */
static bool still_owned(const struct member_assignment *owned, const struct pile *pile)
{
    return owned == NULL || assignment_overlaps(owned, pile->topics, pile->count);
}

static bool reads_topic(const struct reconcile *reconcile, struct uuid id)
{
    const struct topic_image *topic = image_topic_by_id(reconcile->image, id);

    return topic != NULL && consumer_member_reads(reconcile->group, reconcile->member, topic_image_name(topic));
}

/* --- the outcome --- */

static bool epochs_same(const struct member_assignment *a, const struct member_assignment *b)
{
    for (int32_t i = 0; i < assignment_topic_count(a); i++) {
        const int32_t *one = a->topics[i].epochs;
        const int32_t *other = b->topics[i].epochs;

        if (one == NULL || other == NULL || memcmp(one, other, (size_t)a->topics[i].count * sizeof(*one)) != 0) {
            return false;
        }
    }
    return true;
}

/* Applies the new state and marks the member dirty, unless nothing changes. Returns whether its assigned partitions
 * changed. */
static bool member_become(struct reconcile *reconcile, enum member_state state, int32_t epoch,
                          const struct pile *assigned, const struct pile *revoking, const struct group_step *step)
{
    struct consumer_member *member = reconcile->member;
    struct member_assignment *now = assignment_make_sorted(assigned->topics, assigned->count, &reconcile->arena);
    struct member_assignment *leaving =
        revoking != NULL ? assignment_make_sorted(revoking->topics, revoking->count, &reconcile->arena) : NULL;
    const bool moved = !assignment_same(now, member->assigned);

    if (!moved && member->base.state == state && member->base.epoch == epoch && member->base.previous_epoch == epoch &&
        assignment_same(leaving, member->revoking) && epochs_same(now, member->assigned) &&
        epochs_same(leaving, member->revoking)) {
        memory_free(now);
        memory_free(leaving);
        return false;
    }
    consumer_member_set_assignment(reconcile->group, member, now, leaving);
    epoch_member_advance(&member->base, state, epoch, step->now_ms);
    return moved;
}

/* --- towards the target --- */

/* Splits the assigned partitions into `kept` and `revoked`. */
static void split_assigned(struct reconcile *reconcile, const struct member_assignment *target)
{
    const struct member_assignment *assigned = reconcile->member->assigned;

    for (int32_t i = 0; i < assignment_topic_count(assigned); i++) {
        const struct assigned_topic *topic = &assigned->topics[i];
        const struct assigned_topic *wanted =
            reads_topic(reconcile, topic->id) ? assignment_find(target, topic->id) : NULL;
        struct assigned_topic *kept = pile_add(&reconcile->kept, &reconcile->arena, topic->id, topic->count);
        struct assigned_topic *revoked = pile_add(&reconcile->revoked, &reconcile->arena, topic->id, topic->count);

        for (int32_t k = 0; k < topic->count; k++) {
            held_add(assigned_topic_find(wanted, topic->partitions[k]) >= 0 ? kept : revoked, topic->partitions[k],
                     topic->epochs != NULL ? topic->epochs[k] : reconcile->member->base.epoch);
        }
    }
}

/* Collects the target partitions that the member lacks and no other member owns. */
static void find_gains(struct reconcile *reconcile, const struct member_assignment *target, int32_t epoch)
{
    const struct consumer_member *member = reconcile->member;

    for (int32_t i = 0; i < target->count; i++) {
        const struct assigned_topic *topic = &target->topics[i];
        const struct assigned_topic *assigned = assignment_find(member->assigned, topic->id);
        const struct assigned_topic *revoking = assignment_find(member->revoking, topic->id);
        struct assigned_topic *gained;

        if (!reads_topic(reconcile, topic->id)) {
            continue;
        }
        gained = pile_add(&reconcile->gained, &reconcile->arena, topic->id, topic->count);
        for (int32_t k = 0; k < topic->count; k++) {
            const int32_t partition = topic->partitions[k];

            if (assigned_topic_find(assigned, partition) >= 0) {
                continue;
            }
            if (consumer_group_owned(reconcile->group, topic->id, partition) &&
                assigned_topic_find(revoking, partition) < 0) {
                reconcile->unreleased = true;
            } else {
                held_add(gained, partition, epoch);
            }
        }
    }
}

static bool pile_has_any(const struct pile *pile)
{
    for (int32_t i = 0; i < pile->count; i++) {
        if (pile->topics[i].count > 0) {
            return true;
        }
    }
    return false;
}

static bool member_advance(struct reconcile *reconcile, const struct group_step *step)
{
    struct consumer_member *member = reconcile->member;
    const int32_t epoch = reconcile->group->base.assignment_epoch;
    const struct member_assignment *target = assignment_sort(member->target != NULL ? member->target->topics : NULL,
                                                             assignment_topic_count(member->target), &reconcile->arena);
    const int32_t had = assignment_topic_count(member->assigned);

    reconcile->kept = pile_make(&reconcile->arena, had + target->count);
    reconcile->revoked = pile_make(&reconcile->arena, had);
    reconcile->gained = pile_make(&reconcile->arena, target->count);
    split_assigned(reconcile, target);
    if (pile_has_any(&reconcile->revoked) && still_owned(reconcile->owned, &reconcile->revoked)) {
        return member_become(reconcile, MEMBER_UNREVOKED, member->base.epoch, &reconcile->kept, &reconcile->revoked,
                             step);
    }
    find_gains(reconcile, target, epoch);
    for (int32_t i = 0; i < reconcile->gained.count; i++) {
        reconcile->kept.topics[reconcile->kept.count++] = reconcile->gained.topics[i];
    }
    return member_become(reconcile, reconcile->unreleased ? MEMBER_UNRELEASED : MEMBER_STABLE, epoch,
                         &reconcile->kept, NULL, step);
}

/* Handles a subscription change of a member that does not advance: it must revoke unsubscribed topics at once, without
 * waiting for a new target. */
static bool member_shrink(struct reconcile *reconcile, const struct group_step *step)
{
    struct consumer_member *member = reconcile->member;
    const int32_t had = assignment_topic_count(member->assigned);
    const int32_t leaving = assignment_topic_count(member->revoking);
    struct pile kept = pile_make(&reconcile->arena, had);
    struct pile revoking = pile_make(&reconcile->arena, had + leaving);

    for (int32_t i = 0; i < leaving; i++) {
        revoking.topics[revoking.count++] = member->revoking->topics[i];
    }
    for (int32_t i = 0; i < had; i++) {
        const struct assigned_topic *topic = &member->assigned->topics[i];
        struct pile *pile = reads_topic(reconcile, topic->id) ? &kept : &revoking;

        pile->topics[pile->count++] = *topic;
    }
    if (kept.count == had) {
        return false;
    }
    if (still_owned(reconcile->owned, &revoking)) {
        return member_become(reconcile, MEMBER_UNREVOKED, member->base.epoch, &kept, &revoking, step);
    }
    return member_become(reconcile, member->base.state, member->base.epoch, &kept, NULL, step);
}

/* Whether the member has yet to confirm its revocation. */
static bool member_holds_back(const struct reconcile *reconcile)
{
    const struct member_assignment *revoking = reconcile->member->revoking;

    return reconcile->owned == NULL ||
           (revoking != NULL && assignment_overlaps(reconcile->owned, revoking->topics, revoking->count));
}

bool consumer_member_reconcile(struct consumer_group *group, struct consumer_member *member,
                               const struct member_assignment *owned, bool reads_other, const struct group_step *step)
{
    struct reconcile reconcile = {.group = group, .member = member, .owned = owned, .image = step->image};
    bool moved = false;

    if (member->base.state == MEMBER_STABLE && member->base.epoch == group->base.assignment_epoch && !reads_other) {
        return false;
    }
    arena_init(&reconcile.arena, SIZE_MAX / 2);
    if ((member->base.state == MEMBER_STABLE && member->base.epoch == group->base.assignment_epoch) ||
        (member->base.state == MEMBER_UNREVOKED && member_holds_back(&reconcile))) {
        moved = reads_other && member_shrink(&reconcile, step);
    } else {
        moved = member_advance(&reconcile, step);
    }
    arena_deinit(&reconcile.arena);
    return moved;
}
