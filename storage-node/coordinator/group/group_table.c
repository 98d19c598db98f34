/* The table of groups, and replay: offsets and classic groups are decoded here, other records are passed to
 * the kind of group that owns their type. */
#include "storage-node/coordinator/group/group_table.h"

#include "common/base/assert.h"
#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/env/env.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/runtime/names.h"
#include "storage-node/coordinator/runtime/owned_string.h"

/* The most memory for decoding one record. A group's metadata is at most as large as a batch. */
#define RECORD_ARENA_MAX ((size_t)256 * 1024 * 1024)

static const struct group_ops *const EPOCH_KINDS[] = {&CONSUMER_GROUP_OPS, &SHARE_GROUP_OPS, &STREAMS_GROUP_OPS};

void group_table_init(struct group_table *table, const struct classic_limits *limits)
{
    *table = (struct group_table){.limits = limits};
    map_init(&table->groups);
    heap_init(&table->due);
    list_init(&table->scanning);
    list_init(&table->scanned);
}

static void group_free(struct group *group)
{
    void *tombstone;
    size_t at = 0;

    while ((tombstone = map_next(&group->owed_tombstones, &at)) != NULL) {
        memory_free(tombstone);
    }
    map_deinit(&group->owed_tombstones);
    group->ops->destroy(group->state);
    group_offsets_deinit(&group->offsets);
    baselines_deinit(&group->baselines);
    free_string(group->id);
    memory_free(group);
}

void group_table_deinit(struct group_table *table)
{
    struct group *group;
    size_t at = 0;

    while ((group = map_next(&table->groups, &at)) != NULL) {
        group_free(group);
    }
    map_deinit(&table->groups);
    heap_deinit(&table->due);
}

struct group *group_table_find(const struct group_table *table, struct string id)
{
    return name_map_find(&table->groups, id);
}

struct group *group_table_make(struct group_table *table, struct string id, int64_t wall_ms)
{
    struct group *group = group_table_find(table, id);

    if (group == NULL) {
        group = memory_alloc_zero(1, sizeof(*group));
        group->id = own_string(id);
        group->due.place = HEAP_NOWHERE;
        group->membership_ms = -1;
        group->ops = &CLASSIC_GROUP_OPS;
        group->state = classic_group_create(table->limits, wall_ms);
        map_init(&group->owed_tombstones);
        group_offsets_init(&group->offsets);
        baselines_init(&group->baselines);
        list_append(&table->scanned, &group->scan_link);
        map_insert(&table->groups, name_hash(id), group);
    }
    return group;
}

void group_table_remove(struct group_table *table, struct group *group)
{
    if (group->due.place != HEAP_NOWHERE) {
        heap_remove(&table->due, &group->due);
    }
    list_remove(&group->scan_link);
    map_remove(&table->groups, name_hash(group->id), group);
    group_free(group);
}

void group_table_schedule(struct group_table *table, struct group *group)
{
    const int64_t next_ms = group_status(group).next_ms;

    if (group->due.place != HEAP_NOWHERE) {
        if (group->due.key == (uint64_t)next_ms) {
            return;
        }
        heap_remove(&table->due, &group->due);
    }
    if (next_ms != GROUP_NEVER) {
        group->due.key = (uint64_t)next_ms;
        heap_insert(&table->due, &group->due);
    }
}

struct group *group_table_next(const struct group_table *table, int64_t *at_ms)
{
    struct heap_node *first = heap_first(&table->due);

    if (first == NULL) {
        return NULL;
    }
    *at_ms = (int64_t)first->key;
    return CONTAINER_OF(first, struct group, due);
}

void group_table_begin(struct group_table *table, const struct group_step *step)
{
    struct group *group;
    size_t at = 0;

    while ((group = map_next(&table->groups, &at)) != NULL) {
        group->ops->begin(group->state, step);
        group_table_schedule(table, group);
    }
}

/* --- operations on a group of any kind --- */

void group_set_kind(struct group *group, const struct group_ops *ops, void *state)
{
    group->ops->destroy(group->state);
    group->ops = ops;
    group->state = state;
}

const char *group_state_name(const struct group *group)
{
    return group->dead ? "Dead" : group->ops->state_name(group->state);
}

int64_t group_membership_ms(const struct group *group)
{
    const int64_t recorded_ms = group_status(group).membership_ms;

    return recorded_ms > group->membership_ms ? recorded_ms : group->membership_ms;
}

bool group_needs_offsets(const struct group *group, struct string topic)
{
    const struct group_status status = group_status(group);

    return status.subscriptions_opaque || status.subscriptions_changing || group->ops->subscribes(group->state, topic);
}

bool group_offset_expired(const struct group *group, const struct committed_offset *offset, int64_t wall_ms,
                          int64_t retention_ms)
{
    const int64_t oldest_ms = time_ms_before(wall_ms, retention_ms);

    if (offset->expire_ms >= 0) {
        return wall_ms >= offset->expire_ms;
    }
    return offset->commit_ms <= oldest_ms && (!group_status(group).empty || group_membership_ms(group) <= oldest_ms);
}

/* --- replay --- */

/* Returns false if the record is damaged or from a later release. */
static bool replay_offset(struct group_table *table, struct reader *key, struct bytes value, int64_t place)
{
    struct offset_commit_key name;
    struct offset_commit_value body;
    struct reader reader;
    struct group *group;
    int16_t version;

    offset_commit_key_read(&name, key, 0);
    if (!reader_done(key)) {
        return false;
    }
    if (value.data == NULL) {
        group = group_table_find(table, name.group);
        if (group != NULL) {
            group_offsets_remove(&group->offsets, name.topic, name.partition);
        }
        return true;
    }
    reader_init(&reader, value, key->arena);
    version = read_int16(&reader);
    if (version < 0 || version > 4) {
        return false;
    }
    offset_commit_value_init(&body);
    offset_commit_value_read(&body, &reader, version);
    if (!reader_done(&reader)) {
        return false;
    }
    group = group_table_make(table, name.group, body.commit_timestamp);
    group_offsets_put(&group->offsets, name.topic, body.topic_id,
                      &(struct committed_offset){.partition = name.partition,
                                                 .leader_epoch = body.leader_epoch,
                                                 .offset = body.offset,
                                                 .commit_ms = body.commit_timestamp,
                                                 .place = place,
                                                 .origin = body.origin,
                                                 .expire_ms = body.expire_timestamp},
                      body.metadata);
    return true;
}

static bool replay_baseline(struct group_table *table, struct reader *key, const struct record *record, bool live)
{
    struct topic_baseline_key name;

    topic_baseline_key_read(&name, key, 0);
    if (!reader_done(key)) {
        return false;
    }
    struct group *group = record->value.data != NULL ? group_table_make(table, name.group, record->timestamp)
                                                     : group_table_find(table, name.group);

    return group == NULL || baselines_replay(&group->baselines, name.topic, record, live, key->arena);
}

/* Replays the tombstone of the group's own record, which means that the group was deleted or changed its kind. A
 * serving coordinator has already made a change of kind in memory, and acts only on a deletion. Offsets and
 * baselines remain until their own tombstones are replayed. */
static void group_end(struct group_table *table, struct group *group, bool live)
{
    if (live && !group->dead) {
        return;
    }
    if (group->offsets.count == 0 && group->baselines.topics.count == 0) {
        group_table_remove(table, group);
        return;
    }
    group_set_kind(group, &CLASSIC_GROUP_OPS, classic_group_create(table->limits, -1));
    group->dead = false;
}

/* A value makes the group one of the record's kind. A tombstone of another kind is left over from a conversion. */
static bool replay_epoch_record(struct group_table *table, const struct group_ops *ops,
                                const struct epoch_record_key *key, const struct record *record, bool live,
                                struct arena *arena)
{
    struct group *group = group_table_find(table, key->group_id);
    const bool same_kind = group_as(group, ops) != NULL;
    const bool tombstone = record->value.data == NULL;

    if (tombstone && same_kind && key->type == ops->group_record) {
        group_end(table, group, live);
        return true;
    }
    if (live || (tombstone && !same_kind)) {
        return true;
    }
    if (!same_kind) {
        group = group_table_make(table, key->group_id, -1);
        group_set_kind(group, ops, ops->create());
    }
    group->membership_ms = record->timestamp; /* the group's record is rewritten on every join and leave */
    return ops->replay(group->state, key, record->value, arena);
}

static bool replay_classic(struct group_table *table, struct reader *key, struct bytes value, bool live)
{
    struct group_metadata_key name;
    struct group_metadata_value body;
    struct reader reader;
    struct group *group;
    int16_t version;

    group_metadata_key_read(&name, key, 0);
    if (!reader_done(key)) {
        return false;
    }
    group = group_table_find(table, name.group);
    if (value.data == NULL) {
        if (group_as(group, &CLASSIC_GROUP_OPS) != NULL) {
            group_end(table, group, live);
        }
        return true;
    }
    if (live) {
        return true;
    }
    reader_init(&reader, value, key->arena);
    version = read_int16(&reader);
    if (version < 0 || version > 4) {
        return false;
    }
    group_metadata_value_init(&body);
    group_metadata_value_read(&body, &reader, version);
    if (!reader_done(&reader)) {
        return false;
    }
    group = group_table_make(table, name.group, body.current_state_timestamp);
    group_set_kind(group, &CLASSIC_GROUP_OPS, classic_group_create(table->limits, -1));
    classic_group_restore(group->state, &body);
    group->membership_ms = body.current_state_timestamp; /* also for a placeholder, which has no protocol type */
    return true;
}

void group_table_replay(struct group_table *table, const struct record *record, bool live)
{
    struct arena arena;
    struct reader reader;
    bool understood = false;
    int16_t kind;

    arena_init(&arena, RECORD_ARENA_MAX);
    reader_init(&reader, record->key, &arena);
    kind = read_int16(&reader);
    switch (kind) {
    case GROUP_RECORD_OFFSET_OLD:
    case GROUP_RECORD_OFFSET:
        understood = replay_offset(table, &reader, record->value, record->offset);
        break;
    case GROUP_RECORD_BASELINE:
        understood = replay_baseline(table, &reader, record, live);
        break;
    case GROUP_RECORD_METADATA:
        understood = replay_classic(table, &reader, record->value, live);
        break;
    default:
        for (size_t i = 0; i < ARRAY_COUNT(EPOCH_KINDS); i++) {
            struct epoch_record_key key;

            if (epoch_record_read_key(EPOCH_KINDS[i], kind, &reader, &key)) {
                understood = replay_epoch_record(table, EPOCH_KINDS[i], &key, record, live, &arena);
            }
        }
        break;
    }
    table->skipped += understood ? 0 : 1;
    arena_deinit(&arena);
}
