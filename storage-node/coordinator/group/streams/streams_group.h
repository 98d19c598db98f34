/* A group of the streams protocol (KIP-1071). The coordinator knows the application's topology, determines its internal
 * topics and assigns its tasks. It is an epoch-based group (../base/epoch_group.h) whose unit of assignment is a
 * task, in one of two roles:
 *
 *     active     the one member that processes the task
 *     standby    a member that follows the task's changelog, to take over quickly
 *
 * The members of one process share a state directory, so a process never has a task twice, in any role.
 *
 * Tasks are stored as struct member_assignment, with a subtopology id instead of a topic id (streams_id_pack).
 *
 * These are pure rules (group_step.h). They mark what has changed, and ../group_write.c writes it.
 *
 *     streams_group.c       decides: heartbeats, the group epoch, commit validation, timeouts
 *     streams_plan.c        decides the internal topics and task counts for a topology (streams_topology.c)
 *     task_assignor.c       decides the target assignment
 *     streams_reconcile.c   decides each member's next step towards its target
 *     streams_records.c     builds the records
 *     streams_replay.c      replays them */
#ifndef COORDINATOR_STREAMS_GROUP_H
#define COORDINATOR_STREAMS_GROUP_H

#include "common/metadata/image.h"
#include "storage-node/coordinator/group/base/epoch_group.h"
#include "storage-node/coordinator/group/base/member_assignment.h"
#include "storage-node/coordinator/group/streams/streams_topology.h"

#include "wire/streams_group_heartbeat.h"

/* A group's effective settings: the node's group.streams.* with the group's overrides. */
struct streams_limits {
    int32_t size_max;
    int32_t session_timeout_ms;
    int32_t heartbeat_interval_ms;
    int32_t assignment_interval_ms;
    int32_t initial_delay_ms; /* how long the first assignment waits for more members */
    int32_t standby_count;    /* standby replicas per stateful task */
};

enum task_role { TASK_ACTIVE, TASK_STANDBY, TASK_ROLES };

/* Each role's tasks are sorted; NULL: none. */
struct streams_tasks {
    struct member_assignment *by_role[TASK_ROLES];
};

struct streams_tag {
    struct string key;
    struct string value;
};

struct streams_member {
    struct epoch_member base;
    struct string process_id;    /* owned, like all strings, tags and tasks here */
    struct string endpoint_host; /* where the application serves interactive queries; null: none */
    uint16_t endpoint_port;
    int32_t tag_count;
    struct streams_tag *tags;
    int32_t topology_epoch;
    struct streams_tasks assigned;
    struct streams_tasks revoking;
    struct streams_tasks target;
};

struct streams_group {
    struct epoch_group base;
    int32_t validated_epoch; /* the topology epoch if all its topics are ready, else -1 */
    int32_t standby_count;  /* the setting that the group epoch reflects; -1: unknown */
    struct streams_topology *topology; /* owned; NULL: no member has sent one yet */
    struct streams_plan *plan;         /* owned; NULL: not computed yet */
    int32_t endpoints_epoch;           /* rises when an endpoint or its partitions change; not persisted */
    bool endpoints_epoch_drawn;        /* `endpoints_epoch` has its random start */
    struct string stopper; /* owned; the member that requested the application's shutdown; null: none */
    int64_t delay_ms; /* monotonic: the end of the initial rebalance delay; 0: none */
    bool topology_changed; /* its record needs to be written */
};

/* Its `create` returns an empty struct streams_group. */
extern const struct group_ops STREAMS_GROUP_OPS;

/* StreamsGroupHeartbeat: joins, updates, reconciles or removes a member. The caller has validated the request and its
 * topology. Fills the response, including any error, with data in `arena`. Afterwards group->plan, if set, lists the
 * missing internal topics. */
void streams_group_heartbeat(struct streams_group *group, const struct streams_group_heartbeat_request *request,
                             const struct group_client *client, struct streams_group_heartbeat_response *response,
                             struct arena *arena, struct group_step *step);

/* --- internal to this folder --- */

/* streams_members.c */
void *streams_group_create(void);
void streams_group_destroy(void *state);
/* Copies the tags. Returns whether they changed. */
bool streams_member_set_tags(struct streams_member *member, const struct streams_tag *tags, int32_t count);
/* Replaces the tasks of a role with a sorted copy of `topics`. `arena` is scratch memory. */
void streams_tasks_take(struct streams_tasks *tasks, enum task_role role, const struct assigned_topic *topics,
                        int32_t count, struct arena *arena);
void streams_tasks_free(struct streams_tasks *tasks);
bool streams_tasks_same(const struct streams_tasks *a, const struct streams_tasks *b);

/* endpoints.c: adds to the response which partitions each member's endpoint serves. */
void streams_group_show_endpoints(const struct streams_group *group, struct streams_group_heartbeat_response *response,
                                  const struct image *image, struct arena *arena);
/* task_assignor.c: computes the target assignment for the group epoch. group->plan->tasks must be set. */
void streams_group_assign(struct streams_group *group, int32_t standby_count, int64_t wall_ms);
/* streams_reconcile.c: moves the member towards its target. `owned` is the set of tasks that it reported, or NULL if
 * the request omits them. Returns whether its assigned tasks changed. */
bool streams_member_reconcile(struct streams_group *group, struct streams_member *member,
                              const struct streams_tasks *owned, int64_t now_ms);

#endif
