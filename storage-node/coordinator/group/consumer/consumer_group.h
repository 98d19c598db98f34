/* A group of the consumer protocol (KIP-848). The coordinator computes a target assignment, and each member reconciles
 * with it at its own pace through heartbeats; a rebalance never stops the whole group.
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
 * These are pure rules: events in, effects out (group_step.h). They mark what has changed. The coordinator writes it in
 * one batch (../persistence.c), and responses wait until that batch is committed.
 *
 *     consumer_group.c       decides: heartbeats, the group epoch, commit validation, timeouts
 *     target_assignment.c    decides the target assignment, with ../assignor
 *     consumer_reconcile.c   decides each member's next step towards its target
 *     consumer_classic.c     decides for members that use the classic protocol
 *     consumer_members.c     keeps the indexes of members, subscriptions and owned partitions
 *     consumer_records.c     builds the records
 *     consumer_replay.c      replays them
 *
 * Invariants:
 *   C1 a partition is assigned to a member only after its previous owner has confirmed revoking it or was removed
 *   C2 a member epoch never decreases, except when a member starts over at 0 or leaves with MEMBER_EPOCH_AWAY
 *   C3 replaying the log reproduces the group */
#ifndef COORDINATOR_CONSUMER_GROUP_H
#define COORDINATOR_CONSUMER_GROUP_H

#include "common/base/map.h"
#include "common/metadata/image.h"
#include "storage-node/coordinator/group/base/member_assignment.h"
#include "storage-node/coordinator/group/classic/classic_group.h"

#include "wire/consumer_group_heartbeat.h"

/* Member epochs with a special meaning. */
#define MEMBER_EPOCH_JOIN 0
#define MEMBER_EPOCH_LEAVE (-1)
#define MEMBER_EPOCH_AWAY (-2) /* a static member leaves temporarily and keeps its partitions */

enum consumer_assignor { ASSIGNOR_UNIFORM, ASSIGNOR_RANGE, ASSIGNOR_COUNT };

/* A group's effective settings: the node's group.consumer.* with the group's overrides. */
struct consumer_limits {
    int32_t size_max;
    int32_t session_timeout_ms;
    int32_t heartbeat_interval_ms;
    int32_t assignment_interval_ms; /* the `setting` of group_interval_ms */
    enum consumer_assignor assignor; /* the default, used if no member requests one */
};

/* The minimum time between two target assignments. A negative `setting` is the negated default, which only caps the
 * interval: a small group is cheap to assign, and waits 1 ms per 10 members. */
static inline int32_t group_interval_ms(int32_t setting, int32_t members)
{
    const int32_t fair = members / 10;

    if (setting >= 0) {
        return setting;
    }
    return fair < -setting ? fair : -setting;
}

/* The longest heartbeat interval for a member that is not reconciled yet, so that a rebalance finishes sooner. */
#define GROUP_UNSETTLED_INTERVAL_MS 500

static inline int32_t group_heartbeat_ms(int32_t interval_ms, bool settled)
{
    return settled || interval_ms < GROUP_UNSETTLED_INTERVAL_MS ? interval_ms : GROUP_UNSETTLED_INTERVAL_MS;
}

/* The values are those of Kafka's records. */
enum consumer_state {
    CONSUMER_STABLE = 0,
    CONSUMER_UNREVOKED = 1,  /* must revoke partitions before its epoch advances */
    CONSUMER_UNRELEASED = 2, /* waits for partitions that other members still own */
};

/* Flags for the records of a member that need to be written. */
enum consumer_change {
    CONSUMER_CHANGE_METADATA = 1,
    CONSUMER_CHANGE_TARGET = 2,
    CONSUMER_CHANGE_CURRENT = 4,
    CONSUMER_CHANGE_ALL = 7,
};

struct classic_metadata;

struct consumer_member {
    struct list link;    /* in the group's `members`, in join order */
    struct list changed; /* in the group's `changed` */
    unsigned changes;    /* flags of enum consumer_change */
    struct string id;                   /* owned, like all strings and assignments here */
    struct string instance_id;          /* null: a dynamic member */
    struct string rack_id;
    struct string client_id;
    struct string client_host;
    int32_t topic_count;
    struct string *topics; /* subscribed by name; sorted and distinct; one allocation */
    struct string pattern; /* the subscribed regular expression; null or empty: none */
    struct string assignor;
    struct classic_metadata *classic; /* owned; NULL: the member uses the consumer protocol */
    int32_t rebalance_timeout_ms; /* the time it has to revoke partitions */
    int32_t epoch;
    int32_t previous_epoch; /* still accepted from a member whose last response was lost */
    enum consumer_state state;
    struct member_assignment *assigned; /* sorted, like `revoking` */
    struct member_assignment *revoking;
    struct member_assignment *target;   /* not sorted: in the order of Kafka's record */
    int64_t session_ms;                 /* monotonic: when its session expires */
    int64_t revoke_ms;                  /* monotonic: the deadline to revoke, or to rejoin or sync if classic */
    uint32_t hash;                      /* java_hash of the id */
};

/* A subscribed regular expression and the topics that it matched; ../regex_subscriptions.c resolves it. */
struct consumer_pattern {
    struct list link;
    struct string text; /* owned */
    int32_t members;
    bool resolved;
    bool changed; /* its record needs to be written */
    int32_t topic_count;
    struct string *topics; /* sorted; one allocation */
    int64_t version;       /* the offset of the metadata image that it was matched against */
    int64_t resolved_ms;   /* wall clock */
    uint64_t names_hash;   /* image_topic_names_hash of that image; 0 if this coordinator has not matched it yet */
};

/* A removed member whose tombstones are not written yet. */
struct consumer_departed {
    struct list link;
    struct string id;
};

void consumer_departed_free(struct list *departed);

struct consumer_group {
    int32_t epoch;
    int32_t assignment_epoch;
    int64_t assignment_ms; /* wall clock: when the target was computed; 0: never */
    uint64_t topics_hash;  /* of the subscribed topics' ids and partition counts at the last epoch bump */
    int64_t topics_offset; /* the offset of the metadata image that `topics_hash` was last checked against; -1: none */
    int32_t member_count;
    int32_t classic_count; /* members that use the classic protocol */
    struct list members;
    struct map by_id;
    struct map by_instance;
    struct map reads;  /* of struct read_topic: the subscribed topics */
    struct map owned;  /* of struct owned_topic: the partitions that are assigned or being revoked */
    struct list patterns;
    int64_t matched_ms; /* wall clock: when the last job that matches all patterns began */
    int32_t assignors[ASSIGNOR_COUNT]; /* by assignor: the members that request it */
    uint32_t places; /* buckets of Kafka's table of members, before the newest member is added */
    int64_t next_ms; /* monotonic: when to tick next; never later than the earliest deadline */
    /* Changes that are not written yet. */
    struct list changed; /* of struct consumer_member */
    struct list departed; /* of struct consumer_departed */
    bool epoch_changed;
    bool assignment_changed;
};

struct consumer_group *consumer_group_create(void);
void consumer_group_destroy(struct consumer_group *group); /* NULL is allowed */

/* ConsumerGroupHeartbeat: joins, updates, reconciles or removes a member. Fills the response, including any error, with
 * data in `arena`. */
void consumer_group_heartbeat(struct consumer_group *group, const struct consumer_group_heartbeat_request *request,
                              const struct classic_client *client, struct consumer_group_heartbeat_response *response,
                              struct arena *arena, struct group_step *step);
/* Returns 0 if the client may commit offsets now, else the error code. A client that is not a member may commit only to
 * an empty group. `version` is that of OffsetCommit. Sets `*partitions` if `epoch` is older than the member's; each
 * partition must then pass consumer_group_check_partition, which accepts those that the member has owned since
 * `epoch`. */
int16_t consumer_group_check_commit(const struct consumer_group *group, struct string member_id, int32_t epoch,
                                    int16_t version, bool *partitions);
int16_t consumer_group_check_partition(const struct consumer_group *group, struct string member_id, int32_t epoch,
                                       struct uuid topic, int32_t partition);
/* Validates an OffsetFetch and returns the error code. A member must send its current epoch; a request with a null
 * member id and a negative epoch is always accepted. */
int16_t consumer_group_check_fetch(const struct consumer_group *group, struct string member_id, int32_t epoch);
/* Bumps the group epoch after a change of members or subscriptions, so that a heartbeat computes a new target. */
void consumer_group_changed(struct consumer_group *group, const struct group_step *step);
/* Removes the members whose session or rebalance timeout has expired. Call when group->next_ms is reached. */
void consumer_group_tick(struct consumer_group *group, struct group_step *step);
/* Call when loading has finished. Gives every member its full timeouts from `now_ms`. */
void consumer_group_begin(struct consumer_group *group, int32_t session_timeout_ms, int64_t now_ms);

bool consumer_group_reads(const struct consumer_group *group, struct string topic);
/* Kafka's name of the group's state, such as "Stable". */
const char *consumer_group_state_name(const struct consumer_group *group);
const char *consumer_assignor_name(enum consumer_assignor assignor);
/* The assignor that most members request, uniform in a tie; `standard` if none requests one. */
enum consumer_assignor consumer_group_assignor(const struct consumer_group *group, enum consumer_assignor standard);

#endif
