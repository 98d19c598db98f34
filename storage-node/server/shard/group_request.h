/* Routes a request to a group's coordinator, on the loop that owns the group's partition of __consumer_offsets. The
 * request may wait there for a long time. Only the coordinator ends that wait: neither memory pressure nor a closed
 * connection cancels it. */
#ifndef SERVER_GROUP_REQUEST_H
#define SERVER_GROUP_REQUEST_H

#include "storage-node/server/shard/shard.h"

/* The partition of an internal topic that stores a group or a transactional id, and its leader. */
struct coordinator_location {
    struct uuid topic_id;
    int32_t partition;
    int32_t leader;
    int16_t error; /* COORDINATOR_NOT_AVAILABLE: the topic does not exist, or the partition has no leader */
};

struct coordinator_location group_location_find(const struct image *image, struct string group_id);
/* Like group_location_find, for any coordinator's `key` and internal `topic`. */
struct coordinator_location coordinator_location_find(const struct image *image, struct string topic,
                                                      struct string key);

/* The sender's client id and host, which a group records for a joining member. Allocated in the request's arena. */
struct group_client *group_request_client(struct rpc_request *request);

struct group_request {
    struct rpc_request *request;
    struct group_wait wait;                /* by default its `answered` completes the request */
    struct group_coordinator *coordinator; /* valid only on the loop that owns the group */
    struct coordinator_location place;
    void *context; /* for the handler's use */
    void (*run)(struct group_request *group, int16_t error);
    /* Only for a request about several groups; `number` is the index of the current one. */
    int32_t number;
    int32_t count;
    const struct coordinator_location *places;
    void (*finish)(struct group_request *group);
};

/* Starts a request about one group; call it on the request's own loop. `run` is called on the loop that owns the group,
 * and either completes the request or passes group->wait to the coordinator. If `run` gets an error (NOT_COORDINATOR,
 * COORDINATOR_LOAD_IN_PROGRESS), it may be on any loop, has no coordinator and only completes the request. */
void group_request_start(struct rpc_request *request, struct string group_id, void *context,
                         void (*run)(struct group_request *group, int16_t error));
/* Starts a request about several groups; `count` must be at least 1. `each` is called for one group after the other,
 * like `run` of group_request_start, and must call group_request_next on the same loop, at once or later. After the
 * last group `finish` is called, on any loop, to complete the request. */
void group_request_start_all(struct rpc_request *request, const struct string *group_ids, int32_t count, void *context,
                             void (*each)(struct group_request *group, int16_t error),
                             void (*finish)(struct group_request *group));
void group_request_next(struct group_request *group);

#endif
