/* Encodes the changes of a streams group as Kafka's records; ../persistence.c appends them. */
#include "storage-node/coordinator/group/streams/streams_records.h"

#include "storage-node/coordinator/group/consumer/record_writer.h"

#define STANDBY_CONFIG "num.standby.replicas"

static void erase_member(struct record_writer *record, struct string id)
{
    record_tombstone(record, STREAMS_RECORD_CURRENT, id);
    record_tombstone(record, STREAMS_RECORD_MEMBER_TARGET, id);
    record_tombstone(record, STREAMS_RECORD_MEMBER, id);
}

/* --- the group --- */

static void put_topology(struct record_writer *record, const struct streams_group *group)
{
    record_key(record, STREAMS_RECORD_TOPOLOGY, STRING_NULL);
    buffer_append(&record->value.buffer, group->topology->encoded.data, group->topology->encoded.size);
    record_put(record);
}

static void put_group(struct record_writer *record, const struct streams_group *group)
{
    struct streams_group_metadata_value_last_assignment_configs config = {.key = STRING(STANDBY_CONFIG)};
    struct streams_group_metadata_value value;

    arena_reset(&record->arena);
    record_key(record, STREAMS_RECORD_GROUP, STRING_NULL);
    config.value = arena_format(&record->arena, "%d", group->standby_count);
    streams_group_metadata_value_init(&value);
    value.epoch = group->epoch;
    value.metadata_hash = (int64_t)group->topics_hash;
    value.validated_topology_epoch = group->validated_epoch;
    value.last_assignment_configs = &config;
    value.last_assignment_configs_count = group->standby_count >= 0 ? 1 : 0;
    streams_group_metadata_value_write(&value, &record->value, 0);
    record_put(record);
}

/* --- members --- */

static void put_member(struct record_writer *record, const struct streams_member *member)
{
    struct streams_group_member_metadata_value_user_endpoint endpoint = {member->endpoint_host, member->endpoint_port};
    struct streams_group_member_metadata_value value;

    arena_reset(&record->arena);
    record_key(record, STREAMS_RECORD_MEMBER, member->id);
    streams_group_member_metadata_value_init(&value);
    value.instance_id = STRING_NULL;
    value.rack_id = member->rack_id;
    value.client_id = member->client_id;
    value.client_host = member->client_host;
    value.rebalance_timeout_ms = member->rebalance_timeout_ms;
    value.topology_epoch = member->topology_epoch;
    value.process_id = member->process_id;
    value.user_endpoint = member->endpoint_host.data != NULL ? &endpoint : NULL;
    value.client_tags_count = member->tag_count;
    value.client_tags = arena_need(&record->arena, (size_t)member->tag_count, sizeof(*value.client_tags));
    for (int32_t i = 0; i < member->tag_count; i++) {
        value.client_tags[i].key = member->tags[i].key;
        value.client_tags[i].value = member->tags[i].value;
    }
    streams_group_member_metadata_value_write(&value, &record->value, 0);
    record_put(record);
}

static struct streams_group_target_assignment_member_value_active_tasks *
target_rows(const struct member_assignment *tasks, struct arena *arena, int32_t *count)
{
    struct streams_group_target_assignment_member_value_active_tasks *rows;

    *count = assignment_topic_count(tasks);
    rows = arena_need(arena, (size_t)*count, sizeof(*rows));
    for (int32_t i = 0; i < *count; i++) {
        rows[i] = (struct streams_group_target_assignment_member_value_active_tasks){
            .subtopology_id = streams_id_text(&tasks->topics[i].id),
            .partitions_count = tasks->topics[i].count,
            .partitions = tasks->topics[i].partitions};
    }
    return rows;
}

static void put_target(struct record_writer *record, const struct streams_member *member)
{
    struct streams_group_target_assignment_member_value value;

    arena_reset(&record->arena);
    record_key(record, STREAMS_RECORD_MEMBER_TARGET, member->id);
    streams_group_target_assignment_member_value_init(&value);
    value.active_tasks = target_rows(member->target.by_role[TASK_ACTIVE], &record->arena, &value.active_tasks_count);
    value.standby_tasks = target_rows(member->target.by_role[TASK_STANDBY], &record->arena, &value.standby_tasks_count);
    streams_group_target_assignment_member_value_write(&value, &record->value, 0);
    record_put(record);
}

/* Only active tasks are stored with their assignment epochs. */
static struct streams_group_current_member_assignment_value_active_tasks *
current_rows(const struct member_assignment *tasks, bool epochs, struct arena *arena, int32_t *count)
{
    struct streams_group_current_member_assignment_value_active_tasks *rows;

    *count = assignment_topic_count(tasks);
    rows = arena_need(arena, (size_t)*count, sizeof(*rows));
    for (int32_t i = 0; i < *count; i++) {
        streams_group_current_member_assignment_value_active_tasks_init(&rows[i]);
        rows[i].subtopology_id = streams_id_text(&tasks->topics[i].id);
        rows[i].partitions_count = tasks->topics[i].count;
        rows[i].partitions = tasks->topics[i].partitions;
        rows[i].assignment_epochs_count = epochs && tasks->topics[i].epochs != NULL ? tasks->topics[i].count : -1;
        rows[i].assignment_epochs = tasks->topics[i].epochs;
    }
    return rows;
}

static void put_current(struct record_writer *record, const struct streams_member *member)
{
    struct streams_group_current_member_assignment_value value;
    struct arena *arena = &record->arena;

    arena_reset(&record->arena);
    record_key(record, STREAMS_RECORD_CURRENT, member->id);
    streams_group_current_member_assignment_value_init(&value);
    value.member_epoch = member->epoch;
    value.previous_member_epoch = member->previous_epoch;
    value.state = (int8_t)member->state;
    value.active_tasks =
        current_rows(member->assigned.by_role[TASK_ACTIVE], true, arena, &value.active_tasks_count);
    value.standby_tasks =
        current_rows(member->assigned.by_role[TASK_STANDBY], false, arena, &value.standby_tasks_count);
    value.active_tasks_pending_revocation =
        current_rows(member->revoking.by_role[TASK_ACTIVE], true, arena, &value.active_tasks_pending_revocation_count);
    value.standby_tasks_pending_revocation = current_rows(member->revoking.by_role[TASK_STANDBY], false, arena,
                                                          &value.standby_tasks_pending_revocation_count);
    streams_group_current_member_assignment_value_write(&value, &record->value, 0);
    record_put(record);
}

static void put_changed(struct record_writer *record, const struct streams_group *group, enum consumer_change change,
                        void (*put)(struct record_writer *record, const struct streams_member *member))
{
    LIST_EACH(link, &group->changed)
    {
        const struct streams_member *member = LIST_ENTRY(link, struct streams_member, changed);

        if (member->changes & change) {
            put(record, member);
        }
    }
}

/* --- the whole group --- */

bool streams_group_is_dirty(const struct streams_group *group)
{
    return group->topology_changed || group->epoch_changed || group->assignment_changed ||
           !list_empty(&group->changed) || !list_empty(&group->departed);
}

void streams_group_write(struct streams_group *group, struct string id, const struct consumer_sink *sink)
{
    struct record_writer record;
    struct list *link;

    record_begin(&record, id, sink);
    LIST_EACH(gone, &group->departed)
    {
        erase_member(&record, LIST_ENTRY(gone, struct consumer_departed, link)->id);
    }
    consumer_departed_free(&group->departed);
    put_changed(&record, group, CONSUMER_CHANGE_METADATA, put_member);
    if (group->topology_changed && group->topology != NULL) {
        put_topology(&record, group);
    }
    if (group->epoch_changed) {
        put_group(&record, group);
    }
    put_changed(&record, group, CONSUMER_CHANGE_TARGET, put_target);
    if (group->assignment_changed) {
        record_key(&record, STREAMS_RECORD_TARGET, STRING_NULL);
        streams_group_target_assignment_metadata_value_write(
            &(struct streams_group_target_assignment_metadata_value){group->assignment_epoch, group->assignment_ms},
            &record.value, 0);
        record_put(&record);
    }
    put_changed(&record, group, CONSUMER_CHANGE_CURRENT, put_current);
    record_end(&record);
    group->topology_changed = false;
    group->epoch_changed = false;
    group->assignment_changed = false;
    while ((link = list_take_first(&group->changed)) != NULL) {
        LIST_ENTRY(link, struct streams_member, changed)->changes = 0;
    }
}

void streams_group_unwritten(struct streams_group *group)
{
    group->topology_changed = group->topology != NULL;
    group->epoch_changed = true;
    group->assignment_changed = true;
    LIST_EACH(link, &group->members)
    {
        streams_member_changed(group, LIST_ENTRY(link, struct streams_member, link), CONSUMER_CHANGE_ALL);
    }
}

void streams_group_tombstone(const struct streams_group *group, struct string id, const struct consumer_sink *sink)
{
    struct record_writer record;

    record_begin(&record, id, sink);
    LIST_EACH(link, &group->members)
    {
        erase_member(&record, LIST_ENTRY(link, struct streams_member, link)->id);
    }
    LIST_EACH(link, &group->departed)
    {
        erase_member(&record, LIST_ENTRY(link, struct consumer_departed, link)->id);
    }
    record_tombstone(&record, STREAMS_RECORD_TARGET, STRING_NULL);
    record_tombstone(&record, STREAMS_RECORD_TOPOLOGY, STRING_NULL);
    record_tombstone(&record, STREAMS_RECORD_GROUP, STRING_NULL);
    record_end(&record);
}
