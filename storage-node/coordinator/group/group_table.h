/* The groups of one partition of __consumer_offsets, with their members, committed offsets and deadlines. Replay starts
 * here: a worker builds the table from the partition's log, and the loop then replays each new record once it is
 * committed.
 *
 * Pure: no clock and no I/O. */
#ifndef COORDINATOR_GROUP_TABLE_H
#define COORDINATOR_GROUP_TABLE_H

#include "common/base/heap.h"
#include "common/batch/record.h"
#include "storage-node/coordinator/group/baselines.h"
#include "storage-node/coordinator/group/classic/classic_group.h"
#include "storage-node/coordinator/group/consumer/consumer_group.h"
#include "storage-node/coordinator/group/group_offsets.h"
#include "storage-node/coordinator/group/share/share_group.h"
#include "storage-node/coordinator/group/streams/streams_group.h"

struct group_write;

/* A group of any kind. It starts as an empty classic group, which is also what holds the offsets of clients that do not
 * use group membership. */
struct group {
    struct string id; /* owned; first, for has_name */
    struct heap_node due; /* key: the group's next deadline, in monotonic ms */
    const struct group_ops *ops; /* its kind */
    void *state;                 /* owned: the members and assignments, in the structure of its kind */
    bool dead;                   /* it is empty and being deleted, so it accepts neither members nor commits */
    struct group_write *storing; /* the last write in flight that requests wait for, or NULL */
    struct map owed_tombstones;      /* keys of failed writes, see group_write.h; owns the values */
    struct group_offsets offsets;
    struct baselines baselines;
    struct list scan_link; /* in the table's `scanning` or `scanned` */
    /* The wall clock time of the last membership change that `state` does not record: one in an epoch-based group, or
     * before the group changed its kind. -1: never. A new coordinator takes it from the records' timestamps. */
    int64_t membership_ms;
    uint32_t commits; /* offset commit requests whose writes are in flight */
};

struct group_table {
    const struct classic_limits *limits; /* borrowed */
    struct map groups;  /* of struct group */
    struct heap due;    /* of the groups that have a deadline */
    size_t skipped;     /* the number of records that replay could not decode */
    /* For offset_scan.c. Each group is in one of the lists. */
    struct list scanning; /* the current scan has yet to visit it */
    struct list scanned;
};

void group_table_init(struct group_table *table, const struct classic_limits *limits);
/* No request may be waiting in any group. */
void group_table_deinit(struct group_table *table);

/* When a member last joined or left, in wall clock ms; -1: the group never had members. */
int64_t group_membership_ms(const struct group *group);
/* Whether members subscribe to the topic, or might. If so, its offsets do not expire. */
bool group_needs_offsets(const struct group *group, struct string topic);
/* Whether an offset that no member needs has expired: `retention_ms` after its commit and, in an empty group, no sooner
 * than `retention_ms` after the last member left. An offset with its own `expire_ms` expires at that time. */
bool group_offset_expired(const struct group *group, const struct committed_offset *offset, int64_t wall_ms,
                          int64_t retention_ms);

/* Applies a committed record. A record that cannot be decoded is counted and skipped, because a later release may have
 * written it. `live` means that the coordinator is serving: membership in memory is then at least as new as the record,
 * so only offsets, baselines and the tombstone that completes a group's deletion are applied. */
void group_table_replay(struct group_table *table, const struct record *record, bool live);
/* Call when loading has finished. Gives every member a full session timeout, and schedules the groups. Of `step`, only
 * `now_ms` and the settings are used. */
void group_table_begin(struct group_table *table, const struct group_step *step);

/* --- operations on a group of any kind --- */
static inline struct group_status group_status(const struct group *group)
{
    return group->ops->status(group->state);
}

/* The group's state if it is of the kind `ops`, for the requests of that kind. NULL if not, or if `group` is NULL. */
static inline void *group_as(const struct group *group, const struct group_ops *ops)
{
    return group != NULL && group->ops == ops ? group->state : NULL;
}

/* Destroys the group's state and takes ownership of `state`, of the kind `ops`. Writes nothing; see group_convert. */
void group_set_kind(struct group *group, const struct group_ops *ops, void *state);
const char *group_state_name(const struct group *group);

struct group *group_table_find(const struct group_table *table, struct string id); /* NULL: no such group */
struct group *group_table_make(struct group_table *table, struct string id, int64_t wall_ms);
void group_table_remove(struct group_table *table, struct group *group);
/* Updates the group's position in the deadline heap. Call after every event that may have changed a deadline. */
void group_table_schedule(struct group_table *table, struct group *group);
/* The group with the earliest deadline, which is stored in `*at_ms` (monotonic); NULL if no group has one. */
struct group *group_table_next(const struct group_table *table, int64_t *at_ms);

/* The record types of offsets: the int16 at the start of a key. */
#define GROUP_RECORD_OFFSET_OLD 0
#define GROUP_RECORD_OFFSET 1

/* group_records.c: these append an encoded key and value to the writers. group_record_no_offset encodes only
 * the key, for a tombstone. */
void group_record_of_offset(struct string group, struct string topic, struct uuid topic_id,
                            const struct committed_offset *value, struct string metadata, struct writer *key,
                            struct writer *record_value);
void group_record_no_offset(struct string group, struct string topic, int32_t partition, struct writer *key);
void group_record_of_metadata(struct string group, const struct group_metadata_value *metadata, struct writer *key,
                              struct writer *value);

#endif
