/* The operations of one kind of group. The coordinator keeps what all kinds have in struct group (../group_table.h):
 * the id, the offsets and the Dead state. Members and assignments are the kind's `state`, which it reaches through this
 * table. The operations are pure rules (group_step.h), and those that return int16_t return a Kafka error code.
 *
 * To add a kind, embed struct epoch_group (epoch_group.h) in its state, fill a table like STREAMS_GROUP_OPS, and list
 * the table in EPOCH_KINDS of ../group_table.c. Its own requests get a file like ../streams_heartbeat.c. */
#ifndef COORDINATOR_GROUP_OPS_H
#define COORDINATOR_GROUP_OPS_H

#include "common/base/buffer.h"
#include "storage-node/coordinator/group/base/group_step.h"
#include "storage-node/coordinator/group/base/record_writer.h"

#include "wire/heartbeat.h"
#include "wire/join_group.h"
#include "wire/leave_group.h"
#include "wire/sync_group.h"

/* The facts about a group from which the coordinator decides on timers, deletion and offset expiry. */
struct group_status {
    struct string protocol_type; /* borrowed; null: a classic group that has never had a member */
    int64_t next_ms;             /* monotonic: when to tick next; GROUP_NEVER: no deadline */
    int64_t membership_ms;       /* wall clock: the last membership change, if the kind records it; else -1 */
    int32_t members;
    bool empty;                  /* it has no members */
    bool pending_members;        /* a client was given a member id and has yet to join with it */
    bool subscriptions_opaque;   /* it has members of a protocol whose subscriptions cannot be decoded */
    bool subscriptions_changing; /* its members may be about to send other subscriptions */
    bool state_elsewhere;        /* share coordinators have state of it, which must be deleted before the group is */
};

/* The sender of an offset commit. The strings are borrowed. */
struct group_commit {
    struct string member_id;
    struct string instance_id;
    int32_t epoch;   /* the generation or member epoch; negative: the client is not a member */
    int16_t version; /* of OffsetCommit */
    bool old_epoch;  /* set by check_commit: each partition must also pass check_partition */
};

/* An element of a set of record types. */
#define RECORD_TYPE_BIT(type) (UINT32_C(1) << (type))

struct group_ops {
    const char *name;     /* the group type in ListGroups */
    int16_t group_record; /* the type of the record whose tombstone ends the group */
    bool exclusive;       /* the group never changes its kind, not even when it is empty, and has no offsets */
    void (*destroy)(void *state); /* no request may be waiting in the group */
    /* Called when loading has finished. Gives every member its full timeouts from step->now_ms. */
    void (*begin)(void *state, const struct group_step *step);
    /* Handles the timeouts that have expired at step->now_ms. Called when the status's `next_ms` is reached. */
    void (*tick)(void *state, struct group_step *step);
    struct group_status (*status)(const void *state);
    const char *(*state_name)(const void *state); /* Kafka's name, such as "Stable" */
    bool (*subscribes)(const void *state, struct string topic);
    /* Appends a borrowed struct string for each subscribed topic, possibly repeated. NULL if the kind lists none. */
    void (*list_topics)(const void *state, struct buffer *names);
    /* Whether the client may commit offsets now. A client that is not a member may commit only to an empty group. */
    int16_t (*check_commit)(void *state, struct group_commit *commit, const struct group_step *step);

    /* The requests of the classic protocol; all NULL if the kind has no such members. `wait` is added to the `answered`
     * list of this step or a later one. `heartbeat` returns REBALANCE_IN_PROGRESS if the member must rejoin, and
     * `leave` allocates a result per member in `arena`. */
    void (*join)(void *state, const struct join_group_request *request, const struct group_client *client,
                 struct group_wait *wait, struct group_step *step);
    void (*sync)(void *state, const struct sync_group_request *request, struct group_wait *wait,
                 struct group_step *step);
    int16_t (*heartbeat)(void *state, const struct heartbeat_request *request, const struct group_step *step);
    void (*leave)(void *state, const struct leave_group_request *request, struct leave_group_response *response,
                  struct arena *arena, struct group_step *step);
    /* Fails all requests that wait in the group with `error`. NULL if the kind keeps none. */
    void (*abandon)(void *state, int16_t error, struct group_step *step);

    /* The rest is for epoch-based kinds, and is zero for the classic kind, which has one record (group_step.store). */
    uint32_t group_keys; /* the record types whose key is the group id */
    uint32_t named_keys; /* the record types whose key also has a member id or a pattern */
    void *(*create)(void);
    /* After check_commit has set `old_epoch`: accepts a partition that the member has owned since that epoch. */
    int16_t (*check_partition)(const void *state, const struct group_commit *commit, struct string topic,
                               struct uuid topic_id, int32_t partition);
    int16_t (*check_fetch)(const void *state, struct string member_id, int32_t epoch);
    bool (*is_dirty)(const void *state); /* it has changes that are not written yet */
    void (*mark_dirty)(void *state);     /* all of it, after a failed write */
    /* Emits the records of all changes and marks the group clean. Departed members are forgotten, so if the write
     * fails, the caller must repeat its tombstones (../group_write.h). */
    void (*write)(void *state, struct record_writer *record);
    /* Emits tombstones for all records of the group except `group_record`, which the caller adds last. */
    void (*erase)(const void *state, struct record_writer *record);
    /* Applies a record during loading; `arena` is scratch memory. Returns false if the value cannot be decoded. The
     * caller handles the tombstone of `group_record`. */
    bool (*replay)(void *state, const struct epoch_record_key *key, struct bytes value, struct arena *arena);
};

/* Decodes the part of a key after its type. Returns false if the type is not of this kind or the key is malformed. */
bool epoch_record_read_key(const struct group_ops *ops, int16_t type, struct reader *reader,
                           struct epoch_record_key *key);

#endif
