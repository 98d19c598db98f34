/* Reaches coordinators of any kind. A key (a group id, a transactional id or a share_key_text) is hashed to a
 * partition of the kind's internal topic, and the coordinator runs on the shard that owns that partition, on the node
 * that leads it.
 *
 * To add a kind: give it a key type here and a row in coordinator_route.c. FindCoordinator then serves it too. */
#ifndef SERVER_COORDINATOR_ROUTE_H
#define SERVER_COORDINATOR_ROUTE_H

#include "storage-node/server/shard/call.h"

/* The values are those of FindCoordinator. */
enum coordinator_key_type {
    COORDINATOR_KEY_GROUP,
    COORDINATOR_KEY_TRANSACTION,
    COORDINATOR_KEY_SHARE,
    COORDINATOR_KEY_TYPES,
};

/* The partition of an internal topic that stores a key, and its leader. */
struct coordinator_location {
    enum coordinator_key_type type;
    struct uuid topic_id;
    int32_t partition;
    int32_t leader;
    int32_t leader_epoch; /* the coordinator epoch */
    int16_t error; /* COORDINATOR_NOT_AVAILABLE: the topic does not exist, or the partition has no leader */
};

struct string coordinator_topic(enum coordinator_key_type type);
struct coordinator_location coordinator_location_find(const struct image *image, enum coordinator_key_type type,
                                                      struct string key);

/* Embedded in its owner, which sets `location`, `run`, `call.home`, and either `request` or `call.done`. */
struct coordinator_route {
    struct shard_call call; /* `call.shard` is the coordinator's shard */
    struct coordinator_location location;
    /* The request that moves to the coordinator's shard, so that it can be completed and its arena be used there; its
     * handler_state is taken over. NULL: only `call` goes there, and must return with shard_call_return. */
    struct rpc_request *request;
    /* Called on the coordinator's shard. With an error (NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS), `coordinator`
     * must not be used. */
    void (*run)(struct coordinator_route *route, void *coordinator, int16_t error);
};

/* Call on the shard that has the request. Returns false, and does nothing, if this node does not lead the location. */
bool coordinator_route(struct coordinator_route *route);

/* A listing of everything that this node coordinates. Embedded in its owner, which zeroes it and sets the first three
 * fields. The request visits the shards one after the other, so the callbacks may use its arena. */
struct coordinator_listing {
    enum coordinator_key_type type;
    /* Lists some entries from `*cursor` on, which starts at 0. Returns true to continue in the next loop iteration. */
    bool (*list)(struct coordinator_listing *listing, struct rpc_request *request, void *coordinator, size_t *cursor);
    /* Called on any shard to complete the request. */
    void (*finish)(struct coordinator_listing *listing, struct rpc_request *request);
    bool incomplete; /* a coordinator was loading, or ended while it was listed */
    /* Private. */
    void *coordinator; /* being listed; NULL: take the next one */
    size_t position;
    size_t cursor;
};

void coordinator_listing_start(struct coordinator_listing *listing, struct rpc_request *request);

#endif
