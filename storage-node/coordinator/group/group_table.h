/* All groups of one partition of __consumer_offsets: their members, their committed offsets. Built by replaying the
 * partition's records, on a worker, and kept up to date by replaying each record that is added, once it is committed.
 *
 * Pure: no clock, no log, no socket. */
#ifndef COORDINATOR_GROUP_TABLE_H
#define COORDINATOR_GROUP_TABLE_H

#include "common/base/heap.h"
#include "common/batch/record.h"
#include "storage-node/coordinator/group/classic/classic_group.h"
#include "storage-node/coordinator/group/consumer/consumer_group.h"
#include "storage-node/coordinator/group/group_offsets.h"
#include "storage-node/coordinator/group/streams/streams_group.h"

struct modern_store;

/* One group: a classic one, or a consumer or streams group, whose `classic` is empty. That one's state is DEAD while
 * the group is being deleted, whatever its kind. */
struct group {
    struct string id; /* owned */
    struct heap_node due; /* key: ms, when something of it is due */
    struct classic_group classic;
    struct consumer_group *consumer; /* owned; NULL: it is of another kind, as the next */
    struct streams_group *streams;
    struct modern_store *storing;    /* the last write of one of these that is under way */
    struct map owed_tombstones;      /* keys of failed writes, see group_write.h; owns the values */
    struct group_offsets offsets;
    /* Wall clock, when members last came or went as far as `classic` does not know it: in a consumer or streams group,
     * or before the group changed its kind. -1: never. A new coordinator takes it from the records' timestamps. */
    int64_t membership_ms;
    uint32_t commits; /* of offsets, on their way into the log */
};

struct group_table {
    const struct classic_limits *limits; /* borrowed */
    struct map groups;  /* of struct group */
    struct heap due;    /* of those with a deadline */
    size_t skipped;     /* records that were not understood */
};

void group_table_init(struct group_table *table, const struct classic_limits *limits);
/* Nobody may wait at any group. */
void group_table_deinit(struct group_table *table);

/* When members last came or went, in wall clock ms; -1: the group never had any. */
int64_t group_membership_ms(const struct group *group);
/* Whether members read the topic, or may: then none of its offsets expires. */
bool group_needs_offsets(const struct group *group, struct string topic);
/* Whether an offset that no member needs has expired: `retention_ms` after its commit and, in a group without members,
 * no sooner than `retention_ms` after the last member left. */
bool group_offset_expired(const struct group *group, const struct committed_offset *offset, int64_t wall_ms,
                          int64_t retention_ms);

/* Takes in a committed record. What is not understood is counted and passed over, as a later release may have written
 * it. `live`: the group's members are here, and know more than their record. */
void group_table_replay(struct group_table *table, const struct record *record, bool live);
/* All records were replayed: members have their session timeouts from `now_ms` on. */
void group_table_begin(struct group_table *table, const struct consumer_limits *limits,
                       const struct streams_limits *streams, int64_t now_ms);

/* What groups of all kinds have in common. */
bool group_is_empty(const struct group *group); /* has no members */
/* Whether a member reads the topic. Of classic consumers whose words are not understood it is assumed. */
bool group_reads(const struct group *group, struct string topic);
/* An error code if the group may not be deleted now: NON_EMPTY_GROUP, GROUP_ID_NOT_FOUND. */
int16_t group_check_delete(const struct group *group);
const char *group_state_name(const struct group *group);

struct group *group_table_find(const struct group_table *table, struct string id); /* NULL: there is none */
struct group *group_table_make(struct group_table *table, struct string id, int64_t wall_ms);
void group_table_remove(struct group_table *table, struct group *group);
/* After each event at a group: it is found when it is due. */
void group_table_schedule(struct group_table *table, struct group *group);
/* The group that is due first, or NULL; `*at_ms` when. */
struct group *group_table_next(const struct group_table *table, int64_t *at_ms);

/* What a record's key begins with. */
#define GROUP_RECORD_OFFSET_OLD 0
#define GROUP_RECORD_OFFSET 1
#define GROUP_RECORD_METADATA 2

/* Records as they are written down; keys and values appended to the buffers. */
void group_record_of_offset(struct string group, struct string topic, struct uuid topic_id,
                            const struct committed_offset *value, struct string metadata, struct buffer *key,
                            struct buffer *record_value);
void group_record_no_offset(struct string group, struct string topic, int32_t partition, struct buffer *key);
void group_record_of_metadata(struct string group, const struct group_metadata_value *metadata, struct buffer *key,
                              struct buffer *value);
void group_record_no_metadata(struct string group, struct buffer *key);

#endif
