/* Writes the changes of epoch-based groups and delays responses until they are committed. Also writes the
 * records for a group that changes its kind. */
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/group_coordinator_private.h"
#include "storage-node/coordinator/group/group_write.h"
#include "storage-node/coordinator/runtime/owned_string.h"

/* A write in flight, and the requests that wait for it. */
struct pending_write {
    struct group_coordinator *groups;
    struct string group_id; /* owned */
    struct list waits;      /* of struct group_wait */
};

static void store_written(void *context, int16_t error)
{
    struct pending_write *store = context;
    struct group_coordinator *groups = store->groups;
    struct group *group = groups->left ? NULL : group_table_find(&groups->table, store->group_id);

    if (group != NULL && group->storing == store) {
        group->storing = NULL;
    }
    LIST_EACH(link, &store->waits)
    {
        struct group_wait *wait = LIST_ENTRY(link, struct group_wait, link);

        if (error != ERROR_NONE && wait->error_code != NULL) {
            *wait->error_code = error;
        }
    }
    group_respond_later(groups->service, &store->waits);
    free_string(store->group_id);
    memory_free(store);
}

void group_commit_and_respond(struct group_coordinator *groups, struct group *group, struct group_write *write,
                              struct list *answered)
{
    struct pending_write *store = memory_alloc_zero(1, sizeof(*store));

    store->groups = groups;
    store->group_id = own_string(group->id);
    list_init(&store->waits);
    list_move_all(&store->waits, answered);
    group->storing = store;
    group_write_commit(write, store_written, store);
}

void group_store_changes(struct group_coordinator *groups, struct group *group, struct list *answered)
{
    if (group->ops->is_dirty(group->state)) {
        struct group_write *write;

        group->membership_ms = env_wall_ms(groups->service->env);
        write = group_write_begin(groups, group, coordinator_write_begin(groups->coordinator));
        group_write_changes(write, group);
        group_commit_and_respond(groups, group, write, answered);
    } else if (group->storing != NULL) {
        list_move_all(&group->storing->waits, answered);
    }
}

/* --- changing the kind of a group --- */

void group_convert(struct group_coordinator *groups, struct group *group, const struct group_ops *ops, void *state)
{
    group->membership_ms = group_membership_ms(group);
    /* A group that has only ever held offsets has no record of its own. */
    if (group_status(group).protocol_type.data != NULL || group->membership_ms >= 0) {
        struct group_write *write = group_write_begin(groups, group, coordinator_write_begin(groups->coordinator));

        group_write_erase(write, group);
        group_write_commit(write, NULL, NULL);
    }
    group_set_kind(group, ops, state);
}

/* Writes the record of an empty classic group, which holds the time when the last member left. A classic group has no
 * other record before its first assignment, which may never come, and without one the next coordinator would count the
 * retention of its offsets from their commits. */
static void store_placeholder(struct group_coordinator *groups, struct group *group)
{
    struct group_write *write = group_write_begin(groups, group, coordinator_write_begin(groups->coordinator));
    struct group_metadata_value value;

    group_metadata_value_init(&value);
    value.protocol_type = STRING("");
    value.protocol = STRING_NULL;
    value.leader = STRING_NULL;
    value.current_state_timestamp = group->membership_ms;
    group_write_classic(write, &value);
    group_write_commit(write, NULL, NULL);
}

void group_convert_empty(struct group_coordinator *groups, struct group *group, const struct group_ops *ops,
                         int64_t wall_ms)
{
    if (ops == &CLASSIC_GROUP_OPS) {
        group_convert(groups, group, ops, classic_group_create(&groups->service->limits, wall_ms));
        store_placeholder(groups, group);
    } else {
        struct epoch_group *state = ops->create();

        group_convert(groups, group, ops, state);
        /* The old records were tombstoned. Write the group's record even if the heartbeat is rejected, so that its
         * timestamp preserves membership_ms for the next coordinator. */
        state->epoch_changed = group->membership_ms >= 0;
    }
}
