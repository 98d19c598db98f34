/* The steps that the heartbeats of all epoch-based groups have. See epoch_group.h. */
#include "common/wire/error.h"
#include "storage-node/coordinator/group/base/epoch_group.h"

/* The longest heartbeat interval for a member that is not reconciled yet, so that a rebalance finishes sooner. */
#define RECONCILING_INTERVAL_MS 500

bool heartbeat_reject(const struct heartbeat_error *error, int16_t code, struct string message)
{
    *error->code = code;
    *error->message = message;
    return false;
}

bool heartbeat_reject_unknown(const struct heartbeat_error *error, struct string group_id, struct string member_id)
{
    return heartbeat_reject(error, ERROR_UNKNOWN_MEMBER_ID,
                            arena_format(error->arena, "%.*s is not a member of group %.*s.", STRING_ARGS(member_id),
                                         STRING_ARGS(group_id)));
}

void *epoch_group_admit(struct epoch_group *group, struct string id, int32_t size_max,
                        const struct heartbeat_error *error)
{
    struct epoch_member *member;

    if (group->member_count >= size_max) {
        (void)heartbeat_reject(
            error, ERROR_GROUP_MAX_SIZE_REACHED,
            arena_format(error->arena, "The group has reached its maximum size of %d members.", group->member_count));
        return NULL;
    }
    member = epoch_member_need(group, id);
    epoch_member_changed(member, MEMBER_CHANGE_ALL);
    return member;
}

void *epoch_group_identify(const struct epoch_group *group, struct string group_id, struct string member_id,
                           struct string instance_id, const struct heartbeat_error *error)
{
    struct epoch_member *same = epoch_member_find(group, member_id);
    struct epoch_member *member = instance_id.data != NULL ? epoch_member_find_static(group, instance_id) : same;

    if (member == NULL) {
        (void)heartbeat_reject_unknown(error, group_id, member_id);
    } else if (member != same) {
        (void)heartbeat_reject(error, ERROR_FENCED_INSTANCE_ID,
                               arena_format(error->arena, "The instance id %.*s is owned by member %.*s.",
                                            STRING_ARGS(instance_id), STRING_ARGS(member->id)));
    }
    return member == same ? member : NULL;
}

bool epoch_member_take_over(struct epoch_member *member, struct string id, bool released,
                            const struct heartbeat_error *error)
{
    if (member->epoch != MEMBER_EPOCH_AWAY && !released) {
        return heartbeat_reject(error, ERROR_UNRELEASED_INSTANCE_ID,
                                arena_format(error->arena, "Member %.*s has not released the instance id %.*s.",
                                             STRING_ARGS(member->id), STRING_ARGS(member->instance_id)));
    }
    epoch_member_replace(member, id);
    return true;
}

bool epoch_member_check_epoch(const struct epoch_member *member, int32_t epoch, bool owns_only_assigned,
                              const struct heartbeat_error *error)
{
    if (epoch == MEMBER_EPOCH_JOIN || epoch == member->epoch ||
        (epoch < member->epoch && epoch == member->previous_epoch && owns_only_assigned)) {
        return true;
    }
    return heartbeat_reject(error, ERROR_FENCED_MEMBER_EPOCH,
                            arena_format(error->arena,
                                         "The member epoch is %d, not %d. Abandon all %s and rejoin the group.",
                                         member->epoch, epoch, member->group->kind->units));
}

bool epoch_member_update(struct epoch_member *member, struct string rack_id, int32_t rebalance_timeout_ms,
                         const struct group_client *client)
{
    bool changed =
        epoch_member_set_client(member, rack_id.data != NULL ? rack_id : member->rack_id, client->id, client->host);

    if (rebalance_timeout_ms != -1 && rebalance_timeout_ms != member->rebalance_timeout_ms) {
        member->rebalance_timeout_ms = rebalance_timeout_ms;
        changed = true;
    }
    return changed;
}

int32_t epoch_member_heartbeat_ms(const struct epoch_member *member, int32_t interval_ms)
{
    const bool reconciled = member->state == MEMBER_STABLE && member->epoch == member->group->epoch;

    return reconciled || interval_ms < RECONCILING_INTERVAL_MS ? interval_ms : RECONCILING_INTERVAL_MS;
}
