/* Rebuilds a streams group from its records while a coordinator loads. Compaction can remove a member's first record,
 * so any of its records may create the member. */
#include "common/base/memory.h"
#include "storage-node/coordinator/group/classic/classic_members.h"
#include "storage-node/coordinator/group/consumer/consumer_members.h"
#include "storage-node/coordinator/group/streams/streams_records.h"
#include "storage-node/coordinator/runtime/owned_string.h"

#include "wire/consumer_group_records.h"

bool streams_record_read_key(int16_t kind, struct reader *reader, struct streams_record_key *key)
{
    struct consumer_group_member_metadata_key both;
    struct consumer_group_metadata_key alone;

    *key = (struct streams_record_key){.kind = (enum streams_record)kind};
    switch (kind) {
    case STREAMS_RECORD_GROUP:
    case STREAMS_RECORD_TARGET:
    case STREAMS_RECORD_TOPOLOGY:
        consumer_group_metadata_key_read(&alone, reader, 0);
        key->group_id = alone.group_id;
        break;
    case STREAMS_RECORD_MEMBER:
    case STREAMS_RECORD_MEMBER_TARGET:
    case STREAMS_RECORD_CURRENT:
        consumer_group_member_metadata_key_read(&both, reader, 0);
        key->group_id = both.group_id;
        key->member_id = both.member_id;
        break;
    default:
        return false;
    }
    return reader_done(reader);
}

static struct streams_member *member_need(struct streams_group *group, struct string id)
{
    struct streams_member *member = streams_member_find(group, id);

    return member != NULL ? member : streams_member_add(group, id);
}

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
    member = member_need(group, id);
    (void)set_string(&member->rack_id, value.rack_id);
    (void)set_string(&member->client_id, value.client_id);
    (void)set_string(&member->client_host, value.client_host);
    (void)set_string(&member->process_id, value.process_id);
    (void)set_string(&member->endpoint_host,
                                   value.user_endpoint != NULL ? value.user_endpoint->host : STRING_NULL);
    member->endpoint_port = value.user_endpoint != NULL ? value.user_endpoint->port : 0;
    (void)streams_member_set_tags(member, tags, value.client_tags_count);
    member->rebalance_timeout_ms = value.rebalance_timeout_ms;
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
    struct streams_tasks *target;

    streams_group_target_assignment_member_value_init(&value);
    streams_group_target_assignment_member_value_read(&value, reader, 0);
    if (!reader_done(reader)) {
        return false;
    }
    target = &member_need(group, id)->target;
    return take_target(target, TASK_ACTIVE, value.active_tasks, value.active_tasks_count, reader->arena) &&
           take_target(target, TASK_STANDBY, value.standby_tasks, value.standby_tasks_count, reader->arena);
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
    member = member_need(group, id);
    member->epoch = value.member_epoch;
    member->previous_epoch = value.previous_member_epoch;
    member->state = value.state == STREAMS_UNREVOKED || value.state == STREAMS_UNRELEASED
                        ? (enum streams_state)value.state
                        : STREAMS_STABLE;
    return take_current(&member->assigned, TASK_ACTIVE, value.active_tasks, value.active_tasks_count, member->epoch,
                        arena) &&
           take_current(&member->assigned, TASK_STANDBY, value.standby_tasks, value.standby_tasks_count, member->epoch,
                        arena) &&
           take_current(&member->revoking, TASK_ACTIVE, value.active_tasks_pending_revocation,
                        value.active_tasks_pending_revocation_count, member->epoch, arena) &&
           take_current(&member->revoking, TASK_STANDBY, value.standby_tasks_pending_revocation,
                        value.standby_tasks_pending_revocation_count, member->epoch, arena);
}

static bool replay_group(struct streams_group *group, struct reader *reader)
{
    struct streams_group_metadata_value value;

    streams_group_metadata_value_init(&value);
    streams_group_metadata_value_read(&value, reader, 0);
    group->epoch = value.epoch;
    group->topics_hash = (uint64_t)value.metadata_hash;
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

static bool replay_target_epoch(struct streams_group *group, struct reader *reader)
{
    struct streams_group_target_assignment_metadata_value value;

    streams_group_target_assignment_metadata_value_init(&value);
    streams_group_target_assignment_metadata_value_read(&value, reader, 0);
    group->assignment_epoch = value.assignment_epoch;
    group->assignment_ms = value.assignment_timestamp;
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

/* Applies a tombstone. */
static void replay_end(struct streams_group *group, const struct streams_record_key *key)
{
    struct streams_member *member = key->member_id.data != NULL ? streams_member_find(group, key->member_id) : NULL;

    if (key->kind == STREAMS_RECORD_TOPOLOGY) {
        streams_topology_destroy(group->topology);
        group->topology = NULL;
    } else if (key->kind == STREAMS_RECORD_TARGET) {
        group->assignment_epoch = 1;
        group->assignment_ms = 0;
    } else if (member != NULL && key->kind == STREAMS_RECORD_MEMBER) {
        streams_member_remove(group, member);
    } else if (member != NULL && key->kind == STREAMS_RECORD_MEMBER_TARGET) {
        streams_tasks_free(&member->target);
    } else if (member != NULL && key->kind == STREAMS_RECORD_CURRENT) {
        streams_tasks_free(&member->assigned);
        streams_tasks_free(&member->revoking);
    }
}

bool streams_group_replay(struct streams_group *group, const struct streams_record_key *key, struct bytes value,
                          struct arena *arena)
{
    struct reader reader;

    if (value.data == NULL) {
        replay_end(group, key);
        return true;
    }
    reader_init(&reader, value, arena);
    if (read_int16(&reader) != 0) {
        return false;
    }
    switch (key->kind) {
    case STREAMS_RECORD_MEMBER:
        return replay_member(group, key->member_id, &reader);
    case STREAMS_RECORD_MEMBER_TARGET:
        return replay_target(group, key->member_id, &reader);
    case STREAMS_RECORD_CURRENT:
        return replay_current(group, key->member_id, &reader);
    case STREAMS_RECORD_TOPOLOGY:
        return replay_topology(group, value);
    case STREAMS_RECORD_TARGET:
        return replay_target_epoch(group, &reader);
    case STREAMS_RECORD_GROUP:
        return replay_group(group, &reader);
    }
    return false;
}
