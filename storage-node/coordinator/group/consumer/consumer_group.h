/* A group of the consumer protocol (KIP-848): an epoch-based group (../base/epoch_group.h) that assigns the partitions
 * of the topics to which its members subscribe. These are pure rules: events in, effects out (group_step.h).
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
#include "storage-node/coordinator/group/base/epoch_group.h"
#include "storage-node/coordinator/group/base/member_assignment.h"
#include "storage-node/coordinator/group/classic/classic_group.h"

#include "wire/consumer_group_heartbeat.h"

enum consumer_assignor { ASSIGNOR_UNIFORM, ASSIGNOR_RANGE, ASSIGNOR_COUNT };

/* A group's effective settings: the node's group.consumer.* with the group's overrides. */
struct consumer_limits {
    int32_t size_max;
    int32_t session_timeout_ms;
    int32_t heartbeat_interval_ms;
    int32_t assignment_interval_ms; /* see epoch_group_may_assign */
    enum consumer_assignor assignor; /* the default, used if no member requests one */
};

struct consumer_member {
    struct epoch_member base;
    /* All strings and assignments are owned. */
    int32_t topic_count;
    struct string *topics; /* subscribed by name; sorted and distinct; one allocation */
    struct string pattern; /* the subscribed regular expression; null or empty: none */
    struct string assignor;
    struct join_group_request_protocols *classic; /* from its JoinGroup; NULL: the member uses the consumer protocol */
    int32_t classic_protocol_count;
    int32_t classic_session_timeout_ms;
    struct member_assignment *assigned; /* sorted, like `revoking` */
    struct member_assignment *revoking;
    struct member_assignment *target;   /* not sorted: in the order of Kafka's record */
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

struct consumer_group {
    struct epoch_group base;
    int32_t classic_count; /* members that use the classic protocol */
    struct map reads;  /* of struct read_topic: the subscribed topics */
    struct map owned;  /* of struct owned_topic: the partitions that are assigned or being revoked */
    struct list patterns;
    int64_t matched_ms; /* wall clock: when the last job that matches all patterns began */
    int32_t assignors[ASSIGNOR_COUNT]; /* by assignor: the members that request it */
    uint32_t places; /* buckets of Kafka's table of members, before the newest member is added */
};

/* Its `create` returns an empty struct consumer_group. */
extern const struct group_ops CONSUMER_GROUP_OPS;

/* ConsumerGroupHeartbeat: joins, updates, reconciles or removes a member. Fills the response, including any error, with
 * data in `arena`. */
void consumer_group_heartbeat(struct consumer_group *group, const struct consumer_group_heartbeat_request *request,
                              const struct group_client *client, struct consumer_group_heartbeat_response *response,
                              struct arena *arena, struct group_step *step);
/* Bumps the group epoch after a change of members or subscriptions, so that a heartbeat computes a new target. */
void consumer_group_changed(struct consumer_group *group, const struct group_step *step);

const char *consumer_assignor_name(enum consumer_assignor assignor);
/* The assignor that most members request, uniform in a tie; `standard` if none requests one. */
enum consumer_assignor consumer_group_assignor(const struct consumer_group *group, enum consumer_assignor standard);

#endif
