/* A group of the classic protocol: members meet in generations, one of them, the leader, assigns the work.
 *
 *             first member                    all are here, or time is up                 the leader's assignment
 *     EMPTY ----------------> PREPARING ------------------------------> COMPLETING ----------------------> STABLE
 *       ^                      ^  |  ^                                      |                                 |
 *       +---- nobody is left --+--+  +------------- somebody comes, goes or changes --------------------------+
 *
 * Pure rules: events in, effects out (group_step.h). Members wait with JoinGroup in PREPARING and with SyncGroup in
 * COMPLETING. What is written down is the generation with its assignments: a coordinator that takes over goes on with
 * it, and members notice nothing.
 *
 * Invariants:
 *   G1 a request that waits is answered exactly once, at the latest when its member goes
 *   G2 a generation has one leader, who is a member; the protocol is one that every member knows
 *   G3 nobody is told an assignment that was not written down */
#ifndef COORDINATOR_CLASSIC_GROUP_H
#define COORDINATOR_CLASSIC_GROUP_H

#include "common/base/map.h"
#include "storage-node/coordinator/group/base/group_step.h"

#include "wire/group_records.h"
#include "wire/heartbeat.h"
#include "wire/join_group.h"
#include "wire/leave_group.h"
#include "wire/sync_group.h"

/* From this version of JoinGroup on a refused member hears of no protocol, not of one without a name. */
#define JOIN_GROUP_NULL_PROTOCOL_VERSION 7

enum classic_state {
    CLASSIC_EMPTY,
    CLASSIC_PREPARING,  /* members join */
    CLASSIC_COMPLETING, /* the leader assigns */
    CLASSIC_STABLE,
    CLASSIC_DEAD, /* it is being deleted */
};

/* group.* of the node's configuration. */
struct classic_limits {
    int32_t size_max;
    int32_t initial_delay_ms;
    int32_t session_timeout_min_ms;
    int32_t session_timeout_max_ms;
};

struct classic_protocol {
    struct string name;
    struct bytes metadata;
};

struct classic_member {
    struct list link;          /* in the group's members, in the order in which they came, or in `pending` */
    struct string id;          /* owned, as the next three */
    struct string instance_id; /* null: a dynamic member */
    struct string client_id;
    struct string client_host;
    int32_t session_timeout_ms;
    int32_t rebalance_timeout_ms;
    int32_t protocol_count;
    struct classic_protocol *protocols; /* in the order of preference; one allocation with all that they point to */
    struct bytes assignment;            /* owned */
    struct bytes proposed;              /* owned: the leader's, not written down yet */
    struct group_wait *joining;         /* NULL: does not wait */
    struct group_wait *syncing;
    uint64_t joining_store; /* `joining` is answered when this was written down; 0: when the generation begins */
    int64_t deadline_ms;    /* by which it has to be heard of */
    bool pending;           /* it was given an id, and has not come back with it */
    bool fresh;             /* its first JoinGroup waits: it cannot send heartbeats */
    bool owes_sync;         /* it has not asked for its assignment in this generation */
};

struct classic_group {
    const struct classic_limits *limits; /* borrowed */
    enum classic_state state;
    int64_t state_ms; /* wall clock, when the state began */
    int32_t generation;
    struct string protocol_type; /* owned; null: never had a member */
    struct string protocol;      /* owned; null: none is chosen */
    struct classic_member *leader;
    struct list members;     /* of struct classic_member */
    struct list pending;     /* of those that are none yet */
    struct map by_id;        /* both kinds */
    struct map by_instance;  /* static members */
    struct map support;      /* of protocols: how many members know it */
    int32_t member_count;
    int32_t joining_count;   /* members that wait with JoinGroup */
    int32_t owing_count;     /* members that owe a SyncGroup */
    int64_t join_deadline_ms;
    int64_t sync_deadline_ms;
    int64_t next_ms;         /* nothing is due before: not later than the least deadline */
    int32_t initial_delay_ms; /* of the present wait for first members; 0: it is no such wait */
    int32_t initial_left_ms;  /* by which that may still be prolonged */
    bool initial_newcomer;    /* somebody came since it was prolonged last */
    uint64_t store;           /* number of the last state that was to be written down */
    uint64_t sync_store;      /* the one with this generation's assignments; 0: none */
};

/* Who sent a JoinGroup. */
struct classic_client {
    struct string id;
    struct string host;
};

void classic_group_init(struct classic_group *group, const struct classic_limits *limits, int64_t wall_ms);
/* Nobody may wait: see classic_group_abandon. */
void classic_group_deinit(struct classic_group *group);

/* Answers `wait` in this step or a later one. */
void classic_group_join(struct classic_group *group, const struct join_group_request *request,
                        const struct classic_client *client, struct group_wait *wait, struct group_step *step);
void classic_group_sync(struct classic_group *group, const struct sync_group_request *request, struct group_wait *wait,
                        struct group_step *step);
/* Returns the error code of the answer. */
int16_t classic_group_heartbeat(struct classic_group *group, const struct heartbeat_request *request,
                                const struct group_step *step);
/* Fills the members' results; `arena` is the answer's. */
void classic_group_leave(struct classic_group *group, const struct leave_group_request *request,
                         struct leave_group_response *response, struct arena *arena, struct group_step *step);
/* Whether a member, or somebody who is none, may commit offsets now; an error code. Counts as a sign of life. */
int16_t classic_group_check_commit(struct classic_group *group, struct string member_id, struct string instance_id,
                                   int32_t generation, const struct group_step *step);
/* Does what is due at step->now_ms. To be called when group->next_ms has come. */
void classic_group_tick(struct classic_group *group, struct group_step *step);
/* What a step wanted to store is written down, or could not be. `store`: group->store after that step. */
void classic_group_stored(struct classic_group *group, uint64_t store, int16_t error, struct group_step *step);
/* Answers all that wait with `error`: the group is now somebody else's. */
void classic_group_abandon(struct classic_group *group, int16_t error, struct group_step *step);

/* The record of the present generation; borrows from the group and `arena`. */
void classic_group_record(const struct classic_group *group, struct arena *arena, struct group_metadata_value *value);
/* Takes over what a record says, into a group without members. */
void classic_group_restore(struct classic_group *group, const struct group_metadata_value *value);
/* The coordinator begins: members have their whole session timeout from now on. */
void classic_group_begin(struct classic_group *group, int64_t now_ms);

/* Whether a member reads the topic. Of consumers whose words are not understood it is assumed. */
bool classic_group_reads(const struct classic_group *group, struct string topic);
/* An error code if the group may not be deleted now: NON_EMPTY_GROUP, GROUP_ID_NOT_FOUND. */
int16_t classic_group_check_delete(const struct classic_group *group);
/* It is being deleted, or could not be: nobody can join meanwhile. It has no members. */
void classic_group_set_dead(struct classic_group *group, bool dead);

/* "Stable" and so on, as Kafka names the state. */
const char *classic_group_state_name(const struct classic_group *group);

#endif
