/* Writes and replays the records that all epoch-based groups have. See epoch_group.h. Their keys, and the value of
 * `target_record`, have the same form in every kind, so the codec of consumer groups serves all. */
#include "storage-node/coordinator/group/base/epoch_group.h"

#include "wire/consumer_group_records.h"

bool epoch_group_is_dirty(const struct epoch_group *group)
{
    return group->epoch_changed || group->assignment_changed || !list_empty(&group->changed) ||
           !list_empty(&group->departed);
}

void epoch_group_mark_dirty(struct epoch_group *group)
{
    group->epoch_changed = true;
    group->assignment_changed = true;
    LIST_EACH(link, &group->members)
    {
        epoch_member_changed(LIST_ENTRY(link, struct epoch_member, link), MEMBER_CHANGE_ALL);
    }
}

static void erase_member(const struct epoch_kind *kind, struct record_writer *record, struct string id)
{
    record_tombstone(record, kind->current_record, id);
    record_tombstone(record, kind->member_target_record, id);
    record_tombstone(record, kind->member_record, id);
}

static void erase_departed(const struct epoch_group *group, struct record_writer *record)
{
    LIST_EACH(link, &group->departed)
    {
        erase_member(group->kind, record, LIST_ENTRY(link, struct departed_member, link)->id);
    }
}

void epoch_group_erase_members(const struct epoch_group *group, struct record_writer *record)
{
    LIST_EACH(link, &group->members)
    {
        erase_member(group->kind, record, LIST_ENTRY(link, struct epoch_member, link)->id);
    }
    erase_departed(group, record);
}

void epoch_group_write_departed(struct epoch_group *group, struct record_writer *record)
{
    erase_departed(group, record);
    epoch_group_clear_departed(group);
}

/* Emits a record of `type` for each member that has `change`. */
static void write_changed(const struct epoch_group *group, struct record_writer *record, enum member_change change,
                          int16_t type, member_encoder *encode)
{
    LIST_EACH(link, &group->changed)
    {
        const struct epoch_member *member = LIST_ENTRY(link, struct epoch_member, changed);

        if (member->changes & change) {
            record_key(record, type, member->id);
            encode(record, member);
            record_put(record);
        }
    }
}

void epoch_group_write_members(const struct epoch_group *group, struct record_writer *record, member_encoder *metadata)
{
    write_changed(group, record, MEMBER_CHANGE_METADATA, group->kind->member_record, metadata);
}

void epoch_group_write_assignments(struct epoch_group *group, struct record_writer *record, member_encoder *target,
                                   member_encoder *current)
{
    struct list *link;

    write_changed(group, record, MEMBER_CHANGE_TARGET, group->kind->member_target_record, target);
    if (group->assignment_changed) {
        record_key(record, group->kind->target_record, STRING_NULL);
        consumer_group_target_assignment_metadata_value_write(
            &(struct consumer_group_target_assignment_metadata_value){group->assignment_epoch, group->assignment_ms},
            &record->value, 0);
        record_put(record);
    }
    write_changed(group, record, MEMBER_CHANGE_CURRENT, group->kind->current_record, current);
    group->epoch_changed = false;
    group->assignment_changed = false;
    while ((link = list_take_first(&group->changed)) != NULL) {
        LIST_ENTRY(link, struct epoch_member, changed)->changes = 0;
    }
}

/* --- replay --- */

bool epoch_record_read_key(const struct group_ops *ops, int16_t type, struct reader *reader,
                           struct epoch_record_key *key)
{
    const uint32_t bit = type >= 0 && type < 32 ? RECORD_TYPE_BIT(type) : 0;
    struct consumer_group_member_metadata_key named;
    struct consumer_group_metadata_key plain;

    if (ops->group_keys & bit) {
        consumer_group_metadata_key_read(&plain, reader, 0);
        *key = (struct epoch_record_key){type, plain.group_id, STRING_NULL};
    } else if (ops->named_keys & bit) {
        consumer_group_member_metadata_key_read(&named, reader, 0);
        *key = (struct epoch_record_key){type, named.group_id, named.member_id};
    } else {
        return false;
    }
    return reader_done(reader);
}

bool epoch_group_replay_target(struct epoch_group *group, struct reader *reader)
{
    struct consumer_group_target_assignment_metadata_value value;

    consumer_group_target_assignment_metadata_value_init(&value);
    consumer_group_target_assignment_metadata_value_read(&value, reader, 0);
    group->assignment_epoch = value.assignment_epoch;
    group->assignment_ms = value.assignment_timestamp;
    return reader_done(reader);
}

void epoch_group_replay_tombstone(struct epoch_group *group, const struct epoch_record_key *key)
{
    struct epoch_member *member = key->type == group->kind->member_record ? epoch_member_find(group, key->name) : NULL;

    if (member != NULL) {
        epoch_member_remove(member);
    } else if (key->type == group->kind->target_record) {
        group->assignment_epoch = 1;
        group->assignment_ms = 0;
    }
}

void epoch_member_restore(struct epoch_member *member, int32_t epoch, int32_t previous_epoch, int state)
{
    member->epoch = epoch;
    member->previous_epoch = previous_epoch;
    member->state = state == MEMBER_UNREVOKED || state == MEMBER_UNRELEASED ? (enum member_state)state : MEMBER_STABLE;
}
