/* A streams group's records in __consumer_offsets, in Kafka's formats. streams_records.c builds them and
 * streams_replay.c replays them. Each function has the contract of its counterpart in consumer_records.h. */
#ifndef COORDINATOR_STREAMS_RECORDS_H
#define COORDINATOR_STREAMS_RECORDS_H

#include "storage-node/coordinator/group/consumer/consumer_records.h"
#include "storage-node/coordinator/group/streams/streams_group.h"

/* Record types: the int16 at the start of a key. */
enum streams_record {
    STREAMS_RECORD_GROUP = 17,
    STREAMS_RECORD_MEMBER = 19,
    STREAMS_RECORD_TARGET = 20,
    STREAMS_RECORD_MEMBER_TARGET = 21,
    STREAMS_RECORD_CURRENT = 22,
    STREAMS_RECORD_TOPOLOGY = 23,
};

bool streams_group_is_dirty(const struct streams_group *group);
void streams_group_write(struct streams_group *group, struct string id, const struct consumer_sink *sink);
void streams_group_unwritten(struct streams_group *group);
void streams_group_tombstone(const struct streams_group *group, struct string id, const struct consumer_sink *sink);

struct streams_record_key {
    enum streams_record kind;
    struct string group_id;
    struct string member_id; /* null: the record is about the group */
};
bool streams_record_read_key(int16_t kind, struct reader *reader, struct streams_record_key *key);
bool streams_group_replay(struct streams_group *group, const struct streams_record_key *key, struct bytes value,
                          struct arena *arena);

#endif
