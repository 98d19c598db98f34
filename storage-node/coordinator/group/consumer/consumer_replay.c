/* Rebuilds a consumer group from its records while a coordinator loads. Compaction can remove a member's first record,
 * so any of its records may create the member. */
#include "common/base/memory.h"
#include "storage-node/coordinator/group/consumer/consumer_members.h"
#include "storage-node/coordinator/group/consumer/consumer_records.h"

#include "wire/consumer_group_records.h"

static void replay_classic(struct consumer_group *group, struct consumer_member *member,
                           const struct consumer_group_member_metadata_value_classic_member_metadata *value,
                           struct arena *arena)
{
    const int32_t count = value != NULL ? value->supported_protocols_count : 0;
    struct join_group_request_protocols *protocols = arena_need(arena, (size_t)count, sizeof(*protocols));

    for (int32_t i = 0; i < count; i++) {
        protocols[i].name = value->supported_protocols[i].name;
        protocols[i].metadata = value->supported_protocols[i].metadata;
    }
    consumer_member_set_classic(group, member, protocols, count, value != NULL ? value->session_timeout_ms : 0);
}

static bool replay_member(struct consumer_group *group, struct string id, struct reader *reader)
{
    struct consumer_group_member_metadata_value value;
    struct consumer_member *member;

    consumer_group_member_metadata_value_init(&value);
    consumer_group_member_metadata_value_read(&value, reader, 0);
    if (!reader_done(reader)) {
        return false;
    }
    member = epoch_member_need(&group->base, id);
    (void)epoch_member_set_instance(&member->base, value.instance_id);
    (void)epoch_member_set_client(&member->base, value.rack_id, value.client_id, value.client_host);
    (void)consumer_member_set_topics(group, member, value.subscribed_topic_names, value.subscribed_topic_names_count);
    (void)consumer_member_set_pattern(group, member, value.subscribed_topic_regex);
    (void)consumer_member_set_assignor(group, member, value.server_assignor);
    replay_classic(group, member, value.classic_member_metadata, reader->arena);
    member->base.rebalance_timeout_ms = value.rebalance_timeout_ms;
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
    member = epoch_member_need(&group->base, id);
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
    member = epoch_member_need(&group->base, id);
    epoch_member_restore(&member->base, value.member_epoch, value.previous_member_epoch, value.state);
    consumer_member_set_assignment(
        group, member, assignment_make_sorted(assigned, value.assigned_partitions_count, reader->arena),
        assignment_make_sorted(revoking, value.partitions_pending_revocation_count, reader->arena));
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

static bool replay_group(struct epoch_group *group, struct reader *reader)
{
    struct consumer_group_metadata_value value;

    consumer_group_metadata_value_init(&value);
    consumer_group_metadata_value_read(&value, reader, 0);
    group->epoch = value.epoch;
    group->topics_hash = (uint64_t)value.metadata_hash;
    return reader_done(reader);
}

static void replay_tombstone(struct consumer_group *group, const struct epoch_record_key *key)
{
    struct consumer_member *member = key->name.data != NULL ? epoch_member_find(&group->base, key->name) : NULL;
    struct consumer_pattern *pattern =
        key->type == CONSUMER_RECORD_PATTERN ? consumer_pattern_find(group, key->name) : NULL;

    if (pattern != NULL) {
        consumer_pattern_set_topics(group, pattern, NULL, 0);
        pattern->resolved = false;
    } else if (member != NULL && key->type == CONSUMER_RECORD_MEMBER_TARGET) {
        memory_free(member->target);
        member->target = NULL;
    } else if (member != NULL && key->type == CONSUMER_RECORD_CURRENT) {
        consumer_member_set_assignment(group, member, NULL, NULL);
    } else {
        epoch_group_replay_tombstone(&group->base, key);
    }
}

bool consumer_group_replay(void *state, const struct epoch_record_key *key, struct bytes value, struct arena *arena)
{
    struct consumer_group *group = state;
    struct reader reader;

    if (value.data == NULL || key->type == CONSUMER_RECORD_TOPICS) {
        replay_tombstone(group, key);
        return true;
    }
    reader_init(&reader, value, arena);
    if (read_int16(&reader) != 0) {
        return false;
    }
    switch (key->type) {
    case CONSUMER_RECORD_MEMBER:
        return replay_member(group, key->name, &reader);
    case CONSUMER_RECORD_MEMBER_TARGET:
        return replay_target(group, key->name, &reader);
    case CONSUMER_RECORD_CURRENT:
        return replay_current(group, key->name, &reader);
    case CONSUMER_RECORD_PATTERN:
        return replay_pattern(group, key->name, &reader);
    case CONSUMER_RECORD_TARGET:
        return epoch_group_replay_target(&group->base, &reader);
    default:
        return replay_group(&group->base, &reader);
    }
}
