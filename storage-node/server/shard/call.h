/* Runs a function on another shard, and another function back home when that shard has finished. Choose:
 *
 *     one shard, there and back                      shard_call (this file), which the others are built on
 *     the shards that own a request's partitions     shard_scatter (scatter.h)
 *     every shard, without a request                 shard_broadcast (broadcast.h)
 *     the shard of a group or a transactional id     coordinator_route (coordinator_route.h)
 *
 * A call allocates nothing and cannot fail or be cancelled. From shard_call until `done`, the call and the data that it
 * stands for belong to the target shard; the messages order the memory accesses, so no lock is needed. Messages from
 * one shard to another arrive in the order in which they were sent. */
#ifndef SERVER_CALL_H
#define SERVER_CALL_H

#include "storage-node/server/shard/shard.h"

/* Embedded in its owner, which sets all fields but `message`. It may be used again once `done` has been called. */
struct shard_call {
    struct env_message message;
    struct shard *home;
    struct shard *shard; /* the target; may be `home` */
    /* Called on the target, which calls shard_call_return exactly once: from `run` or later. While the node stops, the
     * home loop may have ended; the target may then free the call instead. */
    void (*run)(struct shard_call *call);
    void (*done)(struct shard_call *call); /* called on `home` */
    /* If the target is `home`, call `run` and `done` without messages. The call then overtakes the messages in the
     * shard's own queue, and `done` may run inside shard_call. */
    bool direct;
};

/* Call on the home shard. */
void shard_call(struct shard_call *call);
/* Call on the target shard, which must not touch the call afterwards. */
void shard_call_return(struct shard_call *call);

#endif
