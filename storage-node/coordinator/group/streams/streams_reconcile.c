/* Reconciliation moves a member towards its target tasks. First the member revokes the tasks that are not in its
 * target, at its old epoch. Once it confirms that, it advances to the assignment epoch and gets the target tasks that
 * are free, and the rest as other members release them. */
#include "common/base/memory.h"
#include "storage-node/coordinator/group/streams/streams_group.h"

struct reconcile {
    struct streams_group *group;
    struct streams_member *member;
    const struct streams_tasks *owned;
    struct arena arena;
    /* Allocated in `arena`. */
    struct streams_tasks kept;
    struct streams_tasks lost;
    struct streams_tasks gained;
    bool unreleased; /* other members still block part of the target */
};

/* The tasks of `from` that are in `by` (`common` true) or not in it (false). They keep their epochs, or get `epoch` if
 * `from` has none. */
static struct member_assignment *select_tasks(struct arena *arena, const struct member_assignment *from,
                                              const struct member_assignment *by, bool common, int32_t epoch)
{
    struct member_assignment *selected =
        arena_need(arena, 1, sizeof(*selected) + (size_t)assignment_topic_count(from) * sizeof(selected->topics[0]));

    for (int32_t i = 0; i < assignment_topic_count(from); i++) {
        const struct assigned_topic *topic = &from->topics[i];
        const struct assigned_topic *other = assignment_find(by, topic->id);
        struct assigned_topic *row = &selected->topics[selected->count];

        *row = (struct assigned_topic){.id = topic->id,
                                       .partitions = arena_need(arena, (size_t)topic->count, sizeof(int32_t)),
                                       .epochs = arena_need(arena, (size_t)topic->count, sizeof(int32_t))};
        for (int32_t k = 0; k < topic->count; k++) {
            if ((assigned_topic_find(other, topic->partitions[k]) >= 0) == common) {
                row->partitions[row->count] = topic->partitions[k];
                row->epochs[row->count++] = topic->epochs != NULL ? topic->epochs[k] : epoch;
            }
        }
        selected->count += row->count > 0 ? 1 : 0;
    }
    return selected;
}

static bool tasks_meet(const struct member_assignment *a, const struct member_assignment *b)
{
    return a != NULL && assignment_overlaps(b, a->topics, a->count);
}

static bool any_tasks(const struct streams_tasks *tasks)
{
    return assignment_topic_count(tasks->by_role[TASK_ACTIVE]) > 0 ||
           assignment_topic_count(tasks->by_role[TASK_STANDBY]) > 0;
}

/* Whether the member may still run any of `tasks`. Assumed if it did not report what it owns. */
static bool still_owned(const struct streams_tasks *owned, const struct streams_tasks *tasks)
{
    if (owned == NULL) {
        return any_tasks(tasks);
    }
    return tasks_meet(tasks->by_role[TASK_ACTIVE], owned->by_role[TASK_ACTIVE]) ||
           tasks_meet(tasks->by_role[TASK_STANDBY], owned->by_role[TASK_STANDBY]);
}

/* Postpones the gains that conflict with the tasks `held` by another member. An active task has only one owner, and a
 * process must not have a task twice in any role. */
static void leave_held(struct reconcile *reconcile, const struct streams_member *holder, enum task_role role,
                       const struct member_assignment *held)
{
    const bool neighbour = string_equal(holder->process_id, reconcile->member->process_id);
    struct member_assignment **gained = reconcile->gained.by_role;

    if ((neighbour || role == TASK_ACTIVE) && tasks_meet(held, gained[TASK_ACTIVE])) {
        gained[TASK_ACTIVE] = select_tasks(&reconcile->arena, gained[TASK_ACTIVE], held, false, 0);
        reconcile->unreleased = true;
    }
    if (neighbour && tasks_meet(held, gained[TASK_STANDBY])) {
        gained[TASK_STANDBY] = select_tasks(&reconcile->arena, gained[TASK_STANDBY], held, false, 0);
        reconcile->unreleased = true;
    }
}

static void find_changes(struct reconcile *reconcile)
{
    const struct streams_member *member = reconcile->member;
    const int32_t epoch = reconcile->group->base.assignment_epoch;

    for (int role = 0; role < TASK_ROLES; role++) {
        const struct member_assignment *has = member->assigned.by_role[role];
        const struct member_assignment *target = member->target.by_role[role];

        reconcile->kept.by_role[role] = select_tasks(&reconcile->arena, has, target, true, epoch);
        reconcile->lost.by_role[role] = select_tasks(&reconcile->arena, has, target, false, epoch);
        reconcile->gained.by_role[role] = select_tasks(&reconcile->arena, target, has, false, epoch);
    }
    LIST_EACH(link, &reconcile->group->base.members)
    {
        const struct streams_member *holder = LIST_ENTRY(link, struct streams_member, base.link);

        /* The member's own tasks do not conflict: it revokes them before it gains any. */
        for (int role = 0; holder != member && role < TASK_ROLES; role++) {
            leave_held(reconcile, holder, (enum task_role)role, holder->assigned.by_role[role]);
            leave_held(reconcile, holder, (enum task_role)role, holder->revoking.by_role[role]);
        }
    }
}

/* Replaces `into` with the union of `one` and `other`, either of which may be NULL. */
static void take_over(struct reconcile *reconcile, struct streams_tasks *into, const struct streams_tasks *one,
                      const struct streams_tasks *other)
{
    for (int role = 0; role < TASK_ROLES; role++) {
        const struct member_assignment *parts[] = {one != NULL ? one->by_role[role] : NULL,
                                                   other != NULL ? other->by_role[role] : NULL};
        const int32_t count = assignment_topic_count(parts[0]) + assignment_topic_count(parts[1]);
        struct assigned_topic *topics = arena_need(&reconcile->arena, (size_t)count, sizeof(*topics));
        int32_t at = 0;

        for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
            for (int32_t k = 0; k < assignment_topic_count(parts[i]); k++) {
                topics[at++] = parts[i]->topics[k];
            }
        }
        streams_tasks_take(into, (enum task_role)role, topics, at, &reconcile->arena);
    }
}

static enum member_state next_state(const struct reconcile *reconcile, bool revokes)
{
    if (revokes) {
        return MEMBER_UNREVOKED;
    }
    return reconcile->unreleased ? MEMBER_UNRELEASED : MEMBER_STABLE;
}

static bool member_advance(struct reconcile *reconcile, int64_t now_ms)
{
    struct streams_group *group = reconcile->group;
    struct streams_member *member = reconcile->member;
    const bool revokes = still_owned(reconcile->owned, &reconcile->lost);
    const bool moved = any_tasks(&reconcile->lost) || (!revokes && any_tasks(&reconcile->gained));
    const enum member_state state = next_state(reconcile, revokes);
    const int32_t epoch = revokes ? member->base.epoch : group->base.assignment_epoch;

    if (!moved && state == member->base.state && epoch == member->base.epoch) {
        return false;
    }
    take_over(reconcile, &member->assigned, &reconcile->kept, revokes ? NULL : &reconcile->gained);
    take_over(reconcile, &member->revoking, revokes ? &reconcile->lost : NULL, NULL);
    epoch_member_advance(&member->base, state, epoch, now_ms);
    return moved;
}

bool streams_member_reconcile(struct streams_group *group, struct streams_member *member,
                              const struct streams_tasks *owned, int64_t now_ms)
{
    struct reconcile reconcile = {.group = group, .member = member, .owned = owned};
    bool moved;

    if ((member->base.state == MEMBER_STABLE && member->base.epoch == group->base.assignment_epoch) ||
        (member->base.state == MEMBER_UNREVOKED && still_owned(owned, &member->revoking))) {
        return false;
    }
    arena_init(&reconcile.arena, SIZE_MAX / 2);
    find_changes(&reconcile);
    moved = member_advance(&reconcile, now_ms);
    arena_deinit(&reconcile.arena);
    return moved;
}
