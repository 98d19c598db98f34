/* Rebuilds a streams group from its records while a coordinator loads. Compaction can remove a member's first record,
 * so any of its records may create the member. */
#include "common/base/memory.h"
#include "storage-node/coordinator/group/streams/streams_records.h"
#include "storage-node/coordinator/runtime/owned_string.h"

static bool replay_member(struct streams_group *group, struct string id, struct reader *reader)
{
    struct streams_group_member_metadata_value value;
    struct streams_member *member;
    struct streams_tag *tags;

    streams_group_member_metadata_value_init(&value);
    streams_group_member_metadata_value_read(&value, reader, 0);
    if (!reader_done(reader)) {
        return false;
    }
    tags = arena_need(reader->arena, (size_t)value.client_tags_count, sizeof(*tags));
    for (int32_t i = 0; i < value.client_tags_count; i++) {
        tags[i] = (struct streams_tag){value.client_tags[i].key, value.client_tags[i].value};
    }
    member = epoch_member_need(&group->base, id);
    (void)epoch_member_set_instance(&member->base, value.instance_id);
    (void)epoch_member_set_client(&member->base, value.rack_id, value.client_id, value.client_host);
    (void)set_string(&member->process_id, value.process_id);
    (void)set_string(&member->endpoint_host, value.user_endpoint != NULL ? value.user_endpoint->host : STRING_NULL);
    member->endpoint_port = value.user_endpoint != NULL ? value.user_endpoint->port : 0;
    (void)streams_member_set_tags(member, tags, value.client_tags_count);
    member->base.rebalance_timeout_ms = value.rebalance_timeout_ms;
    member->topology_epoch = value.topology_epoch;
    return true;
}

/* Returns false if the subtopology id or a partition number is out of range. */
static bool take_task(struct assigned_topic *topic, struct string id, int32_t count, int32_t *partitions)
{
    *topic = (struct assigned_topic){.count = count, .partitions = partitions};
    return assigned_topic_possible(topic) && streams_id_pack(id, &topic->id);
}

static bool take_target(struct streams_tasks *tasks, enum task_role role,
                        const struct streams_group_target_assignment_member_value_active_tasks *rows, int32_t count,
                        struct arena *arena)
{
    struct assigned_topic *topics = arena_need(arena, (size_t)count, sizeof(*topics));

    for (int32_t i = 0; i < count; i++) {
        if (!take_task(&topics[i], rows[i].subtopology_id, rows[i].partitions_count, rows[i].partitions)) {
            return false;
        }
    }
    streams_tasks_take(tasks, role, topics, count, arena);
    return true;
}

static bool replay_target(struct streams_group *group, struct string id, struct reader *reader)
{
    struct streams_group_target_assignment_member_value value;
    struct streams_member *member;

    streams_group_target_assignment_member_value_init(&value);
    streams_group_target_assignment_member_value_read(&value, reader, 0);
    if (!reader_done(reader)) {
        return false;
    }
    member = epoch_member_need(&group->base, id);
    return take_target(&member->target, TASK_ACTIVE, value.active_tasks, value.active_tasks_count, reader->arena) &&
           take_target(&member->target, TASK_STANDBY, value.standby_tasks, value.standby_tasks_count, reader->arena);
}

static bool take_current(struct streams_tasks *tasks, enum task_role role,
                         const struct streams_group_current_member_assignment_value_active_tasks *rows, int32_t count,
                         int32_t member_epoch, struct arena *arena)
{
    struct assigned_topic *topics = arena_need(arena, (size_t)count, sizeof(*topics));

    for (int32_t i = 0; i < count; i++) {
        if (!take_task(&topics[i], rows[i].subtopology_id, rows[i].partitions_count, rows[i].partitions)) {
            return false;
        }
        topics[i].epochs = rows[i].assignment_epochs;
        assigned_topic_complete(&topics[i], rows[i].assignment_epochs_count, member_epoch, arena);
    }
    streams_tasks_take(tasks, role, topics, count, arena);
    return true;
}

static bool replay_current(struct streams_group *group, struct string id, struct reader *reader)
{
    struct streams_group_current_member_assignment_value value;
    struct arena *arena = reader->arena;
    struct streams_member *member;

    streams_group_current_member_assignment_value_init(&value);
    streams_group_current_member_assignment_value_read(&value, reader, 0);
    if (!reader_done(reader)) {
        return false;
    }
    member = epoch_member_need(&group->base, id);
    epoch_member_restore(&member->base, value.member_epoch, value.previous_member_epoch,
                         value.state - STREAMS_RECORD_FIRST_STATE);
    return take_current(&member->assigned, TASK_ACTIVE, value.active_tasks, value.active_tasks_count,
                        value.member_epoch, arena) &&
           take_current(&member->assigned, TASK_STANDBY, value.standby_tasks, value.standby_tasks_count,
                        value.member_epoch, arena) &&
           take_current(&member->revoking, TASK_ACTIVE, value.active_tasks_pending_revocation,
                        value.active_tasks_pending_revocation_count, value.member_epoch, arena) &&
           take_current(&member->revoking, TASK_STANDBY, value.standby_tasks_pending_revocation,
                        value.standby_tasks_pending_revocation_count, value.member_epoch, arena);
}

static bool replay_group(struct streams_group *group, struct reader *reader)
{
    struct streams_group_metadata_value value;

    streams_group_metadata_value_init(&value);
    streams_group_metadata_value_read(&value, reader, 0);
    group->base.epoch = value.epoch;
    group->base.topics_hash = (uint64_t)value.metadata_hash;
    group->validated_epoch = value.validated_topology_epoch;
    group->standby_count = -1; /* the next heartbeat bumps the epoch if the current setting differs */
    for (int32_t i = 0; i < value.last_assignment_configs_count; i++) {
        const struct string text = value.last_assignment_configs[i].value;
        int32_t number = 0;

        for (size_t k = 0; k < text.size && k < 9 && text.data[k] >= '0' && text.data[k] <= '9'; k++) {
            number = number * 10 + (text.data[k] - '0');
        }
        group->standby_count = number;
    }
    return reader_done(reader);
}

static bool replay_topology(struct streams_group *group, struct bytes value)
{
    struct streams_topology *topology =
        streams_topology_read(bytes_of(value.data + sizeof(int16_t), value.size - sizeof(int16_t)));

    if (topology == NULL) {
        return false;
    }
    streams_topology_destroy(group->topology);
    group->topology = topology;
    return true;
}

static void replay_tombstone(struct streams_group *group, const struct epoch_record_key *key)
{
    struct streams_member *member = key->name.data != NULL ? epoch_member_find(&group->base, key->name) : NULL;

    if (key->type == STREAMS_RECORD_TOPOLOGY) {
        streams_topology_destroy(group->topology);
        group->topology = NULL;
    } else if (member != NULL && key->type == STREAMS_RECORD_MEMBER_TARGET) {
        streams_tasks_free(&member->target);
    } else if (member != NULL && key->type == STREAMS_RECORD_CURRENT) {
        streams_tasks_free(&member->assigned);
        streams_tasks_free(&member->revoking);
    } else {
        epoch_group_replay_tombstone(&group->base, key);
    }
}

bool streams_group_replay(void *state, const struct epoch_record_key *key, struct bytes value, struct arena *arena)
{
    struct streams_group *group = state;
    struct reader reader;

    if (value.data == NULL) {
        replay_tombstone(group, key);
        return true;
    }
    reader_init(&reader, value, arena);
    if (read_int16(&reader) != 0 || !reader_ok(&reader)) {
        return false;
    }
    switch (key->type) {
    case STREAMS_RECORD_MEMBER:
        return replay_member(group, key->name, &reader);
    case STREAMS_RECORD_MEMBER_TARGET:
        return replay_target(group, key->name, &reader);
    case STREAMS_RECORD_CURRENT:
        return replay_current(group, key->name, &reader);
    case STREAMS_RECORD_TOPOLOGY:
        return replay_topology(group, value);
    case STREAMS_RECORD_TARGET:
        return epoch_group_replay_target(&group->base, &reader);
    default:
        return replay_group(group, &reader);
    }
}
