/* A group of the consumer protocol (KIP-848): the coordinator deals out the partitions, and each member comes to its
 * share at its own pace, by heartbeats alone.
 *
 *     group epoch        rises when a member comes, goes or reads something else, or when a topic that is read changes
 *     assignment epoch   the group epoch for which the target was made
 *     member epoch       the assignment epoch that the member has come to
 *
 *               has all of its target            some of it others still have
 *     STABLE <------------------------- UNRELEASED --------------------------+
 *        |                                  ^                                |
 *        | a new target lacks               | has given them back            |
 *        | partitions that it has           |                                |
 *        +--------------------------> UNREVOKED -----------------------------+
 *
 * Pure rules: events in, effects out (group_step.h). What changed is noted, and written down as a whole by whoever
 * called (consumer_records.h); nobody is answered before that.
 *
 * Invariants:
 *   C1 a partition is given to a member only after the one who had it has said that it has given it back, or is out
 *   C2 a member epoch never falls, but to 0 when the member begins anew
 *   C3 what is in the log gives the same group again */
#ifndef COORDINATOR_CONSUMER_GROUP_H
#define COORDINATOR_CONSUMER_GROUP_H

#include "common/base/map.h"
#include "common/metadata/image.h"
#include "storage-node/coordinator/group/base/member_assignment.h"
#include "storage-node/coordinator/group/classic/classic_group.h"

#include "wire/consumer_group_heartbeat.h"

/* What a member's epoch says beside its number. */
#define MEMBER_EPOCH_JOIN 0
#define MEMBER_EPOCH_LEAVE (-1)
#define MEMBER_EPOCH_AWAY (-2) /* a static member that will be back */

enum consumer_assignor { ASSIGNOR_UNIFORM, ASSIGNOR_RANGE, ASSIGNOR_COUNT };

/* group.consumer.* of the node, with what was set for the group. */
struct consumer_limits {
    int32_t size_max;
    int32_t session_timeout_ms;
    int32_t heartbeat_interval_ms;
    int32_t assignment_interval_ms; /* as for group_interval_ms */
    enum consumer_assignor assignor; /* of members that name none */
};

/* How long after one assignment the next may be made. `setting` is negative where nobody has set it: then a small
 * group, whose assignment costs next to nothing, waits less than that. */
static inline int32_t group_interval_ms(int32_t setting, int32_t members)
{
    const int32_t fair = members / 10;

    if (setting >= 0) {
        return setting;
    }
    return fair < -setting ? fair : -setting;
}

/* How soon a member asks again that still waits for something; at rest it is told the ordinary interval. */
#define GROUP_UNSETTLED_INTERVAL_MS 500

static inline int32_t group_heartbeat_ms(int32_t interval_ms, bool settled)
{
    return settled || interval_ms < GROUP_UNSETTLED_INTERVAL_MS ? interval_ms : GROUP_UNSETTLED_INTERVAL_MS;
}

/* The numbers are those of Kafka's records. */
enum consumer_state {
    CONSUMER_STABLE = 0,
    CONSUMER_UNREVOKED = 1,  /* has partitions to give back */
    CONSUMER_UNRELEASED = 2, /* waits for partitions that others have */
};

/* What of a member is to be written down. */
enum consumer_change {
    CONSUMER_CHANGE_METADATA = 1,
    CONSUMER_CHANGE_TARGET = 2,
    CONSUMER_CHANGE_CURRENT = 4,
    CONSUMER_CHANGE_ALL = 7,
};

struct classic_metadata;

struct consumer_member {
    struct list link;    /* in the group's members, in the order in which they came */
    struct list changed; /* in the group's `changed` */
    unsigned changes;    /* enum consumer_change */
    struct string id;                   /* owned, as all strings */
    struct string instance_id;          /* null: a dynamic member */
    struct string rack_id;
    struct string client_id;
    struct string client_host;
    int32_t topic_count;
    struct string *topics; /* that it names; ascending, each once; one allocation */
    struct string pattern; /* null or empty: none */
    struct string assignor;
    struct classic_metadata *classic; /* owned; NULL: it speaks the consumer protocol */
    int32_t rebalance_timeout_ms; /* it has so long to give partitions back */
    int32_t epoch;
    int32_t previous_epoch; /* a member that missed the answer comes with it */
    enum consumer_state state;
    struct member_assignment *assigned; /* ascending, as the next */
    struct member_assignment *revoking;
    struct member_assignment *target;   /* in the order of the record */
    int64_t session_ms;                 /* it is out if it is not heard of before */
    int64_t revoke_ms;                  /* ... or has not given partitions back; a classic one: joined or synced */
    uint32_t hash;                      /* java_hash of the id */
};

/* Topics that a pattern matched. */
struct consumer_pattern {
    struct list link;
    struct string text; /* owned */
    int32_t members;
    bool resolved;
    bool changed; /* to be written down */
    int32_t topic_count;
    struct string *topics; /* ascending; one allocation */
    int64_t version;       /* of the metadata */
    int64_t resolved_ms;   /* wall clock */
    uint64_t names_hash;   /* image_topic_names_hash of the metadata that this coordinator matched it against, or 0 */
};

/* A member that is gone, and its records not yet. */
struct consumer_departed {
    struct list link;
    struct string id;
};

void consumer_departed_free(struct list *departed);

struct consumer_group {
    int32_t epoch;
    int32_t assignment_epoch;
    int64_t assignment_ms; /* wall clock; 0: never */
    uint64_t topics_hash;  /* of the topics that are read, as they were when the epoch rose */
    int64_t topics_offset; /* of the metadata for which that was looked at last; -1: never */
    int32_t member_count;
    int32_t classic_count; /* of these speak the classic protocol */
    struct list members;
    struct map by_id;
    struct map by_instance;
    struct map reads;  /* of struct read_topic: what is read, and by how many */
    struct map owned;  /* of struct owned_topic: partitions that somebody has */
    struct list patterns;
    int64_t matched_ms; /* wall clock, when the last job that matches all patterns began */
    int32_t assignors[ASSIGNOR_COUNT]; /* members that name each */
    uint32_t places; /* of the table in which Kafka has the members; before the last one came */
    int64_t next_ms; /* nothing is due before: not later than the least deadline */
    /* To be written down. */
    struct list changed; /* of struct consumer_member */
    struct list departed; /* of struct consumer_departed */
    bool epoch_changed;
    bool assignment_changed;
};

struct consumer_group *consumer_group_create(void);
void consumer_group_destroy(struct consumer_group *group); /* NULL is allowed */

/* ConsumerGroupHeartbeat: joins, lives, changes, leaves. Fills the response, whose texts live in `arena`. */
void consumer_group_heartbeat(struct consumer_group *group, const struct consumer_group_heartbeat_request *request,
                              const struct classic_client *client, struct consumer_group_heartbeat_response *response,
                              struct arena *arena, struct group_step *step);
/* Whether a member, or somebody who is none, may commit offsets now; an error code. With `*partitions` it depends on
 * the partition: consumer_group_check_partition tells. */
int16_t consumer_group_check_commit(const struct consumer_group *group, struct string member_id, int32_t epoch,
                                    int16_t version, bool *partitions);
int16_t consumer_group_check_partition(const struct consumer_group *group, struct string member_id, int32_t epoch,
                                       struct uuid topic, int32_t partition);
/* The same for reading committed offsets. */
int16_t consumer_group_check_fetch(const struct consumer_group *group, struct string member_id, int32_t epoch);
/* Patterns match other topics now: the target is to be made anew. */
void consumer_group_changed(struct consumer_group *group, const struct group_step *step);
/* Does what is due at step->now_ms. To be called when group->next_ms has come. */
void consumer_group_tick(struct consumer_group *group, struct group_step *step);
/* The coordinator begins: members have their whole session timeout from now on. */
void consumer_group_begin(struct consumer_group *group, int32_t session_timeout_ms, int64_t now_ms);

bool consumer_group_reads(const struct consumer_group *group, struct string topic);
/* "Stable" and so on, as Kafka names the state. */
const char *consumer_group_state_name(const struct consumer_group *group);
const char *consumer_assignor_name(enum consumer_assignor assignor);
/* The one that most members name, else `standard`. */
enum consumer_assignor consumer_group_assignor(const struct consumer_group *group, enum consumer_assignor standard);

#endif
