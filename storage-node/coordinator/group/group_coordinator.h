/* The group coordinator: membership, rebalances and committed offsets of the groups that hash to one partition of
 * __consumer_offsets. It is a state machine of ../runtime/coordinator.h and runs on the loop that owns the partition.
 * The request handlers in server/group call this interface.
 *
 * There are four kinds of group, each with a folder of pure rules (no I/O; see base/group_step.h) and a table of
 * operations (base/group_ops.h). All but classic groups are built on base/epoch_group.h.
 *
 *               decides                       builds the records     replays them
 *     classic   classic/classic_group.h       classic_group_record   classic_group_restore
 *     consumer  consumer/consumer_group.h     consumer_records.c     consumer_replay.c
 *     share     share/share_group.h           share_records.c        share_records.c
 *     streams   streams/streams_group.h       streams_records.c      streams_replay.c
 *
 * The files of this folder connect those rules to the log:
 *
 *     group_coordinator.c       life cycle, timers, classic requests; carries out the effects of each step
 *     consumer_heartbeat.c      ConsumerGroupHeartbeat; regex_subscriptions.c resolves its regular expressions
 *     streams_heartbeat.c       StreamsGroupHeartbeat
 *     share_requests.c          the requests of share groups; share_state_job.c calls the share coordinators
 *     group_settings.c          the settings of these three kinds, with the overrides of single groups
 *     protocol_migration.c      converts a group to another kind
 *     offset_commits.c          validates and writes offset commits; OffsetFetch
 *     copied_offsets.c          the rules for offsets that a mirror link copies
 *     baselines.c               implies offsets in added partitions; baseline_writes.c writes what that needs
 *     pending_offsets.c         holds the offsets committed in open transactions
 *     deletion.c                writes the tombstones of deleted groups and of deleted or expired offsets
 *     group_write.c             writes the records of the groups themselves, and delays responses until then
 *     group_table.c             holds the groups, and replays or dispatches every record
 *     *_describe.c              the Describe and List requests; offset_scan.c serves the lag metrics
 *
 * Offsets change in memory only when their records are committed and replayed. Membership changes in memory first and
 * is written afterwards; a response that contains an assignment waits for that write.
 *
 * A request waits as a struct group_wait. Its `answered` callback runs at the end of a loop iteration, never inside a
 * call to this interface. */
#ifndef COORDINATOR_GROUP_COORDINATOR_H
#define COORDINATOR_GROUP_COORDINATOR_H

#include "common/base/threshold.h"
#include "common/config/config.h"
#include "common/metadata/image.h"
#include "storage-node/coordinator/group/base/java_hash_order.h"
#include "storage-node/coordinator/group/group_table.h"
#include "storage-node/coordinator/runtime/coordinator.h"

#include "wire/alter_share_group_offsets.h"
#include "wire/consumer_group_describe.h"
#include "wire/delete_share_group_offsets.h"
#include "wire/describe_groups.h"
#include "wire/list_groups.h"
#include "wire/offset_commit.h"
#include "wire/offset_delete.h"
#include "wire/offset_fetch.h"
#include "wire/share_group_describe.h"
#include "wire/streams_group_describe.h"

#define GROUP_TOPIC "__consumer_offsets"
/* The most offsets in one batch. A larger commit, which may have 100,000, is appended one batch at a time. */
#define GROUP_COMMITS_PER_BATCH THRESHOLD("groups.commits_per_batch", 1024, 1, 3)

/* The settings that can be overridden for a single group. */
enum group_setting {
    CONSUMER_SETTING_SESSION,
    CONSUMER_SETTING_HEARTBEAT,
    CONSUMER_SETTING_ASSIGNMENT,
    SHARE_SETTING_SESSION,
    SHARE_SETTING_HEARTBEAT,
    SHARE_SETTING_ASSIGNMENT,
    STREAMS_SETTING_SESSION,
    STREAMS_SETTING_HEARTBEAT,
    STREAMS_SETTING_ASSIGNMENT,
    STREAMS_SETTING_DELAY,
    STREAMS_SETTING_STANDBYS,
    GROUP_SETTING_COUNT
};

struct share_state_client;

/* The state that all group coordinators of one loop share. */
struct group_service {
    struct env *env;
    struct classic_limits limits;
    struct consumer_limits consumer;
    struct share_limits share;
    struct streams_limits streams;
    struct share_state_client *share_state;
    uint32_t share_generations; /* the lower half of the last generation given to a job of share_state_job.h */
    int32_t setting_min[GROUP_SETTING_COUNT]; /* the bounds of a group's overrides */
    int32_t setting_max[GROUP_SETTING_COUNT];
    bool assignors[ASSIGNOR_COUNT]; /* true: members may request the assignor */
    bool upgrades;   /* a classic group with members may become a consumer group */
    bool downgrades; /* a consumer group with members may become a classic group */
    struct image *const *image; /* the loop's current metadata image */
    bool keeps_baselines;       /* the image has the feature level for them */
    const struct config *config;
    int64_t retention_ms; /* offsets.retention.minutes: the least that group_service_retention_ms returns */
    uint64_t expiry_interval_ns;
    int32_t offset_metadata_max;
    struct list answered; /* of struct group_wait: completed at the end of the loop iteration */
    size_t pattern_jobs;  /* regular expression jobs in flight */
    uint64_t serials;     /* the last serial number given to a coordinator */
    struct env_hook response_hook;
    struct coordinators coordinators;
};

struct group_coordinator;

/* Borrows all arguments for the life of the service. */
void group_service_init(struct group_service *service, const struct config *config, struct env *env,
                        struct replica_set *replicas, struct image *const *image,
                        struct share_state_client *share_state);
/* Begins the shutdown: every coordinator resigns, and all waiting requests complete with an error. */
void group_service_stop(struct group_service *service);
/* After group_service_stop: whether all jobs have finished and all responses have been delivered. */
bool group_service_idle(const struct group_service *service);
/* The service must be idle. */
void group_service_deinit(struct group_service *service);

/* Call when a partition comes online or changes its role. If it belongs to __consumer_offsets and this node leads it,
 * its groups are loaded. */
void group_service_on_role_change(struct group_service *service, const struct partition *partition);

/* Call when the image was replaced. When the cluster is upgraded, its existing groups get their baselines. */
void group_service_on_image(struct group_service *service);

/* Schedules tombstones for the offsets that groups have committed for a deleted topic. */
void group_service_topic_deleted(struct group_service *service, struct uuid topic_id);

/* Finds the coordinator of a partition of __consumer_offsets. Returns 0, NOT_COORDINATOR or
 * COORDINATOR_LOAD_IN_PROGRESS. */
int16_t group_coordinator_find(struct group_service *service, struct uuid topic_id, int32_t partition,
                               struct group_coordinator **coordinator);

/* JoinGroup, SyncGroup and LeaveGroup. Like every call here that takes a `wait`, they fill wait->response, whose type
 * matches the request, and borrow their arguments until `wait` completes. */
void group_coordinator_join(struct group_coordinator *groups, const struct join_group_request *request,
                            const struct group_client *client, struct group_wait *wait);
void group_coordinator_sync(struct group_coordinator *groups, const struct sync_group_request *request,
                            struct group_wait *wait);
void group_coordinator_leave(struct group_coordinator *groups, const struct leave_group_request *request,
                             struct group_wait *wait);
/* OffsetCommit, or TxnOffsetCommit if `producer_id` is not negative: the offsets then take effect when the producer's
 * transaction commits. The response must have an entry for each requested partition; entries that already have an error
 * are skipped. The caller has resolved both the name and the id of each topic. */
void group_coordinator_commit(struct group_coordinator *groups, const struct offset_commit_request *request,
                              int64_t producer_id, int16_t producer_epoch, struct group_wait *wait);
/* ConsumerGroupHeartbeat. `wait` completes once the heartbeat's changes are committed to the log. */
void group_coordinator_consumer_heartbeat(struct group_coordinator *groups,
                                          const struct consumer_group_heartbeat_request *request,
                                          const struct group_client *client, struct group_wait *wait);
/* StreamsGroupHeartbeat. `wait` completes once the heartbeat's changes are committed to the log. Returns the group's
 * plan, which lists the internal topics to create and is borrowed until the end of the loop iteration; NULL if there is
 * none. */
const struct streams_plan *group_coordinator_streams_heartbeat(struct group_coordinator *groups,
                                                               const struct streams_group_heartbeat_request *request,
                                                               const struct group_client *client,
                                                               struct group_wait *wait);
/* Appends the marker that commits or aborts a producer's transaction. `done` is called as for
 * coordinator_write_commit. */
void group_coordinator_end_transaction(struct group_coordinator *groups, const struct transaction_marker *marker,
                                       void (*done)(void *context, int16_t error), void *context);
/* In one group's OffsetFetch response, replaces each offset that an open transaction may still change with
 * UNSTABLE_OFFSET_COMMIT (KIP-447). */
void group_coordinator_mark_unstable(const struct group_coordinator *groups,
                                     struct offset_fetch_response_groups *response);
/* Confirms that this coordinator has not been replaced; see coordinator_confirm. `wait->response` points to an int16_t,
 * which receives the error code. */
void group_coordinator_confirm(struct group_coordinator *groups, struct group_wait *wait);
/* The classic protocol's Heartbeat, which writes nothing and never waits. Returns the error code. */
int16_t group_coordinator_heartbeat(struct group_coordinator *groups, const struct heartbeat_request *request);
/* OffsetFetch for one group; the response is allocated in `arena`. The caller has resolved both the name and the id of
 * each topic. A topic with a zero id does not exist and has no offsets. With `implied`, the response also has the
 * implied offsets of baselines.h, as 0. */
void group_coordinator_fetch(struct group_coordinator *groups, const struct offset_fetch_request_groups *request,
                             bool implied, struct offset_fetch_response_groups *response, struct arena *arena);
/* Whether the group's offset in a partition of such a response is an implied one. */
bool group_coordinator_implies(const struct group_coordinator *groups, struct string group_id,
                               const struct offset_fetch_response_groups_topics *topic, int32_t partition);
/* Sets `own` and `outdated` in the rows of such a response; see copied_offsets.h. */
void group_coordinator_mark_own(const struct group_coordinator *groups, struct offset_fetch_response_groups *response);

/* Deletes an empty group and its offsets. wait->response points to an int16_t, which receives the error code. */
void group_coordinator_delete(struct group_coordinator *groups, struct string group_id, struct group_wait *wait);
/* OffsetDelete. The response must have an entry for each requested partition. Partitions of topics that the group
 * subscribes to get GROUP_SUBSCRIBED_TO_TOPIC. */
void group_coordinator_delete_offsets(struct group_coordinator *groups, const struct offset_delete_request *request,
                                      struct group_wait *wait);
void group_coordinator_describe(struct group_coordinator *groups, struct string group_id,
                                struct describe_groups_response_groups *answer, struct arena *arena);
/* Like group_coordinator_describe, these copy the description into `arena`, and set GROUP_ID_NOT_FOUND if the group
 * does not exist or is of another kind. */
void group_coordinator_describe_consumers(struct group_coordinator *groups, struct string group_id,
                                          struct consumer_group_describe_response_groups *answer, struct arena *arena);

void group_coordinator_describe_streams(struct group_coordinator *groups, struct string group_id,
                                        struct streams_group_describe_response_groups *answer, struct arena *arena);

void group_coordinator_describe_share(struct group_coordinator *groups, struct string group_id,
                                      struct share_group_describe_response_groups *answer, struct arena *arena);

/* ShareGroupHeartbeat. `wait` completes once the heartbeat's changes are committed to the log. */
void group_coordinator_share_heartbeat(struct group_coordinator *groups,
                                       const struct share_group_heartbeat_request *request,
                                       const struct group_client *client, struct group_wait *wait);
/* See share_group_note_connection. Does nothing if there is no such share group or member. */
void group_coordinator_share_connection(struct group_coordinator *groups, struct string group_id,
                                        struct string member_id, uint64_t connection, bool open);
/* The share group with this id, borrowed until the next call to this interface; NULL if there is none. */
const struct share_group *group_coordinator_share_group(const struct group_coordinator *groups, struct string group_id);
/* Starts to initialize the state of partitions that were added to the share group's topics. If it returns true, `wait`
 * completes later. False: there are none, or the group's state is being changed already. */
bool group_coordinator_grow_share_state(struct group_coordinator *groups, struct string id, struct group_wait *wait);
/* AlterShareGroupOffsets, which creates the group if necessary, and DeleteShareGroupOffsets. The response must have an
 * entry for each one of the request. Those without an error are carried out, and have the id of a topic of the loop's
 * current image. */
void group_coordinator_alter_share_offsets(struct group_coordinator *groups,
                                           const struct alter_share_group_offsets_request *request,
                                           struct group_wait *wait);
void group_coordinator_delete_share_offsets(struct group_coordinator *groups, struct string group_id,
                                            struct group_wait *wait);

/* The result of ListGroups, allocated in an arena. The entry added last comes first. */
struct group_list {
    struct group_listed {
        struct group_listed *next;
        struct list_groups_response_groups group;
    } *first;
    int32_t count;
};

/* Examines up to `count` groups from the cursor `*at`, initially 0, and adds those that pass the request's filters.
 * Returns false when no groups remain. */
bool group_coordinator_list(struct group_coordinator *groups, const struct list_groups_request *request, size_t *at,
                            size_t count, struct arena *arena, struct group_list *list);
/* A visitor of committed offsets. The callback's arguments are borrowed for the call. */
struct offset_scan {
    void (*group)(void *context, struct string group, int32_t members); /* optional; not for share groups */
    /* Optional, before each topic's offsets: whether the group has members, of which none subscribes to it. */
    void (*topic)(void *context, bool abandoned);
    void (*offset)(void *context, struct string group, const struct committed_topic *topic,
                   const struct committed_offset *offset);
    /* Optional: a topic that members subscribe to, with its offsets or NULL. Returns the partitions that it visited. */
    size_t (*subscribed)(void *context, struct string group, struct string name, const struct committed_topic *offsets);
    void *context;
};
/* Begins a scan of all groups of the serving coordinators. A service supports one scan at a time. */
void group_service_begin_scan(struct group_service *service);
/* Visits whole groups of the current scan, each once, until about `count` offsets have been visited. Returns false when
 * no groups remain. */
bool group_service_scan_offsets(struct group_service *service, const struct offset_scan *scan, size_t count);
/* Iterates over the loop's serving coordinators; see coordinators_next. */
struct group_coordinator *group_service_next(const struct group_service *service, size_t *at, bool *loading);

#endif
