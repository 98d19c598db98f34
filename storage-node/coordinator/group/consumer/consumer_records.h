/* A consumer group's records in __consumer_offsets, in Kafka's formats. consumer_records.c builds them when the group
 * changes, and consumer_replay.c replays them when a coordinator loads the partition. */
#ifndef COORDINATOR_CONSUMER_RECORDS_H
#define COORDINATOR_CONSUMER_RECORDS_H

#include "common/batch/record.h"
#include "storage-node/coordinator/group/consumer/consumer_group.h"

/* Record types: the int16 at the start of a key. */
enum consumer_record {
    CONSUMER_RECORD_GROUP = 3,
    CONSUMER_RECORD_TOPICS = 4, /* partition metadata, written by Kafka before 4.1; ignored */
    CONSUMER_RECORD_MEMBER = 5,
    CONSUMER_RECORD_TARGET = 6,
    CONSUMER_RECORD_MEMBER_TARGET = 7,
    CONSUMER_RECORD_CURRENT = 8,
    CONSUMER_RECORD_PATTERN = 16,
};

/* Receives encoded records. A null value is a tombstone. Key and value are borrowed for the call. */
struct consumer_sink {
    void (*add)(void *context, struct bytes key, struct bytes value);
    void *context;
};

/* Whether the group has changes that are not written yet. */
bool consumer_group_is_dirty(const struct consumer_group *group);
/* Emits the records of all changes and marks the group clean. Departed members are forgotten, so if the write fails,
 * the caller must repeat its tombstones (../group_write.h). */
void consumer_group_write(struct consumer_group *group, struct string id, const struct consumer_sink *sink);
/* Marks the whole group dirty, after a failed write. */
void consumer_group_unwritten(struct consumer_group *group);
/* Emits tombstones for all records of the group. */
void consumer_group_tombstone(const struct consumer_group *group, struct string id, const struct consumer_sink *sink);

/* A decoded key; its strings are borrowed. consumer_record_read_key reads the part after the type, and returns false if
 * the type is not a consumer group's or the key is malformed. */
struct consumer_record_key {
    enum consumer_record kind;
    struct string group_id;
    struct string name; /* the member id or the pattern; null for a record about the group */
};
bool consumer_record_read_key(int16_t kind, struct reader *reader, struct consumer_record_key *key);
/* Applies a record during loading; `arena` is scratch memory. Returns false if the value cannot be decoded. The caller
 * handles the tombstone of CONSUMER_RECORD_GROUP. */
bool consumer_group_replay(struct consumer_group *group, const struct consumer_record_key *key, struct bytes value,
                           struct arena *arena);

#endif
