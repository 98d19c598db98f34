/* What of a consumer group stands in __consumer_offsets: written down when it changes, replayed by the next
 * coordinator. These are Kafka's own records. */
#ifndef COORDINATOR_CONSUMER_RECORDS_H
#define COORDINATOR_CONSUMER_RECORDS_H

#include "common/batch/record.h"
#include "storage-node/coordinator/group/consumer/consumer_group.h"

/* What a record's key begins with. */
enum consumer_record {
    CONSUMER_RECORD_GROUP = 3,
    CONSUMER_RECORD_TOPICS = 4, /* of Kafka before 4.1: the topics as they were; not needed any more */
    CONSUMER_RECORD_MEMBER = 5,
    CONSUMER_RECORD_TARGET = 6,
    CONSUMER_RECORD_MEMBER_TARGET = 7,
    CONSUMER_RECORD_CURRENT = 8,
    CONSUMER_RECORD_PATTERN = 16,
};

/* Where records go. A null value takes back what the key names; both are borrowed for the call. */
struct consumer_sink {
    void (*add)(void *context, struct bytes key, struct bytes value);
    void *context;
};

/* Whether something has changed that is not written down. */
bool consumer_group_is_dirty(const struct consumer_group *group);
/* Writes that down, and forgets departed members: if the write fails, the caller must repeat its tombstones. */
void consumer_group_write(struct consumer_group *group, struct string id, const struct consumer_sink *sink);
/* It was not written down after all: the next time all is. */
void consumer_group_unwritten(struct consumer_group *group);
/* Takes all back. */
void consumer_group_tombstone(const struct consumer_group *group, struct string id, const struct consumer_sink *sink);

/* The group that a record is about, and the rest of the key. False: it is none of these records, or not understood. */
struct consumer_record_key {
    enum consumer_record kind;
    struct string group_id;
    struct string name; /* of the member, or the pattern */
};
bool consumer_record_read_key(int16_t kind, struct reader *reader, struct consumer_record_key *key);
/* Takes in a record of the group, while it is loaded. Not for the end of the group itself. */
bool consumer_group_replay(struct consumer_group *group, const struct consumer_record_key *key, struct bytes value,
                           struct arena *arena);

#endif
