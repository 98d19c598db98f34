/* Writes the changes of consumer and streams groups ("modern" groups in Kafka's terms) and delays responses until they
 * are committed. Also writes the records for a group that changes its kind. */
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/classic/classic_members.h"
#include "storage-node/coordinator/group/group_coordinator_private.h"
#include "storage-node/coordinator/group/group_write.h"
#include "storage-node/coordinator/group/streams/streams_records.h"
#include "storage-node/coordinator/runtime/owned_string.h"

/* A write in flight, and the requests that wait for it. */
struct modern_store {
    struct group_coordinator *groups;
    struct string group_id; /* owned */
    struct list waits;      /* of struct group_wait */
};

static bool has_news(const struct group *group)
{
    return group->streams != NULL ? streams_group_is_dirty(group->streams) : consumer_group_is_dirty(group->consumer);
}

static void store_written(void *context, int16_t error)
{
    struct modern_store *store = context;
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

void group_modern_store(struct group_coordinator *groups, struct group *group, struct list *answered)
{
    struct group_write *write;
    struct consumer_sink sink;
    struct modern_store *store;

    if (!has_news(group)) {
        if (group->storing != NULL) {
            list_move_all(&group->storing->waits, answered);
        }
        return;
    }
    group->membership_ms = env_wall_ms(groups->service->env);
    store = memory_alloc_zero(1, sizeof(*store));
    store->groups = groups;
    store->group_id = own_string(group->id);
    list_init(&store->waits);
    list_move_all(&store->waits, answered);
    write = group_write_begin(groups, group, coordinator_write_begin(groups->coordinator));
    sink = group_write_sink(write);
    if (group->streams != NULL) {
        streams_group_write(group->streams, group->id, &sink);
    } else {
        consumer_group_write(group->consumer, group->id, &sink);
    }
    group->storing = store;
    group_write_commit(write, store_written, store);
}

/* --- changing the kind of a group --- */

void group_forget(struct group_coordinator *groups, struct group *group, int64_t wall_ms)
{
    group->membership_ms = group_membership_ms(group);
    if (group->streams != NULL || group->consumer != NULL || group->classic.protocol_type.data != NULL ||
        group->membership_ms >= 0) {
        struct group_write *write = group_write_begin(groups, group, coordinator_write_begin(groups->coordinator));

        group_write_erase(write, group);
        group_write_commit(write, NULL, NULL);
    }
    streams_group_destroy(group->streams);
    group->streams = NULL;
    consumer_group_destroy(group->consumer);
    group->consumer = NULL;
    classic_group_deinit(&group->classic);
    classic_group_init(&group->classic, &groups->service->limits, wall_ms);
}

void group_store_placeholder(struct group_coordinator *groups, struct group *group)
{
    struct group_write *write = group_write_begin(groups, group, coordinator_write_begin(groups->coordinator));
    struct group_metadata_value value;
    struct buffer key;
    struct buffer body;

    group_metadata_value_init(&value);
    value.protocol_type = STRING("");
    value.protocol = STRING_NULL;
    value.leader = STRING_NULL;
    value.current_state_timestamp = group->membership_ms;
    buffer_init(&key);
    buffer_init(&body);
    group_record_of_metadata(group->id, &value, &key, &body);
    group_write_add(write, buffer_bytes(&key), buffer_bytes(&body));
    group_write_commit(write, NULL, NULL);
    buffer_deinit(&key);
    buffer_deinit(&body);
}
