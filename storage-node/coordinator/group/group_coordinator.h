/* The coordinator of groups: carries out what the rules of groups decide (group_step.h) on the partition of
 * __consumer_offsets that the group belongs to. On the loop of that partition.
 *
 * Requests wait as a struct group_wait; they are answered at the end of a turn, never inside a call. */
#ifndef COORDINATOR_GROUP_COORDINATOR_H
#define COORDINATOR_GROUP_COORDINATOR_H

#include "common/base/threshold.h"
#include "common/config/config.h"
#include "common/metadata/image.h"
#include "storage-node/coordinator/group/group_table.h"
#include "storage-node/coordinator/runtime/coordinator.h"

#include "wire/consumer_group_describe.h"
#include "wire/describe_groups.h"
#include "wire/list_groups.h"
#include "wire/offset_commit.h"
#include "wire/offset_delete.h"
#include "wire/offset_fetch.h"
#include "wire/streams_group_describe.h"

#define GROUP_TOPIC "__consumer_offsets"
/* Offsets in one batch. A larger commit, which may have a hundred thousand, is appended batch after batch. */
#define GROUP_COMMITS_PER_BATCH THRESHOLD("groups.commits_per_batch", 1024, 1, 3)

/* What may be set for a single streams group. */
enum streams_setting {
    STREAMS_SETTING_SESSION,
    STREAMS_SETTING_HEARTBEAT,
    STREAMS_SETTING_ASSIGNMENT,
    STREAMS_SETTING_DELAY,
    STREAMS_SETTING_STANDBYS,
    STREAMS_SETTING_COUNT
};

/* What the groups of one loop have in common. */
struct group_service {
    struct env *env;
    struct classic_limits limits;
    struct consumer_limits consumer;
    struct group_limits {
        int32_t least;
        int32_t most;
    } session_limits, heartbeat_limits, assignment_limits; /* of what is set for single groups */
    struct streams_limits streams;
    struct group_limits streams_limits[STREAMS_SETTING_COUNT]; /* likewise */
    bool assignors[ASSIGNOR_COUNT]; /* those that members may ask for */
    bool upgrades;   /* a classic group may become a consumer group while it has members, */
    bool downgrades; /* ... and the other way */
    struct image *const *image; /* of the loop, as it is now */
    int64_t retention_ms;
    uint64_t expiry_interval_ns;
    int32_t offset_metadata_max;
    struct list answered; /* of struct group_wait, until the turn ends */
    size_t pattern_jobs;  /* under way */
    uint64_t serials;     /* coordinators that there have been */
    struct env_hook response_hook;
    struct coordinators coordinators;
};

struct group_coordinator;

/* Borrows all for the service's life. */
void group_service_init(struct group_service *service, const struct config *config, struct env *env,
                        struct replica_set *replicas, struct image *const *image);
/* Answers everybody who waits; the node stops. */
void group_service_stop(struct group_service *service);
/* After that: whether nothing of it is under way any more. */
bool group_service_idle(const struct group_service *service);
/* When it is settled. */
void group_service_deinit(struct group_service *service);

/* The partition is online, or has another role: if it is one of __consumer_offsets that this node leads, its groups are
 * loaded. */
void group_service_on_role_change(struct group_service *service, const struct partition *partition);

/* A topic was deleted: what groups have committed there is taken back soon. */
void group_service_topic_deleted(struct group_service *service, struct uuid topic_id);

/* The partition of __consumer_offsets that a group belongs to, of `count`: the same as Kafka's clients and tools
 * expect. */
int32_t group_partition(struct string group_id, int32_t count);
/* The coordinator of a partition of that topic: 0, NOT_COORDINATOR, or COORDINATOR_LOAD_IN_PROGRESS. */
int16_t group_coordinator_find(struct group_service *service, struct uuid topic_id, int32_t partition,
                               struct group_coordinator **coordinator);

/* Each answers `wait`, whose response is that of the request. Requests are borrowed until then. */
void group_coordinator_join(struct group_coordinator *groups, const struct join_group_request *request,
                            const struct classic_client *client, struct group_wait *wait);
void group_coordinator_sync(struct group_coordinator *groups, const struct sync_group_request *request,
                            struct group_wait *wait);
void group_coordinator_leave(struct group_coordinator *groups, const struct leave_group_request *request,
                             struct group_wait *wait);
/* Commits those of the request's offsets whose answer has no error yet; the response has a row for each. Topics have
 * names and ids. */
void group_coordinator_commit(struct group_coordinator *groups, const struct offset_commit_request *request,
                              struct group_wait *wait);
/* Answers once what the heartbeat has changed is written down. */
void group_coordinator_consumer_heartbeat(struct group_coordinator *groups,
                                          const struct consumer_group_heartbeat_request *request,
                                          const struct classic_client *client, struct group_wait *wait);
/* The same for a streams group. Returns what its topology needs, until the end of the turn; NULL: there is none. */
const struct streams_plan *group_coordinator_streams_heartbeat(struct group_coordinator *groups,
                                                               const struct streams_group_heartbeat_request *request,
                                                               const struct classic_client *client,
                                                               struct group_wait *wait);
/* The same in the transaction of a producer: the offsets count when it commits. */
void group_coordinator_commit_in(struct group_coordinator *groups, const struct offset_commit_request *request,
                                 int64_t producer_id, int16_t producer_epoch, struct group_wait *wait);
/* Writes down how the producer's transaction has ended. */
void group_coordinator_end_transaction(struct group_coordinator *groups, const struct transaction_marker *marker,
                                       void (*done)(void *context, int16_t error), void *context);
/* In an answer for one group, those offsets that an open transaction may still change become errors (KIP-447). */
void group_coordinator_mark_unstable(const struct group_coordinator *groups,
                                     struct offset_fetch_response_groups *response);
/* Returns the error code. */
int16_t group_coordinator_heartbeat(struct group_coordinator *groups, const struct heartbeat_request *request);
/* Fills the answer for one group; topics have names and ids, what it shows lives in `arena`. Topics without an id are
 * none, and nothing is found for them. */
void group_coordinator_fetch(struct group_coordinator *groups, const struct offset_fetch_request_groups *request,
                             struct offset_fetch_response_groups *response, struct arena *arena);


/* Administration. Deletes a group without members; the response of `wait` is an int16_t, the error. */
void group_coordinator_delete(struct group_coordinator *groups, struct string group_id, struct group_wait *wait);
/* Deletes offsets of topics that the group does not read; the response has a row for each. */
void group_coordinator_delete_offsets(struct group_coordinator *groups, const struct offset_delete_request *request,
                                      struct group_wait *wait);
void group_coordinator_describe(struct group_coordinator *groups, struct string group_id,
                                struct describe_groups_response_groups *answer, struct arena *arena);
/* The same for a consumer group. */
void group_coordinator_describe_consumers(struct group_coordinator *groups, struct string group_id,
                                          struct consumer_group_describe_response_groups *answer, struct arena *arena);

void group_coordinator_describe_streams(struct group_coordinator *groups, struct string group_id,
                                        struct streams_group_describe_response_groups *answer, struct arena *arena);

/* Groups that were listed, newest first; in an arena. */
struct group_list {
    struct group_listed {
        struct group_listed *next;
        struct list_groups_response_groups group;
    } *first;
    int32_t count;
};

/* Looks at `count` groups, from `*at` on, which is 0 at first, and adds those that the request wants. False: these were
 * the last. */
bool group_coordinator_list(struct group_coordinator *groups, const struct list_groups_request *request, size_t *at,
                            size_t count, struct arena *arena, struct group_list *list);
/* Hears of all offsets that groups have committed; everything is borrowed for the call. */
struct offset_scan {
    void (*offset)(void *context, struct string group, const struct committed_topic *topic,
                   const struct committed_offset *offset);
    void *context;
};
/* Tells of `count` of them or a few more, whole groups from `*at` on, which is 0 at first. False: these were the last.
 * Groups that come and go between two calls may be told of twice, or not. */
bool group_coordinator_scan_offsets(const struct group_coordinator *groups, const struct offset_scan *survey,
                                    size_t *at, size_t count);
/* Whether the coordinator, found in an earlier turn, still serves. */
bool group_service_has(const struct group_service *service, const struct group_coordinator *groups);
/* The coordinators of the loop that serve; see coordinators_next. */
struct group_coordinator *group_service_next(const struct group_service *service, size_t *at, bool *loading);

#endif
