/* Encodes the changes of a streams group as Kafka's records; ../group_write.c appends them. */
#include "storage-node/coordinator/group/streams/streams_records.h"

#define STANDBY_CONFIG "num.standby.replicas"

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

    record_key(record, STREAMS_RECORD_GROUP, STRING_NULL);
    config.value = arena_format(&record->arena, "%d", group->standby_count);
    streams_group_metadata_value_init(&value);
    value.epoch = group->base.epoch;
    value.metadata_hash = (int64_t)group->base.topics_hash;
    value.validated_topology_epoch = group->validated_epoch;
    value.last_assignment_configs = &config;
    value.last_assignment_configs_count = group->standby_count >= 0 ? 1 : 0;
    streams_group_metadata_value_write(&value, &record->value, 0);
    record_put(record);
}

/* --- members --- */

static void encode_member(struct record_writer *record, const struct epoch_member *base)
{
    const struct streams_member *member = (const struct streams_member *)base;
    struct streams_group_member_metadata_value_user_endpoint endpoint = {member->endpoint_host, member->endpoint_port};
    struct streams_group_member_metadata_value value;

    streams_group_member_metadata_value_init(&value);
    value.instance_id = base->instance_id;
    value.rack_id = base->rack_id;
    value.client_id = base->client_id;
    value.client_host = base->client_host;
    value.rebalance_timeout_ms = base->rebalance_timeout_ms;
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

static void encode_target(struct record_writer *record, const struct epoch_member *base)
{
    const struct streams_member *member = (const struct streams_member *)base;
    struct streams_group_target_assignment_member_value value;

    streams_group_target_assignment_member_value_init(&value);
    value.active_tasks = target_rows(member->target.by_role[TASK_ACTIVE], &record->arena, &value.active_tasks_count);
    value.standby_tasks = target_rows(member->target.by_role[TASK_STANDBY], &record->arena, &value.standby_tasks_count);
    streams_group_target_assignment_member_value_write(&value, &record->value, 0);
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

static void encode_current(struct record_writer *record, const struct epoch_member *base)
{
    const struct streams_member *member = (const struct streams_member *)base;
    struct streams_group_current_member_assignment_value value;
    struct arena *arena = &record->arena;

    streams_group_current_member_assignment_value_init(&value);
    value.member_epoch = base->epoch;
    value.previous_member_epoch = base->previous_epoch;
    value.state = (int8_t)(base->state + STREAMS_RECORD_FIRST_STATE);
    value.active_tasks =
        current_rows(member->assigned.by_role[TASK_ACTIVE], true, arena, &value.active_tasks_count);
    value.standby_tasks =
        current_rows(member->assigned.by_role[TASK_STANDBY], false, arena, &value.standby_tasks_count);
    value.active_tasks_pending_revocation =
        current_rows(member->revoking.by_role[TASK_ACTIVE], true, arena, &value.active_tasks_pending_revocation_count);
    value.standby_tasks_pending_revocation = current_rows(member->revoking.by_role[TASK_STANDBY], false, arena,
                                                          &value.standby_tasks_pending_revocation_count);
    streams_group_current_member_assignment_value_write(&value, &record->value, 0);
}

/* --- the whole group --- */

bool streams_group_is_dirty(const void *state)
{
    const struct streams_group *group = state;

    return group->topology_changed || epoch_group_is_dirty(&group->base);
}

void streams_group_write(void *state, struct record_writer *record)
{
    struct streams_group *group = state;

    epoch_group_write_departed(&group->base, record);
    epoch_group_write_members(&group->base, record, encode_member);
    if (group->topology_changed && group->topology != NULL) {
        put_topology(record, group);
    }
    group->topology_changed = false;
    if (group->base.epoch_changed) {
        put_group(record, group);
    }
    epoch_group_write_assignments(&group->base, record, encode_target, encode_current);
}

void streams_group_mark_dirty(void *state)
{
    struct streams_group *group = state;

    group->topology_changed = group->topology != NULL;
    epoch_group_mark_dirty(&group->base);
}

void streams_group_erase(const void *state, struct record_writer *record)
{
    epoch_group_erase_members(state, record);
    record_tombstone(record, STREAMS_RECORD_TARGET, STRING_NULL);
    record_tombstone(record, STREAMS_RECORD_TOPOLOGY, STRING_NULL);
}
