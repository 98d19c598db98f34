/* Online migration between the classic and the consumer protocol (group.consumer.migration.policy). A group is upgraded
 * when the first member of the consumer protocol joins, and downgraded when the last one leaves. Members keep their
 * partitions, and the group keeps its offsets. consumer/consumer_classic.c converts the state; this file decides when,
 * and writes the records. */
#include "common/base/memory.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/classic/subscription.h"
#include "storage-node/coordinator/group/consumer/consumer_classic.h"
#include "storage-node/coordinator/group/group_coordinator_private.h"
#include "storage-node/coordinator/group/group_write.h"

bool group_upgrade(struct group_coordinator *groups, struct group *group, struct group_step *step)
{
    const struct classic_group *classic = &group->classic;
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
    trace_info("group_upgraded", T_STRING("group", group->id), T_INT("members", consumer->member_count));
    classic_group_abandon(&group->classic, ERROR_REBALANCE_IN_PROGRESS, step);
    group_forget(groups, group, step->wall_ms);
    group->consumer = consumer;
    return true;
}

/* The requests that wait for the write of a downgrade. */
struct downgrade {
    struct group_service *service;
    struct list waits;
};

static void downgrade_written(void *context, int16_t error)
{
    struct downgrade *downgrade = context;

    LIST_EACH(link, &downgrade->waits)
    {
        struct group_wait *wait = LIST_ENTRY(link, struct group_wait, link);

        if (error != ERROR_NONE && wait->error_code != NULL) {
            *wait->error_code = error;
        }
    }
    group_respond_later(downgrade->service, &downgrade->waits);
    memory_free(downgrade);
}

void group_maybe_downgrade(struct group_coordinator *groups, struct group *group, struct group_step *step)
{
    struct group_metadata_value value;
    struct group_write *write;
    struct downgrade *downgrade;
    struct buffer key;
    struct buffer body;
    struct arena arena;

    if (!groups->service->downgrades || !consumer_group_is_classic(group->consumer) ||
        group->consumer->member_count > groups->service->limits.size_max) {
        return;
    }
    trace_info("group_downgraded", T_STRING("group", group->id), T_INT("members", group->consumer->member_count));
    arena_init(&arena, SIZE_MAX / 2);
    buffer_init(&key);
    buffer_init(&body);
    downgrade = memory_alloc_zero(1, sizeof(*downgrade));
    downgrade->service = groups->service;
    list_init(&downgrade->waits);
    list_move_all(&downgrade->waits, &step->answered);
    write = group_write_begin(groups, group, coordinator_write_begin(groups->coordinator));
    group_write_erase(write, group);
    consumer_group_to_classic(group->consumer, step, &arena, &value);
    group_record_of_metadata(group->id, &value, &key, &body);
    group_write_add(write, buffer_bytes(&key), buffer_bytes(&body));
    group_write_commit(write, downgrade_written, downgrade);
    consumer_group_destroy(group->consumer);
    group->consumer = NULL;
    classic_group_restore(&group->classic, &value);
    classic_group_begin(&group->classic, step->now_ms); /* starts the rebalance */
    buffer_deinit(&key);
    buffer_deinit(&body);
    arena_deinit(&arena);
}
