/* Encodes the changes of a consumer group as Kafka's records; ../group_write.c appends them. */
#include "storage-node/coordinator/group/consumer/consumer_records.h"

#include "common/base/memory.h"
#include "storage-node/coordinator/group/consumer/consumer_members.h"
#include "storage-node/coordinator/runtime/owned_string.h"

#include "wire/consumer_group_records.h"

static void encode_member(struct record_writer *record, const struct epoch_member *base)
{
    const struct consumer_member *member = (const struct consumer_member *)base;
    struct consumer_group_member_metadata_value_classic_member_metadata classic;
    struct consumer_group_member_metadata_value value;

    consumer_group_member_metadata_value_init(&value);
    if (member->classic != NULL) {
        consumer_group_member_metadata_value_classic_member_metadata_init(&classic);
        classic.session_timeout_ms = member->classic_session_timeout_ms;
        classic.supported_protocols_count = member->classic_protocol_count;
        classic.supported_protocols =
            arena_need(&record->arena, (size_t)member->classic_protocol_count, sizeof(*classic.supported_protocols));
        for (int32_t i = 0; i < member->classic_protocol_count; i++) {
            classic.supported_protocols[i] =
                (struct consumer_group_member_metadata_value_classic_member_metadata_supported_protocols){
                    member->classic[i].name, member->classic[i].metadata};
        }
        value.classic_member_metadata = &classic;
    }
    value.instance_id = member->base.instance_id;
    value.rack_id = base->rack_id;
    value.client_id = base->client_id;
    value.client_host = base->client_host;
    value.subscribed_topic_names = member->topics;
    value.subscribed_topic_names_count = member->topic_count;
    value.subscribed_topic_regex = member->pattern;
    value.rebalance_timeout_ms = base->rebalance_timeout_ms;
    value.server_assignor = member->assignor;
    consumer_group_member_metadata_value_write(&value, &record->value, 0);
}

static void encode_target(struct record_writer *record, const struct epoch_member *base)
{
    const struct consumer_member *member = (const struct consumer_member *)base;
    const int32_t count = assignment_topic_count(member->target);
    struct consumer_group_target_assignment_member_value value;

    consumer_group_target_assignment_member_value_init(&value);
    value.topic_partitions_count = count;
    value.topic_partitions = arena_need(&record->arena, (size_t)count, sizeof(*value.topic_partitions));
    for (int32_t i = 0; i < count; i++) {
        const struct assigned_topic *topic = &member->target->topics[i];

        value.topic_partitions[i] = (struct consumer_group_target_assignment_member_value_topic_partitions){
            .topic_id = topic->id, .partitions_count = topic->count, .partitions = topic->partitions};
    }
    consumer_group_target_assignment_member_value_write(&value, &record->value, 0);
}

static void encode_current(struct record_writer *record, const struct epoch_member *base)
{
    const struct consumer_member *member = (const struct consumer_member *)base;
    const int32_t assigned = assignment_topic_count(member->assigned);
    const int32_t revoking = assignment_topic_count(member->revoking);
    struct consumer_group_current_member_assignment_value value;

    consumer_group_current_member_assignment_value_init(&value);
    value.member_epoch = base->epoch;
    value.previous_member_epoch = base->previous_epoch;
    value.state = (int8_t)base->state;
    value.assigned_partitions_count = assigned;
    value.assigned_partitions = arena_need(&record->arena, (size_t)assigned, sizeof(*value.assigned_partitions));
    for (int32_t i = 0; i < assigned; i++) {
        const struct assigned_topic *topic = &member->assigned->topics[i];

        value.assigned_partitions[i] = (struct consumer_group_current_member_assignment_value_assigned_partitions){
            .topic_id = topic->id,
            .partitions_count = topic->count,
            .partitions = topic->partitions,
            .assignment_epochs_count = topic->epochs != NULL ? topic->count : 0,
            .assignment_epochs = topic->epochs};
    }
    value.partitions_pending_revocation_count = revoking;
    value.partitions_pending_revocation =
        arena_need(&record->arena, (size_t)revoking, sizeof(*value.partitions_pending_revocation));
    for (int32_t i = 0; i < revoking; i++) {
        const struct assigned_topic *topic = &member->revoking->topics[i];

        value.partitions_pending_revocation[i] =
            (struct consumer_group_current_member_assignment_value_partitions_pending_revocation){
                .topic_id = topic->id,
                .partitions_count = topic->count,
                .partitions = topic->partitions,
                .assignment_epochs_count = topic->epochs != NULL ? topic->count : 0,
                .assignment_epochs = topic->epochs};
    }
    consumer_group_current_member_assignment_value_write(&value, &record->value, 0);
}

/* Also frees the patterns that no member uses. */
static void put_patterns(struct record_writer *record, struct consumer_group *group)
{
    struct list *link = group->patterns.next;

    while (link != &group->patterns) {
        struct consumer_pattern *pattern = LIST_ENTRY(link, struct consumer_pattern, link);

        link = link->next;
        if (pattern->changed && pattern->members > 0) {
            record_key(record, CONSUMER_RECORD_PATTERN, pattern->text);
            consumer_group_regular_expression_value_write(
                &(struct consumer_group_regular_expression_value){.topics_count = pattern->topic_count,
                                                                  .topics = pattern->topics,
                                                                  .version = pattern->version,
                                                                  .timestamp = pattern->resolved_ms},
                &record->value, 0);
            record_put(record);
        } else if (pattern->changed) {
            record_tombstone(record, CONSUMER_RECORD_PATTERN, pattern->text);
        }
        pattern->changed = false;
        if (pattern->members == 0) {
            list_remove(&pattern->link);
            memory_free(pattern->topics);
            free_string(pattern->text);
            memory_free(pattern);
        }
    }
}

bool consumer_group_is_dirty(const void *state)
{
    const struct consumer_group *group = state;
    bool pattern_changed = false;

    LIST_EACH(link, &group->patterns)
    {
        pattern_changed = pattern_changed || LIST_ENTRY(link, struct consumer_pattern, link)->changed;
    }
    return pattern_changed || epoch_group_is_dirty(&group->base);
}

void consumer_group_write(void *state, struct record_writer *record)
{
    struct epoch_group *group = state;

    epoch_group_write_departed(group, record);
    put_patterns(record, state);
    epoch_group_write_members(group, record, encode_member);
    if (group->epoch_changed) {
        record_key(record, CONSUMER_RECORD_GROUP, STRING_NULL);
        consumer_group_metadata_value_write(
            &(struct consumer_group_metadata_value){group->epoch, (int64_t)group->topics_hash}, &record->value, 0);
        record_put(record);
    }
    epoch_group_write_assignments(group, record, encode_target, encode_current);
}

void consumer_group_mark_dirty(void *state)
{
    struct consumer_group *group = state;

    epoch_group_mark_dirty(&group->base);
    LIST_EACH(link, &group->patterns)
    {
        struct consumer_pattern *pattern = LIST_ENTRY(link, struct consumer_pattern, link);

        pattern->changed = pattern->resolved;
    }
}

void consumer_group_erase(const void *state, struct record_writer *record)
{
    const struct consumer_group *group = state;

    epoch_group_erase_members(&group->base, record);
    LIST_EACH(link, &group->patterns)
    {
        record_tombstone(record, CONSUMER_RECORD_PATTERN, LIST_ENTRY(link, struct consumer_pattern, link)->text);
    }
    record_tombstone(record, CONSUMER_RECORD_TARGET, STRING_NULL);
}
