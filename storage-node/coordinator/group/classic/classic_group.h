/* A group of the classic protocol. In each rebalance all members rejoin and form a new generation, for which one of
 * them, the leader, computes the assignment.
 *
 *              first member                 all have joined, or timeout             the leader's assignment is stored
 *     EMPTY ----------------> PREPARING ------------------------------> COMPLETING ----------------------> STABLE
 *       ^                      ^  |  ^                                      |                                 |
 *       +--- no members left --+--+  +---------- a member joins, leaves or changes its metadata --------------+
 *
 * These are pure rules: events in, effects out (group_step.h). Members wait in JoinGroup during PREPARING and in
 * SyncGroup during COMPLETING. The generation is stored with its assignments in one record, so a new coordinator
 * continues it without a rebalance.
 *
 *     join.c                JoinGroup: admits members and decides whether to rebalance
 *     classic_rebalance.c   state transitions and timeouts
 *     classic_group.c       the other requests; builds and restores the record, which ../group_coordinator.c writes
 *     classic_members.c     the members and their protocols
 *     responses.c           JoinGroup, SyncGroup and LeaveGroup responses
 *
 * Invariants:
 *   G1 a waiting request gets exactly one response, at the latest when its member is removed
 *   G2 a generation has one leader, which is a member, and a protocol that every member supports
 *   G3 no member receives an assignment before it is committed to the log */
#ifndef COORDINATOR_CLASSIC_GROUP_H
#define COORDINATOR_CLASSIC_GROUP_H

#include "common/base/map.h"
#include "storage-node/coordinator/group/base/group_ops.h"

#include "wire/group_records.h"

/* The type of the record of a classic group: the int16 at the start of its key. */
#define GROUP_RECORD_METADATA 2

/* From this version of JoinGroup on, an error response has a null protocol name instead of an empty one. */
#define JOIN_GROUP_NULL_PROTOCOL_VERSION 7
/* From this version of JoinGroup on, a new dynamic member first gets an id and rejoins with it, so that a client that
 * times out and retries does not become two members (KIP-394). */
#define JOIN_GROUP_ID_FIRST_VERSION 4

enum classic_state {
    CLASSIC_EMPTY,
    CLASSIC_PREPARING,  /* waiting for the members' JoinGroup requests */
    CLASSIC_COMPLETING, /* waiting for the leader's assignment and its write */
    CLASSIC_STABLE,
};

/* The node's group.* settings for classic groups. */
struct classic_limits {
    int32_t size_max;
    int32_t initial_delay_ms;
    int32_t session_timeout_min_ms;
    int32_t session_timeout_max_ms;
};

struct classic_member {
    struct list link;          /* in the group's `members`, in join order, or in its `pending` */
    struct string id;          /* owned, like all strings here */
    struct string instance_id; /* null: a dynamic member */
    struct string client_id;
    struct string client_host;
    int32_t session_timeout_ms;
    int32_t rebalance_timeout_ms;
    int32_t protocol_count;
    struct join_group_request_protocols *protocols; /* in order of preference; from classic_protocols_copy */
    struct bytes assignment;            /* owned */
    struct bytes proposed;              /* owned: the leader's new assignment, until its write is committed */
    struct group_wait *joining;         /* the waiting JoinGroup, or NULL; `syncing` is the waiting SyncGroup */
    struct group_wait *syncing;
    uint64_t joining_store; /* the write that `joining` waits for; 0: it waits for the next generation */
    int64_t deadline_ms;    /* monotonic: when its session expires */
    bool pending;           /* it received MEMBER_ID_REQUIRED and has not rejoined with its id yet */
    bool fresh;             /* its first JoinGroup is waiting, so it cannot send heartbeats */
    bool owes_sync;         /* it has not sent SyncGroup in this generation */
};

struct classic_group {
    const struct classic_limits *limits; /* borrowed */
    enum classic_state state;
    int64_t state_ms; /* wall clock: when the current state began */
    int32_t generation;
    struct string protocol_type; /* owned; null: the group never had a member */
    struct string protocol;      /* owned; null: none is selected */
    struct classic_member *leader;
    struct list members;     /* of struct classic_member */
    struct list pending;     /* of struct classic_member with `pending` set; not counted as members */
    struct map by_id;        /* members and pending members */
    struct map by_instance;  /* static members */
    struct map support;      /* of struct protocol_support, by protocol name */
    int32_t member_count;
    int32_t joining_count;   /* members with a waiting JoinGroup */
    int32_t owing_count;     /* members with `owes_sync` set */
    int64_t join_deadline_ms;
    int64_t sync_deadline_ms;
    int64_t next_ms;         /* monotonic: when to tick next; never later than the earliest deadline */
    int32_t initial_delay_ms; /* the length of the running initial rebalance delay; 0: none is running */
    int32_t initial_left_ms;  /* how much longer the initial delay may be extended */
    bool initial_newcomer;    /* a member has joined since the initial delay began or was last extended */
    uint64_t store;           /* the sequence number of the last requested write */
    uint64_t sync_store;      /* the write in flight with this generation's assignments; 0: none */
};

extern const struct group_ops CLASSIC_GROUP_OPS;

/* Allocates an empty group, which CLASSIC_GROUP_OPS.destroy frees. */
struct classic_group *classic_group_create(const struct classic_limits *limits, int64_t wall_ms);
void classic_group_init(struct classic_group *group, const struct classic_limits *limits, int64_t wall_ms);
/* No request may be waiting; see classic_group_abandon. */
void classic_group_deinit(struct classic_group *group);

/* Operations of struct group_ops, which describes them. `state` is a struct classic_group. */
void classic_group_join(void *state, const struct join_group_request *request, const struct group_client *client,
                        struct group_wait *wait, struct group_step *step);
void classic_group_sync(void *state, const struct sync_group_request *request, struct group_wait *wait,
                        struct group_step *step);
int16_t classic_group_heartbeat(void *state, const struct heartbeat_request *request, const struct group_step *step);
void classic_group_leave(void *state, const struct leave_group_request *request, struct leave_group_response *response,
                         struct arena *arena, struct group_step *step);
void classic_group_tick(void *state, struct group_step *step);
void classic_group_abandon(void *state, int16_t error, struct group_step *step);

/* Responds to a JoinGroup with an error, for a group of any kind. */
void classic_refuse_join(struct group_wait *wait, struct string member_id, int16_t error, struct group_step *step);
/* Gives a LeaveGroup response a result for each member, with UNKNOWN_MEMBER_ID; for a group of any kind. */
void classic_refuse_leave(const struct leave_group_request *request, struct leave_group_response *response,
                          struct arena *arena);
/* Copies the bytes for a response. The copy of null is empty. */
struct bytes classic_copy_bytes(struct arena *arena, struct bytes value);
/* Returns 0 if the client may commit offsets now, else the error code. A client that is not a member may commit only to
 * an empty group. An accepted commit renews the member's session. */
int16_t classic_group_check_commit(struct classic_group *group, struct string member_id, struct string instance_id,
                                   int32_t generation, const struct group_step *step);
/* Reports the result of a write that a step requested. `store` is the value of group->store after that step. */
void classic_group_stored(struct classic_group *group, uint64_t store, int16_t error, struct group_step *step);

/* Fills the record of the current generation. `value` borrows from the group and from `arena`. */
void classic_group_record(const struct classic_group *group, struct arena *arena, struct group_metadata_value *value);
/* Replaces the group's state with a copy of the record's. No request may be waiting. */
void classic_group_restore(struct classic_group *group, const struct group_metadata_value *value);
/* Call after restoring the group. Gives every member a full session timeout from `now_ms`. Starts a rebalance if
 * the group is too large, or if its record has members but no leader, as after a downgrade. */
void classic_group_begin(struct classic_group *group, int64_t now_ms);

#endif
