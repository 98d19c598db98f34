/* Rebuilds a consumer group from its records while a coordinator loads. Compaction can remove a member's first record,
 * so any of its records may create the member. */
#include "common/base/memory.h"
#include "storage-node/coordinator/group/classic/classic_members.h"
#include "storage-node/coordinator/group/consumer/consumer_classic.h"
#include "storage-node/coordinator/group/consumer/consumer_records.h"

#include "storage-node/coordinator/runtime/owned_string.h"
#include "wire/consumer_group_records.h"

bool consumer_record_read_key(int16_t kind, struct reader *reader, struct consumer_record_key *key)
{
    struct consumer_group_member_metadata_key both;
    struct consumer_group_metadata_key alone;

    *key = (struct consumer_record_key){.kind = (enum consumer_record)kind};
    switch (kind) {
    case CONSUMER_RECORD_GROUP:
    case CONSUMER_RECORD_TOPICS:
    case CONSUMER_RECORD_TARGET:
        consumer_group_metadata_key_read(&alone, reader, 0);
        key->group_id = alone.group_id;
        break;
    case CONSUMER_RECORD_MEMBER:
    case CONSUMER_RECORD_MEMBER_TARGET:
    case CONSUMER_RECORD_CURRENT:
    case CONSUMER_RECORD_PATTERN:
        consumer_group_member_metadata_key_read(&both, reader, 0);
        key->group_id = both.group_id;
        key->name = both.member_id;
        break;
    default:
        return false;
    }
    return reader_done(reader);
}

static struct consumer_member *member_need(struct consumer_group *group, struct string id)
{
    struct consumer_member *member = consumer_member_find(group, id);

    return member != NULL ? member : consumer_member_add(group, id);
}

static struct classic_metadata *
replay_classic(const struct consumer_group_member_metadata_value_classic_member_metadata *value, struct arena *arena)
{
    struct classic_protocol *protocols;

    if (value == NULL || value->supported_protocols_count < 1) {
        return NULL;
    }
    protocols = arena_need(arena, (size_t)value->supported_protocols_count, sizeof(*protocols));
    for (int32_t i = 0; i < value->supported_protocols_count; i++) {
        protocols[i] =
            (struct classic_protocol){value->supported_protocols[i].name, value->supported_protocols[i].metadata};
    }
    return classic_metadata_make(value->session_timeout_ms, protocols, value->supported_protocols_count);
}

static bool replay_member(struct consumer_group *group, struct string id, struct reader *reader)
{
    struct consumer_group_member_metadata_value value;
    struct consumer_member *member;
    struct consumer_member *other;

    consumer_group_member_metadata_value_init(&value);
    consumer_group_member_metadata_value_read(&value, reader, 0);
    if (!reader_done(reader)) {
        return false;
    }
    member = member_need(group, id);
    other = consumer_member_find_static(group, value.instance_id);
    if (other != NULL && other != member) {
        (void)consumer_member_set_instance(group, other, STRING_NULL);
    }
    (void)consumer_member_set_instance(group, member, value.instance_id);
    (void)set_string(&member->rack_id, value.rack_id);
    (void)set_string(&member->client_id, value.client_id);
    (void)set_string(&member->client_host, value.client_host);
    (void)consumer_member_set_topics(group, member, value.subscribed_topic_names, value.subscribed_topic_names_count);
    (void)consumer_member_set_pattern(group, member, value.subscribed_topic_regex);
    (void)consumer_member_set_assignor(group, member, value.server_assignor);
    consumer_member_set_classic(group, member, replay_classic(value.classic_member_metadata, reader->arena));
    member->rebalance_timeout_ms = value.rebalance_timeout_ms;
    return true;
}

static bool replay_target(struct consumer_group *group, struct string id, struct reader *reader)
{
    struct consumer_group_target_assignment_member_value value;
    struct consumer_member *member;
    struct assigned_topic *topics;

    consumer_group_target_assignment_member_value_init(&value);
    consumer_group_target_assignment_member_value_read(&value, reader, 0);
    if (!reader_done(reader)) {
        return false;
    }
    topics = arena_need(reader->arena, (size_t)value.topic_partitions_count, sizeof(*topics));
    for (int32_t i = 0; i < value.topic_partitions_count; i++) {
        topics[i] = (struct assigned_topic){.id = value.topic_partitions[i].topic_id,
                                            .count = value.topic_partitions[i].partitions_count,
                                            .partitions = value.topic_partitions[i].partitions};
        if (!assigned_topic_possible(&topics[i])) {
            return false;
        }
    }
    member = member_need(group, id);
    memory_free(member->target);
    member->target = assignment_make(topics, value.topic_partitions_count);
    return true;
}

/* Builds one topic of a current assignment, with an epoch for each partition. Returns false if a partition number is
 * out of range. */
static bool current_topic(struct assigned_topic *topic, struct uuid id, int32_t count, int32_t *partitions,
                          int32_t epochs_count, int32_t *epochs, int32_t member_epoch, struct arena *arena)
{
    *topic = (struct assigned_topic){.id = id, .count = count, .partitions = partitions, .epochs = epochs};
    assigned_topic_complete(topic, epochs_count, member_epoch, arena);
    return assigned_topic_possible(topic);
}

static struct member_assignment *take_sorted(const struct assigned_topic *topics, int32_t count, struct arena *arena)
{
    const struct member_assignment *sorted = assignment_sort(topics, count, arena);

    return assignment_make(sorted->topics, sorted->count);
}

static bool replay_current(struct consumer_group *group, struct string id, struct reader *reader)
{
    struct consumer_group_current_member_assignment_value value;
    struct consumer_member *member;
    struct assigned_topic *assigned;
    struct assigned_topic *revoking;
    bool good = true;

    consumer_group_current_member_assignment_value_init(&value);
    consumer_group_current_member_assignment_value_read(&value, reader, 0);
    if (!reader_done(reader)) {
        return false;
    }
    assigned = arena_need(reader->arena, (size_t)value.assigned_partitions_count, sizeof(*assigned));
    revoking = arena_need(reader->arena, (size_t)value.partitions_pending_revocation_count, sizeof(*revoking));
    for (int32_t i = 0; i < value.assigned_partitions_count; i++) {
        const struct consumer_group_current_member_assignment_value_assigned_partitions *row =
            &value.assigned_partitions[i];

        good &= current_topic(&assigned[i], row->topic_id, row->partitions_count, row->partitions,
                              row->assignment_epochs_count, row->assignment_epochs, value.member_epoch, reader->arena);
    }
    for (int32_t i = 0; i < value.partitions_pending_revocation_count; i++) {
        const struct consumer_group_current_member_assignment_value_partitions_pending_revocation *row =
            &value.partitions_pending_revocation[i];

        good &= current_topic(&revoking[i], row->topic_id, row->partitions_count, row->partitions,
                              row->assignment_epochs_count, row->assignment_epochs, value.member_epoch, reader->arena);
    }
    if (!good) {
        return false;
    }
    member = member_need(group, id);
    member->epoch = value.member_epoch;
    member->previous_epoch = value.previous_member_epoch;
    member->state = value.state == CONSUMER_UNREVOKED || value.state == CONSUMER_UNRELEASED
                        ? (enum consumer_state)value.state
                        : CONSUMER_STABLE;
    consumer_member_set_assignment(group, member, take_sorted(assigned, value.assigned_partitions_count, reader->arena),
                                   take_sorted(revoking, value.partitions_pending_revocation_count, reader->arena));
    return true;
}

static bool replay_pattern(struct consumer_group *group, struct string text, struct reader *reader)
{
    struct consumer_group_regular_expression_value value;
    struct consumer_pattern *pattern;

    consumer_group_regular_expression_value_init(&value);
    consumer_group_regular_expression_value_read(&value, reader, 0);
    if (!reader_done(reader) || text.size == 0) {
        return false;
    }
    pattern = consumer_pattern_need(group, text);
    consumer_pattern_set_topics(group, pattern, value.topics, value.topics_count);
    pattern->resolved = true;
    pattern->version = value.version;
    pattern->resolved_ms = value.timestamp;
    return true;
}

static bool replay_group(struct consumer_group *group, enum consumer_record kind, struct reader *reader)
{
    struct consumer_group_target_assignment_metadata_value target;
    struct consumer_group_metadata_value value;

    if (kind == CONSUMER_RECORD_GROUP) {
        consumer_group_metadata_value_init(&value);
        consumer_group_metadata_value_read(&value, reader, 0);
        group->epoch = value.epoch;
        group->topics_hash = (uint64_t)value.metadata_hash;
    } else {
        consumer_group_target_assignment_metadata_value_init(&target);
        consumer_group_target_assignment_metadata_value_read(&target, reader, 0);
        group->assignment_epoch = target.assignment_epoch;
        group->assignment_ms = target.assignment_timestamp;
    }
    return reader_done(reader);
}

/* Applies a tombstone. */
static void replay_end(struct consumer_group *group, const struct consumer_record_key *key)
{
    struct consumer_member *member = consumer_member_find(group, key->name);
    struct consumer_pattern *pattern;

    switch (key->kind) {
    case CONSUMER_RECORD_MEMBER:
        if (member != NULL) {
            consumer_member_remove(group, member);
        }
        break;
    case CONSUMER_RECORD_MEMBER_TARGET:
        if (member != NULL) {
            memory_free(member->target);
            member->target = NULL;
        }
        break;
    case CONSUMER_RECORD_CURRENT:
        if (member != NULL) {
            consumer_member_set_assignment(group, member, NULL, NULL);
        }
        break;
    case CONSUMER_RECORD_TARGET:
        group->assignment_epoch = 1;
        group->assignment_ms = 0;
        break;
    case CONSUMER_RECORD_PATTERN:
        pattern = consumer_pattern_find(group, key->name);
        if (pattern != NULL) {
            consumer_pattern_set_topics(group, pattern, NULL, 0);
            pattern->resolved = false;
        }
        break;
    default:
        break;
    }
}

bool consumer_group_replay(struct consumer_group *group, const struct consumer_record_key *key, struct bytes value,
                           struct arena *arena)
{
    struct reader reader;
    bool understood = false;

    if (value.data == NULL || key->kind == CONSUMER_RECORD_TOPICS) {
        replay_end(group, key);
        return true;
    }
    reader_init(&reader, value, arena);
    if (read_int16(&reader) != 0) {
        return false;
    }
    switch (key->kind) {
    case CONSUMER_RECORD_MEMBER:
        understood = replay_member(group, key->name, &reader);
        break;
    case CONSUMER_RECORD_MEMBER_TARGET:
        understood = replay_target(group, key->name, &reader);
        break;
    case CONSUMER_RECORD_CURRENT:
        understood = replay_current(group, key->name, &reader);
        break;
    case CONSUMER_RECORD_PATTERN:
        understood = replay_pattern(group, key->name, &reader);
        break;
    default:
        understood = replay_group(group, key->kind, &reader);
        break;
    }
    return understood;
}
