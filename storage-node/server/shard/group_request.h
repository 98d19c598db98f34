/* A request to the coordinator of a group: it goes to the loop that owns the group's partition of __consumer_offsets,
 * and may wait there for long. What waits there is not ended by pressure on memory, only by its group. */
#ifndef SERVER_GROUP_REQUEST_H
#define SERVER_GROUP_REQUEST_H

#include "storage-node/server/shard/shard.h"

/* The partition of __consumer_offsets that a group belongs to. */
struct coordinator_location {
    struct uuid topic_id;
    int32_t partition;
    int32_t leader;
    int16_t error; /* COORDINATOR_NOT_AVAILABLE: there is no such topic, or nobody leads the partition */
};

struct coordinator_location group_location_find(const struct image *image, struct string group_id);
/* The same for what another kind of coordinator knows by `key`, on the partitions of `topic`. */
struct coordinator_location coordinator_location_find(const struct image *image, struct string topic,
                                                      struct string key);

/* Who sends the request, for a group that he joins; in the request's arena. */
struct classic_client *group_request_client(struct rpc_request *request);

struct group_request {
    struct rpc_request *request;
    struct group_wait wait;                /* completes the request when it is answered */
    struct group_coordinator *coordinator; /* of the loop that is visited */
    struct coordinator_location place;
    void *context; /* the handler's */
    void (*run)(struct group_request *group, int16_t error);
    /* Of a request about several groups. */
    int32_t number;
    int32_t count;
    const struct coordinator_location *places;
    void (*finish)(struct group_request *group);
};

/* For a request about one group, on the request's own loop: `run` is called where the group is, to complete the request
 * or to have the coordinator answer group->wait. With an error (NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS) there is
 * no coordinator, and only the answer is to be completed; on any loop. */
void group_request_start(struct rpc_request *request, struct string group_id, void *context,
                         void (*run)(struct group_request *group, int16_t error));
/* The same for a request about several groups: `each` is called for one after the other, where it is, with its number;
 * it ends with group_request_next, at once or later, but on that loop. `finish` completes the request, on any loop.
 * There must be a group. */
void group_request_start_all(struct rpc_request *request, const struct string *group_ids, int32_t count, void *context,
                             void (*each)(struct group_request *group, int16_t error),
                             void (*finish)(struct group_request *group));
void group_request_next(struct group_request *group);

#endif
