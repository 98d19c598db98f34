/* Online migration between the classic and the consumer protocol (group.consumer.migration.policy). A group is upgraded
 * when the first member of the consumer protocol joins, and downgraded when the last one leaves. Members keep their
 * partitions, and the group keeps its offsets. consumer/consumer_classic.c converts the state; this file decides when,
 * and writes the records. */
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/classic/subscription.h"
#include "storage-node/coordinator/group/consumer/consumer_classic.h"
#include "storage-node/coordinator/group/group_coordinator_private.h"
#include "storage-node/coordinator/group/group_write.h"

bool group_upgrade(struct group_coordinator *groups, struct group *group, struct group_step *step)
{
    const struct classic_group *classic = group->state;
    struct consumer_group *consumer;

    if (!groups->service->upgrades || classic->protocol_type.data == NULL ||
        !string_is(classic->protocol_type, SUBSCRIPTION_CONSUMER) ||
        classic->member_count >= groups->service->consumer.size_max) {
        return false;
    }
    consumer = consumer_group_create();
    if (!consumer_group_from_classic(consumer, classic, step)) {
        consumer_group_destroy(consumer);
        return false;
    }
    trace_info("group_upgraded", T_STRING("group", group->id), T_INT("members", consumer->base.member_count));
    classic_group_abandon(group->state, ERROR_REBALANCE_IN_PROGRESS, step);
    group_convert(groups, group, &CONSUMER_GROUP_OPS, consumer);
    return true;
}

void group_maybe_downgrade(struct group_coordinator *groups, struct group *group, struct group_step *step)
{
    const struct consumer_group *consumer = group_as(group, &CONSUMER_GROUP_OPS);
    struct group_metadata_value value;
    struct group_write *write;
    struct arena arena;

    if (consumer == NULL || !groups->service->downgrades || !consumer_group_is_classic(consumer) ||
        consumer->base.member_count > groups->service->limits.size_max) {
        return;
    }
    trace_info("group_downgraded", T_STRING("group", group->id), T_INT("members", consumer->base.member_count));
    arena_init(&arena, SIZE_MAX / 2);
    write = group_write_begin(groups, group, coordinator_write_begin(groups->coordinator));
    group_write_erase(write, group);
    consumer_group_to_classic(consumer, step, &arena, &value);
    group_write_classic(write, &value);
    group_commit_and_respond(groups, group, write, &step->answered);
    group_set_kind(group, &CLASSIC_GROUP_OPS, classic_group_create(&groups->service->limits, step->wall_ms));
    classic_group_restore(group->state, &value);
    classic_group_begin(group->state, step->now_ms); /* starts the rebalance */
    arena_deinit(&arena);
}
