/* A group of the streams protocol (KIP-1071): the coordinator knows what the application is made of, has its internal
 * topics made, and deals out its tasks. Epochs and states are those of consumer groups, see consumer_group.h; what goes
 * from member to member is a task, which one member works on and others, on other machines, may keep ready:
 *
 *     active     works on it; nobody else does
 *     standby    follows its changelog, to take over at once
 *
 * Members of one process share a directory for their state: it never has a task twice, in whatever role.
 *
 * Tasks are kept as struct member_assignment, with a subtopology's id in the place of a topic's (streams_id_pack). */
#ifndef COORDINATOR_STREAMS_GROUP_H
#define COORDINATOR_STREAMS_GROUP_H

#include "common/base/map.h"
#include "storage-node/coordinator/group/consumer/consumer_group.h"
#include "storage-node/coordinator/group/streams/streams_topology.h"

#include "wire/streams_group_heartbeat.h"

/* group.streams.* of the node, with what was set for the group. */
struct streams_limits {
    int32_t size_max;
    int32_t session_timeout_ms;
    int32_t heartbeat_interval_ms;
    int32_t assignment_interval_ms;
    int32_t initial_delay_ms; /* that the first member waits for others */
    int32_t standby_count;    /* of each task with state */
};

enum task_role { TASK_ACTIVE, TASK_STANDBY, TASK_ROLES };

/* The numbers are those of Kafka's records. */
enum streams_state { STREAMS_STABLE = 1, STREAMS_UNREVOKED = 2, STREAMS_UNRELEASED = 3 };

/* By role; ascending. NULL: none. */
struct streams_tasks {
    struct member_assignment *by_role[TASK_ROLES];
};

struct streams_tag {
    struct string key;
    struct string value;
};

struct streams_member {
    struct list link;    /* in the group's members, in the order in which they came */
    struct list changed; /* in the group's `changed` */
    unsigned changes;    /* enum consumer_change */
    struct string id;    /* owned, as all strings */
    struct string rack_id;
    struct string client_id;
    struct string client_host;
    struct string process_id;
    struct string endpoint_host; /* where the application answers queries; null: nowhere */
    uint16_t endpoint_port;
    int32_t tag_count;
    struct streams_tag *tags;
    int32_t rebalance_timeout_ms;
    int32_t topology_epoch;
    int32_t epoch;
    int32_t previous_epoch;
    enum streams_state state;
    struct streams_tasks assigned;
    struct streams_tasks revoking;
    struct streams_tasks target;
    int64_t session_ms; /* it is out if it is not heard of before */
    int64_t revoke_ms;  /* ... or has not given tasks back */
};

struct streams_group {
    int32_t epoch;
    int32_t assignment_epoch;
    int64_t assignment_ms;  /* wall clock; 0: never */
    int32_t validated_epoch; /* of the topology, when all its topics were there; -1: they are not */
    int32_t standby_count;  /* for which the epoch rose last; -1: not known */
    uint64_t topics_hash;
    int64_t topics_offset;  /* of the metadata for which the plan was made; -1: there is none */
    int32_t member_count;
    struct list members;
    struct map by_id;
    struct streams_topology *topology; /* NULL: no member has come yet */
    struct streams_plan *plan;         /* NULL: not made yet */
    int32_t endpoints_epoch;           /* rises when tasks have another endpoint */
    struct string stopper; /* owned; the member that wants all of the application to end; null: nobody */
    int64_t delay_ms; /* until then the first members wait for others; 0: no more */
    int64_t next_ms;  /* nothing is due before */
    /* To be written down. */
    struct list changed;  /* of struct streams_member */
    struct list departed; /* of struct consumer_departed */
    bool topology_changed;
    bool epoch_changed;
    bool assignment_changed;
};

struct streams_group *streams_group_create(void);
void streams_group_destroy(struct streams_group *group); /* NULL is allowed */

/* StreamsGroupHeartbeat, of a request without a problem: joins, lives, leaves. Fills the response, whose texts live in
 * `arena`; after it group->plan says which topics are missing. */
void streams_group_heartbeat(struct streams_group *group, const struct streams_group_heartbeat_request *request,
                             const struct classic_client *client, const struct streams_limits *limits,
                             struct streams_group_heartbeat_response *response, struct arena *arena,
                             struct group_step *step);
/* Whether a member, or somebody who is none, may commit offsets, as consumer_group_check_commit. */
int16_t streams_group_check_commit(const struct streams_group *group, struct string member_id, int32_t epoch,
                                   bool *partitions);
int16_t streams_group_check_partition(const struct streams_group *group, struct string member_id, int32_t epoch,
                                      struct string topic, int32_t partition);
int16_t streams_group_check_fetch(const struct streams_group *group, struct string member_id, int32_t epoch);
/* Does what is due at step->now_ms. To be called when group->next_ms has come. */
void streams_group_tick(struct streams_group *group, const struct group_step *step);
/* The coordinator begins: members have their whole session timeout from now on. */
void streams_group_begin(struct streams_group *group, int32_t session_timeout_ms, int64_t now_ms);
bool streams_group_reads(const struct streams_group *group, struct string topic);
/* "Stable" and so on, as Kafka names the state. */
const char *streams_group_state_name(const struct streams_group *group);

/* --- for the files of the streams group --- */

/* streams_members.c */
struct streams_member *streams_member_find(const struct streams_group *group, struct string id); /* NULL: none */
struct streams_member *streams_member_add(struct streams_group *group, struct string id);
/* Takes it out; its records are to be taken back. */
void streams_member_remove(struct streams_group *group, struct streams_member *member);
void streams_member_changed(struct streams_group *group, struct streams_member *member, unsigned changes);
/* Copies the tags; false: they are the same as before. */
bool streams_member_set_tags(struct streams_member *member, const struct streams_tag *tags, int32_t count);
/* Takes over what is not in ascending order, too. */
void streams_tasks_take(struct streams_tasks *tasks, enum task_role role, const struct assigned_topic *topics,
                        int32_t count, struct arena *arena);
void streams_tasks_free(struct streams_tasks *tasks);
bool streams_tasks_same(const struct streams_tasks *a, const struct streams_tasks *b);

/* streams_describe.c: which partitions are to be asked for at which member's endpoint. */
void streams_group_show_endpoints(const struct streams_group *group, struct streams_group_heartbeat_response *response,
                                  const struct image *image, struct arena *arena);
/* task_assignor.c: deals out the tasks for the group's epoch. The plan is ready. */
void streams_group_assign(struct streams_group *group, int32_t standby_count, int64_t wall_ms);
/* streams_reconcile.c: brings the member nearer to its target. `owned`: what it says that it has; NULL: it says
 * nothing. True: it has other tasks now. */
bool streams_member_reconcile(struct streams_group *group, struct streams_member *member,
                              const struct streams_tasks *owned, int64_t now_ms);

#endif
