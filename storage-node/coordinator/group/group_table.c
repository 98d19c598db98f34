/* The table of groups, and replay: offsets and classic groups are decoded here, other records are passed to
 * consumer/consumer_replay.c and streams/streams_replay.c. */
#include "storage-node/coordinator/group/group_table.h"

#include "common/base/assert.h"
#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/env/env.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/classic/subscription.h"
#include "storage-node/coordinator/group/streams/streams_records.h"

/* The most memory for decoding one record. A group's metadata is at most as large as a batch. */
#define RECORD_ARENA_MAX ((size_t)256 * 1024 * 1024)

static bool group_has_id(const void *value, const void *key)
{
    return string_equal(((const struct group *)value)->id, *(const struct string *)key);
}

void group_table_init(struct group_table *table, const struct classic_limits *limits)
{
    *table = (struct group_table){.limits = limits};
    map_init(&table->groups);
    heap_init(&table->due);
}

static void group_free(struct group *group)
{
    void *tombstone;
    size_t at = 0;

    while ((tombstone = map_next(&group->owed_tombstones, &at)) != NULL) {
        memory_free(tombstone);
    }
    map_deinit(&group->owed_tombstones);
    classic_group_deinit(&group->classic);
    consumer_group_destroy(group->consumer);
    streams_group_destroy(group->streams);
    group_offsets_deinit(&group->offsets);
    memory_free((char *)(uintptr_t)group->id.data);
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
    return map_find(&table->groups, hash_keyed(id.data, id.size), group_has_id, &id);
}

struct group *group_table_make(struct group_table *table, struct string id, int64_t wall_ms)
{
    struct group *group = group_table_find(table, id);

    if (group == NULL) {
        group = memory_alloc_zero(1, sizeof(*group));
        group->id = (struct string){memory_copy_text(id.data, id.size), id.size};
        group->due.place = HEAP_NOWHERE;
        group->membership_ms = -1;
        classic_group_init(&group->classic, table->limits, wall_ms);
        map_init(&group->owed_tombstones);
        group_offsets_init(&group->offsets);
        map_insert(&table->groups, hash_keyed(id.data, id.size), group);
    }
    return group;
}

void group_table_remove(struct group_table *table, struct group *group)
{
    if (group->due.place != HEAP_NOWHERE) {
        heap_remove(&table->due, &group->due);
    }
    map_remove(&table->groups, hash_keyed(group->id.data, group->id.size), group);
    group_free(group);
}

void group_table_schedule(struct group_table *table, struct group *group)
{
    int64_t next_ms = group->classic.next_ms;

    if (group->consumer != NULL && group->consumer->next_ms < next_ms) {
        next_ms = group->consumer->next_ms;
    }
    if (group->streams != NULL && group->streams->next_ms < next_ms) {
        next_ms = group->streams->next_ms;
    }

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

void group_table_begin(struct group_table *table, const struct consumer_limits *limits,
                       const struct streams_limits *streams, int64_t now_ms)
{
    struct group *group;
    size_t at = 0;

    while ((group = map_next(&table->groups, &at)) != NULL) {
        classic_group_begin(&group->classic, now_ms);
        if (group->consumer != NULL) {
            consumer_group_begin(group->consumer, limits->session_timeout_ms, now_ms);
        }
        if (group->streams != NULL) {
            streams_group_begin(group->streams, streams->session_timeout_ms, now_ms);
        }
        group_table_schedule(table, group);
    }
}

/* --- operations on a group of any kind --- */

bool group_is_empty(const struct group *group)
{
    if (group->streams != NULL) {
        return group->streams->member_count == 0;
    }
    return group->consumer != NULL ? group->consumer->member_count == 0 : group->classic.state == CLASSIC_EMPTY;
}

bool group_reads(const struct group *group, struct string topic)
{
    if (group->streams != NULL) {
        return streams_group_reads(group->streams, topic);
    }
    return group->consumer != NULL ? consumer_group_reads(group->consumer, topic)
                                   : classic_group_reads(&group->classic, topic);
}

int16_t group_check_delete(const struct group *group)
{
    const int16_t error = classic_group_check_delete(&group->classic);

    return error == ERROR_NONE && !group_is_empty(group) ? ERROR_NON_EMPTY_GROUP : error;
}

const char *group_state_name(const struct group *group)
{
    if (group->streams != NULL && group->classic.state != CLASSIC_DEAD) {
        return streams_group_state_name(group->streams);
    }
    return group->consumer != NULL && group->classic.state != CLASSIC_DEAD
               ? consumer_group_state_name(group->consumer)
               : classic_group_state_name(&group->classic);
}

int64_t group_membership_ms(const struct group *group)
{
    const struct classic_group *classic = &group->classic;

    return classic->protocol_type.data != NULL && classic->state_ms > group->membership_ms ? classic->state_ms
                                                                                           : group->membership_ms;
}

bool group_needs_offsets(const struct group *group, struct string topic)
{
    const struct classic_group *classic = &group->classic;

    if (group->consumer != NULL || group->streams != NULL) {
        return group_reads(group, topic);
    }
    return classic->state != CLASSIC_EMPTY &&
           (classic->state != CLASSIC_STABLE || !string_is(classic->protocol_type, SUBSCRIPTION_CONSUMER) ||
            classic_group_reads(classic, topic));
}

bool group_offset_expired(const struct group *group, const struct committed_offset *offset, int64_t wall_ms,
                          int64_t retention_ms)
{
    const int64_t oldest_ms = time_ms_before(wall_ms, retention_ms);

    if (offset->expire_ms >= 0) {
        return wall_ms >= offset->expire_ms;
    }
    return offset->commit_ms <= oldest_ms && (!group_is_empty(group) || group_membership_ms(group) <= oldest_ms);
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
                                                 .expire_ms = body.expire_timestamp},
                      body.metadata);
    return true;
}

static void group_destroy_modern(struct group *group)
{
    consumer_group_destroy(group->consumer);
    group->consumer = NULL;
    streams_group_destroy(group->streams);
    group->streams = NULL;
}

/* Replays the tombstone of the group's own record, which means that the group was deleted or changed its kind. A
 * serving coordinator has already made a change of kind in memory, and acts only on a deletion. Offsets remain until
 * their own tombstones are replayed. */
static void group_end(struct group_table *table, struct group *group, bool live)
{
    if (live && group->classic.state != CLASSIC_DEAD) {
        return;
    }
    if (group->offsets.count == 0) {
        group_table_remove(table, group);
        return;
    }
    group_destroy_modern(group);
    classic_group_deinit(&group->classic);
    classic_group_init(&group->classic, table->limits, -1);
}

static bool replay_consumer(struct group_table *table, int16_t kind, struct reader *reader,
                            const struct record *record, bool live)
{
    const struct bytes value = record->value;
    struct consumer_record_key key;
    struct group *group;

    if (!consumer_record_read_key(kind, reader, &key)) {
        return false;
    }
    group = group_table_find(table, key.group_id);
    if (value.data == NULL && key.kind == CONSUMER_RECORD_GROUP) {
        if (group != NULL && group->consumer != NULL) {
            group_end(table, group, live);
        }
        return true;
    }
    if (live || (value.data == NULL && (group == NULL || group->consumer == NULL))) {
        return true;
    }
    group = group_table_make(table, key.group_id, -1);
    if (group->consumer == NULL) {
        group->consumer = consumer_group_create();
    }
    group->membership_ms = record->timestamp; /* the group's record is rewritten on every join and leave */
    return consumer_group_replay(group->consumer, &key, value, reader->arena);
}

static bool replay_streams(struct group_table *table, int16_t kind, struct reader *reader,
                           const struct record *record, bool live)
{
    const struct bytes value = record->value;
    struct streams_record_key key;
    struct group *group;

    if (!streams_record_read_key(kind, reader, &key)) {
        return false;
    }
    group = group_table_find(table, key.group_id);
    if (value.data == NULL && key.kind == STREAMS_RECORD_GROUP) {
        if (group != NULL && group->streams != NULL) {
            group_end(table, group, live);
        }
        return true;
    }
    if (live || (value.data == NULL && (group == NULL || group->streams == NULL))) {
        return true;
    }
    group = group_table_make(table, key.group_id, -1);
    if (group->streams == NULL) {
        group->streams = streams_group_create();
    }
    group->membership_ms = record->timestamp; /* the group's record is rewritten on every join and leave */
    return streams_group_replay(group->streams, &key, value, reader->arena);
}

static bool replay_group(struct group_table *table, struct reader *key, struct bytes value, bool live)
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
        if (group != NULL && group->consumer == NULL && group->streams == NULL) {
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
    group_destroy_modern(group);
    classic_group_restore(&group->classic, &body);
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
    case GROUP_RECORD_METADATA:
        understood = replay_group(table, &reader, record->value, live);
        break;
    default:
        understood = kind < STREAMS_RECORD_GROUP ? replay_consumer(table, kind, &reader, record, live)
                                                 : replay_streams(table, kind, &reader, record, live);
        break;
    }
    table->skipped += understood ? 0 : 1;
    arena_deinit(&arena);
}
