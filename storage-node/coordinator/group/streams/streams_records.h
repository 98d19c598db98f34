/* A streams group's records in __consumer_offsets, in Kafka's formats. streams_records.c builds them and
 * streams_replay.c replays them. */
#ifndef COORDINATOR_STREAMS_RECORDS_H
#define COORDINATOR_STREAMS_RECORDS_H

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

/* The records number the states of a member as enum member_state does, but from 1. */
#define STREAMS_RECORD_FIRST_STATE 1

/* Operations of struct group_ops, which describes them. `state` is a struct streams_group. */
bool streams_group_is_dirty(const void *state);
void streams_group_mark_dirty(void *state);
void streams_group_write(void *state, struct record_writer *record);
void streams_group_erase(const void *state, struct record_writer *record);
bool streams_group_replay(void *state, const struct epoch_record_key *key, struct bytes value, struct arena *arena);

#endif
