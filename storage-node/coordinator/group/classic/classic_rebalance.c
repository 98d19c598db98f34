/* The rebalance of a classic group: the transitions from one generation to the next, and all timeouts. */
#include "storage-node/coordinator/group/classic/classic_rebalance.h"

#include "common/wire/error.h"
#include "storage-node/coordinator/runtime/owned_string.h"

/* The session timeout of a new member while its first JoinGroup waits. It cannot send heartbeats yet, so the
 * coordinator would not notice its failure. After this time it is removed; if it is alive, it joins again. */
#define FIRST_JOIN_MS (5 * 60 * 1000)

void classic_group_due(struct classic_group *group, int64_t deadline_ms)
{
    group->next_ms = deadline_ms < group->next_ms ? deadline_ms : group->next_ms;
}

static void member_expect(struct classic_group *group, struct classic_member *member, int64_t deadline_ms)
{
    member->deadline_ms = deadline_ms;
    classic_group_due(group, deadline_ms);
}

void classic_member_renew_session(struct classic_group *group, struct classic_member *member,
                                  const struct group_step *step)
{
    member_expect(group, member, step->now_ms + (member->fresh ? FIRST_JOIN_MS : member->session_timeout_ms));
}

static void group_enter(struct classic_group *group, enum classic_state state, const struct group_step *step)
{
    group->state = state;
    group->state_ms = step->wall_ms;
}

void classic_group_store(struct classic_group *group, struct group_step *step)
{
    group->store++;
    step->store = true;
}

void classic_group_expel(struct classic_group *group, struct classic_member *member, int16_t error,
                         struct group_step *step)
{
    classic_member_fail_requests(group, member, error, step);
    classic_member_remove(group, member);
}

void classic_group_respond_syncs(struct classic_group *group, int16_t error, struct group_step *step)
{
    LIST_EACH(link, &group->members)
    {
        struct classic_member *member = LIST_ENTRY(link, struct classic_member, link);

        if (member->syncing != NULL) {
            classic_respond_sync(group, member, error, member->syncing, step);
            member->syncing = NULL;
            classic_member_renew_session(group, member, step);
        }
    }
}

static int32_t rebalance_timeout(const struct classic_group *group)
{
    int32_t longest = 0;

    LIST_EACH(link, &group->members)
    {
        const struct classic_member *member = LIST_ENTRY(link, struct classic_member, link);

        longest = member->rebalance_timeout_ms > longest ? member->rebalance_timeout_ms : longest;
    }
    return longest;
}

static void group_wait_for_joins(struct classic_group *group, int32_t delay_ms, const struct group_step *step)
{
    group->join_deadline_ms = step->now_ms + delay_ms;
    classic_group_due(group, group->join_deadline_ms);
}

/* Removes the dynamic members that have not rejoined. Static members stay until their session expires. */
static void group_drop_absent(struct classic_group *group)
{
    struct list *link = group->members.next;

    while (link != &group->members) {
        struct classic_member *member = LIST_ENTRY(link, struct classic_member, link);

        link = link->next;
        if (member->joining == NULL && member->instance_id.data == NULL) {
            classic_member_remove(group, member);
        }
    }
}

/* Ensures that the leader is a member that has rejoined. Returns false if none has. */
static bool group_find_leader(struct classic_group *group)
{
    if (group->leader != NULL && group->leader->joining != NULL) {
        return true;
    }
    LIST_EACH(link, &group->members)
    {
        struct classic_member *member = LIST_ENTRY(link, struct classic_member, link);

        if (member->joining != NULL) {
            group->leader = member;
            return true;
        }
    }
    return false;
}

static void group_choose_protocol(struct classic_group *group)
{
    free_string(group->protocol);
    group->protocol = group->member_count > 0 ? own_string(classic_group_choose_protocol(group)) : STRING_NULL;
}

/* Ends the join phase and responds to every waiting JoinGroup. An empty generation is stored at once, any other with
 * its assignments. */
static void group_begin_generation(struct classic_group *group, struct group_step *step)
{
    group->generation++;
    group_choose_protocol(group);
    if (group->member_count == 0) {
        group_enter(group, CLASSIC_EMPTY, step);
        classic_group_store(group, step);
        return;
    }
    group_enter(group, CLASSIC_COMPLETING, step);
    LIST_EACH(link, &group->members)
    {
        struct classic_member *member = LIST_ENTRY(link, struct classic_member, link);

        member->fresh = false;
        member->owes_sync = true;
        if (member->joining != NULL) {
            classic_respond_join(group, member, ERROR_NONE, step);
        }
        classic_member_renew_session(group, member, step);
    }
    group->owing_count = group->member_count;
    group->sync_deadline_ms = step->now_ms + rebalance_timeout(group);
    classic_group_due(group, group->sync_deadline_ms);
}

static void group_complete_joins(struct classic_group *group, struct group_step *step)
{
    group->join_deadline_ms = GROUP_NEVER;
    group->initial_delay_ms = 0;
    group_drop_absent(group);
    if (group->member_count > 0 && !group_find_leader(group)) {
        /* Only static members remain and none has rejoined. Wait until one does or their sessions expire. */
        group_wait_for_joins(group, rebalance_timeout(group), step);
        return;
    }
    group_begin_generation(group, step);
}

static bool group_is_complete(const struct classic_group *group)
{
    return group->joining_count == group->member_count && list_empty(&group->pending);
}

void classic_group_try_complete(struct classic_group *group, struct group_step *step)
{
    if (group->state == CLASSIC_PREPARING && group->initial_delay_ms == 0 && group_is_complete(group)) {
        group_complete_joins(group, step);
    }
}

static void group_forget_syncs(struct classic_group *group)
{
    LIST_EACH(link, &group->members)
    {
        struct classic_member *member = LIST_ENTRY(link, struct classic_member, link);

        member->owes_sync = false;
        classic_member_set_assignment(&member->proposed, BYTES_NULL);
    }
    group->owing_count = 0;
    group->sync_store = 0;
    group->sync_deadline_ms = GROUP_NEVER;
}

void classic_group_prepare(struct classic_group *group, struct group_step *step)
{
    const bool first = group->state == CLASSIC_EMPTY;

    if (group->state == CLASSIC_COMPLETING) {
        classic_group_respond_syncs(group, ERROR_REBALANCE_IN_PROGRESS, step);
    }
    group_forget_syncs(group);
    group_enter(group, CLASSIC_PREPARING, step);
    if (first && group->limits->initial_delay_ms > 0) {
        const int32_t left = rebalance_timeout(group) - group->limits->initial_delay_ms;

        /* The members of a new group often start together; waiting for them saves rebalances. */
        group->initial_delay_ms = group->limits->initial_delay_ms;
        group->initial_left_ms = left > 0 ? left : 0;
        group->initial_newcomer = false;
        group_wait_for_joins(group, group->initial_delay_ms, step);
        return;
    }
    if (group_is_complete(group)) {
        group_complete_joins(group, step);
    } else {
        group_wait_for_joins(group, rebalance_timeout(group), step);
    }
}

void classic_group_changed(struct classic_group *group, struct group_step *step)
{
    if (group->state == CLASSIC_PREPARING) {
        classic_group_try_complete(group, step);
    } else {
        classic_group_prepare(group, step);
    }
}

/* --- timeouts --- */

static void group_end_initial_delay(struct classic_group *group, struct group_step *step)
{
    int32_t delay_ms = group->limits->initial_delay_ms;

    if (!group->initial_newcomer || group->initial_left_ms == 0) {
        group_complete_joins(group, step);
        return;
    }
    delay_ms = delay_ms < group->initial_left_ms ? delay_ms : group->initial_left_ms;
    group->initial_left_ms -= group->initial_delay_ms < group->initial_left_ms ? group->initial_delay_ms
                                                                               : group->initial_left_ms;
    group->initial_delay_ms = delay_ms;
    group->initial_newcomer = false;
    group_wait_for_joins(group, delay_ms, step);
}

/* Removes the members that have not sent SyncGroup within the rebalance timeout, and rebalances if there were any. */
static void group_end_syncs(struct classic_group *group, struct group_step *step)
{
    struct list *link = group->members.next;
    const bool owing = group->owing_count > 0;

    group->sync_deadline_ms = GROUP_NEVER;
    while (link != &group->members) {
        struct classic_member *member = LIST_ENTRY(link, struct classic_member, link);

        link = link->next;
        if (member->owes_sync) {
            classic_group_expel(group, member, ERROR_UNKNOWN_MEMBER_ID, step);
        }
    }
    if (owing) {
        classic_group_prepare(group, step);
    }
}

/* Whether the member's session has expired. A member with a waiting JoinGroup or SyncGroup does not expire, unless it
 * is new (see FIRST_JOIN_MS). */
static bool member_is_expired(const struct classic_member *member, int64_t now_ms)
{
    return member->deadline_ms <= now_ms &&
           (member->fresh || (member->joining == NULL && member->syncing == NULL));
}

static bool group_drop_expired(struct classic_group *group, struct list *members, struct group_step *step)
{
    struct list *link = members->next;
    bool dropped = false;

    while (link != members) {
        struct classic_member *member = LIST_ENTRY(link, struct classic_member, link);

        link = link->next;
        if (member_is_expired(member, step->now_ms)) {
            classic_group_expel(group, member, ERROR_UNKNOWN_MEMBER_ID, step);
            dropped = true;
        }
    }
    return dropped;
}

static void group_schedule_sessions(struct classic_group *group, const struct list *members, int64_t now_ms)
{
    LIST_EACH(link, members)
    {
        const struct classic_member *member = LIST_ENTRY(link, struct classic_member, link);

        if (member->deadline_ms > now_ms) {
            classic_group_due(group, member->deadline_ms);
        }
    }
}

void classic_group_tick(void *state, struct group_step *step)
{
    struct classic_group *group = state;
    const bool gone = group_drop_expired(group, &group->members, step);
    const bool pending_gone = group_drop_expired(group, &group->pending, step);

    if (gone) {
        classic_group_changed(group, step);
    } else if (pending_gone) {
        classic_group_try_complete(group, step);
    }
    if (group->join_deadline_ms <= step->now_ms) {
        if (group->initial_delay_ms > 0) {
            group_end_initial_delay(group, step);
        } else {
            group_complete_joins(group, step);
        }
    }
    if (group->sync_deadline_ms <= step->now_ms) {
        group_end_syncs(group, step);
    }
    group->next_ms = GROUP_NEVER;
    classic_group_due(group, group->join_deadline_ms);
    classic_group_due(group, group->sync_deadline_ms);
    group_schedule_sessions(group, &group->members, step->now_ms);
    group_schedule_sessions(group, &group->pending, step->now_ms);
}
