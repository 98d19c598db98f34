/* A consumer group's records in __consumer_offsets, in Kafka's formats. consumer_records.c builds them when the group
 * changes, and consumer_replay.c replays them when a coordinator loads the partition. */
#ifndef COORDINATOR_CONSUMER_RECORDS_H
#define COORDINATOR_CONSUMER_RECORDS_H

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

/* Operations of struct group_ops, which describes them. `state` is a struct consumer_group. */
bool consumer_group_is_dirty(const void *state);
void consumer_group_mark_dirty(void *state);
void consumer_group_write(void *state, struct record_writer *record);
void consumer_group_erase(const void *state, struct record_writer *record);
bool consumer_group_replay(void *state, const struct epoch_record_key *key, struct bytes value, struct arena *arena);

#endif
