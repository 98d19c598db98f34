/* The common base of the epoch-based groups (consumer, share, streams): members, epochs, timeouts and pending records.
 * The coordinator computes a target assignment, and each member reconciles with it at its own pace through heartbeats;
 * a rebalance never stops the whole group.
 *
 *     group epoch        rises when the members, their subscriptions or the subscribed topics change
 *     assignment epoch   the group epoch for which the target assignment was computed
 *     member epoch       the assignment epoch that the member has reached
 *
 * A member's states:
 *
 *               owns its whole target           others still own part of its target
 *     STABLE <------------------------- UNRELEASED <-------------------------+
 *        |                                                                   |
 *        | a new target lacks                                                | has revoked them
 *        | partitions that it owns                                           |
 *        +--------------------------> UNREVOKED -----------------------------+
 *
 * A member skips each state in which it has nothing to wait for.
 *
 * The rules mark what has changed. The coordinator writes it in one batch (../group_write.c), and responses wait until
 * that batch is committed.
 *
 * A kind's group and member begin with struct epoch_group and struct epoch_member, so a pointer to either is also a
 * pointer to its base. The kind adds what is assigned, and how. Functions that take `state` fit struct group_ops. */
#ifndef COORDINATOR_EPOCH_GROUP_H
#define COORDINATOR_EPOCH_GROUP_H

#include "common/base/map.h"
#include "storage-node/coordinator/group/base/group_ops.h"
#include "storage-node/coordinator/group/base/member_assignment.h"

/* Member epochs with a special meaning. */
#define MEMBER_EPOCH_JOIN 0
#define MEMBER_EPOCH_LEAVE (-1)
#define MEMBER_EPOCH_AWAY (-2) /* a static member leaves temporarily and keeps its partitions */

/* The values are those of Kafka's records of consumer groups. */
enum member_state {
    MEMBER_STABLE = 0,
    MEMBER_UNREVOKED = 1,  /* must revoke part of its assignment before its epoch advances */
    MEMBER_UNRELEASED = 2, /* waits for a part of its target that other members still own */
};

/* Flags for the records of a member that need to be written. */
enum member_change {
    MEMBER_CHANGE_METADATA = 1,
    MEMBER_CHANGE_TARGET = 2,
    MEMBER_CHANGE_CURRENT = 4,
    MEMBER_CHANGE_ALL = 7,
};

struct epoch_member {
    struct epoch_group *group;
    struct list link;    /* in the group's `members`, in join order */
    struct list changed; /* in the group's `changed` */
    unsigned changes;    /* flags of enum member_change */
    struct string id;    /* owned, like all strings here */
    struct string instance_id; /* null: a dynamic member */
    struct string rack_id;
    struct string client_id;
    struct string client_host;
    int32_t rebalance_timeout_ms; /* the time it has to revoke */
    int32_t epoch;
    int32_t previous_epoch; /* still accepted from a member whose last response was lost */
    enum member_state state;
    int16_t stale_error; /* for an offset commit or fetch with a wrong epoch; depends on the member's protocol */
    int64_t session_ms;  /* monotonic: when its session expires */
    int64_t revoke_ms;   /* monotonic: the deadline to revoke, or to rejoin or sync if classic; or GROUP_NEVER */
};

/* What the base needs to know of a kind. */
struct epoch_kind {
    const char *protocol_type;
    const char *units; /* what is assigned, for error messages: "partitions" */
    size_t member_size;
    void (*release_member)(struct epoch_member *member); /* frees what the kind has added to it */
    /* Record types. */
    int16_t member_record;
    int16_t member_target_record;
    int16_t current_record;
    int16_t target_record;
};

/* A removed member whose tombstones are not written yet. */
struct departed_member {
    struct list link;
    struct string id; /* owned */
};

struct epoch_group {
    const struct epoch_kind *kind;
    int32_t epoch;
    int32_t assignment_epoch;
    int64_t assignment_ms; /* wall clock: when the target was computed; 0: never */
    uint64_t topics_hash;  /* of the subscribed topics' ids and partition counts at the last epoch bump */
    int64_t topics_offset; /* the offset of the metadata image that `topics_hash` was last checked against; -1: none */
    int32_t member_count;
    struct list members;
    struct map by_id;
    struct map by_instance;
    int64_t next_ms; /* monotonic: when to tick next; never later than the earliest deadline */
    /* Changes that are not written yet. */
    struct list changed;  /* of struct epoch_member */
    struct list departed; /* of struct departed_member */
    bool epoch_changed;
    bool assignment_changed;
};

/* --- epoch_group.c: members, epochs and timeouts --- */

void epoch_group_init(struct epoch_group *group, const struct epoch_kind *kind);
/* Removes the members, so call it while the kind's part of the group is still intact. */
void epoch_group_deinit(struct epoch_group *group);
struct group_status epoch_group_status(const void *state);
const char *epoch_group_state_name(const void *state);
int16_t epoch_group_check_commit(void *state, struct group_commit *commit, const struct group_step *step);
/* A member must send its current epoch; a request with a null member id and a negative epoch is always accepted. */
int16_t epoch_group_check_fetch(const void *state, struct string member_id, int32_t epoch);

/* These return the kind's member. epoch_member_find returns NULL if there is none; epoch_member_need then adds one that
 * has only an id, at epoch 0. */
void *epoch_member_find(const struct epoch_group *group, struct string id);
void *epoch_member_need(struct epoch_group *group, struct string id);
/* NULL if no member has the instance id, or that is null. */
void *epoch_member_find_static(const struct epoch_group *group, struct string instance_id);
/* Copies the instance id, and takes it from any other member. Returns whether it changed. */
bool epoch_member_set_instance(struct epoch_member *member, struct string instance_id);
/* A static member leaves for a restart. It keeps `assigned`, which may be NULL, until its session expires. */
void epoch_member_go_away(struct epoch_member *member, struct member_assignment *assigned);
/* Removes and frees the member, and queues its tombstones. */
void epoch_member_remove(struct epoch_member *member);
/* Restarts the member at epoch 0 under a new id, as the newest member. Queues tombstones for the old id, and all
 * records for the new one. */
void epoch_member_replace(struct epoch_member *member, struct string id);
void epoch_member_changed(struct epoch_member *member, unsigned changes);
/* Copies the client's identity. Returns whether it changed. */
bool epoch_member_set_client(struct epoch_member *member, struct string rack_id, struct string id, struct string host);
/* Completes a step of reconciliation, and starts the rebalance timeout if the member has to revoke. */
void epoch_member_advance(struct epoch_member *member, enum member_state state, int32_t epoch, int64_t now_ms);

/* A topic's term in the sum `topics_hash`: a hash of its id and partition count, or 0 if it does not exist. */
uint64_t epoch_topic_hash(const struct image *image, struct string name);
void epoch_group_bump(struct epoch_group *group);
/* Whether the minimum time between two target assignments has passed. A negative `interval_ms` is the negated default,
 * which only caps that time: a small group is cheap to assign, and waits 1 ms per 10 members. */
bool epoch_group_may_assign(const struct epoch_group *group, int32_t interval_ms, int64_t wall_ms);
/* Call after computing the target assignment for the group epoch. */
void epoch_group_assigned(struct epoch_group *group, int64_t wall_ms);

void epoch_member_renew_session(struct epoch_member *member, int32_t timeout_ms, int64_t now_ms);
void epoch_member_start_rebalance_timeout(struct epoch_member *member, int64_t now_ms);
/* Removes the members whose session or rebalance timeout has expired, and returns their number. */
int32_t epoch_group_expire(struct epoch_group *group, int64_t now_ms);
/* Call when loading has finished. Restarts the rebalance timeouts; the kind then renews each member's session. */
void epoch_group_begin(struct epoch_group *group, int64_t now_ms);
/* Forgets the departed members, once their tombstones are emitted or known to be in the log. */
void epoch_group_clear_departed(struct epoch_group *group);

/* --- epoch_heartbeat.c: the steps that the heartbeats of all kinds have --- */

/* The fields of a heartbeat's response that take its error. The functions that reject a heartbeat fill them, and return
 * false or NULL. */
struct heartbeat_error {
    int16_t *code;
    struct string *message;
    struct arena *arena; /* holds the message */
};

bool heartbeat_reject(const struct heartbeat_error *error, int16_t code, struct string message);
bool heartbeat_reject_unknown(const struct heartbeat_error *error, struct string group_id, struct string member_id);
/* Adds a joining member, with all its records pending, unless the group has `size_max` members. */
void *epoch_group_admit(struct epoch_group *group, struct string id, int32_t size_max,
                        const struct heartbeat_error *error);
/* The member that a heartbeat is from, which must own the instance id unless that is null. */
void *epoch_group_identify(const struct epoch_group *group, struct string group_id, struct string member_id,
                           struct string instance_id, const struct heartbeat_error *error);
/* A restarted static member takes over from `member` under the new `id`. Unless `released`, that must have left. */
bool epoch_member_take_over(struct epoch_member *member, struct string id, bool released,
                            const struct heartbeat_error *error);
/* Fences a member with a wrong epoch. The previous epoch is accepted, because the response with the new one may have
 * been lost, but only with `owns_only_assigned`: the member reports what it owns, and all of that is still its own. */
bool epoch_member_check_epoch(const struct epoch_member *member, int32_t epoch, bool owns_only_assigned,
                              const struct heartbeat_error *error);
/* Applies the fields of a heartbeat; a null rack and a timeout of -1 mean no change. Returns whether any changed. */
bool epoch_member_update(struct epoch_member *member, struct string rack_id, int32_t rebalance_timeout_ms,
                         const struct group_client *client);
/* The interval to send to the member: `interval_ms`, or less while it is not reconciled. */
int32_t epoch_member_heartbeat_ms(const struct epoch_member *member, int32_t interval_ms);

/* --- epoch_records.c: the records that all kinds have --- */

/* Encodes the value of one of a member's records into record->value. */
typedef void member_encoder(struct record_writer *record, const struct epoch_member *member);

bool epoch_group_is_dirty(const struct epoch_group *group);
void epoch_group_mark_dirty(struct epoch_group *group);
/* A kind's `write` calls these three in order and emits its own records between them. The last writes the target and
 * the current assignments, and marks the group clean. */
void epoch_group_write_departed(struct epoch_group *group, struct record_writer *record);
void epoch_group_write_members(const struct epoch_group *group, struct record_writer *record, member_encoder *metadata);
void epoch_group_write_assignments(struct epoch_group *group, struct record_writer *record, member_encoder *target,
                                   member_encoder *current);
/* Emits tombstones for all records of the members, including the departed ones. */
void epoch_group_erase_members(const struct epoch_group *group, struct record_writer *record);
/* Applies the value of `target_record`. Returns false if it cannot be decoded. */
bool epoch_group_replay_target(struct epoch_group *group, struct reader *reader);
/* Applies a tombstone of `member_record` or `target_record`, and ignores other types. */
void epoch_group_replay_tombstone(struct epoch_group *group, const struct epoch_record_key *key);
/* Applies the common fields of `current_record`. An unknown state counts as stable. */
void epoch_member_restore(struct epoch_member *member, int32_t epoch, int32_t previous_epoch, int state);

#endif
