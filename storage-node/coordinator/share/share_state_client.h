/* Sends requests about the state of share-partitions to their share coordinators, whichever node or loop those are on,
 * and retries them for a few seconds. A client belongs to one loop. The calls of one loop iteration share one request
 * per node and API.
 *
 * Each attempt of a read or write carries a higher sequence number than the last, and the coordinator refuses one that
 * has been overtaken. So a request that was given up on never takes effect after a later one of the same loop. */
#ifndef COORDINATOR_SHARE_STATE_CLIENT_H
#define COORDINATOR_SHARE_STATE_CLIENT_H

#include "common/env/env.h"
#include "common/metadata/image.h"
#include "storage-node/coordinator/share/share_state.h"

#define SHARE_STATE_CLIENT_ID "share-state"

struct peer_settings;
struct share_state_attempt;
struct share_state_client;

/* With the fields of share_state_call.state that each one sends. The first four complete once they are committed. */
enum share_state_operation {
    SHARE_STATE_INITIALIZE, /* generation, state_epoch, start_offset */
    SHARE_STATE_READ,       /* leader_epoch */
    SHARE_STATE_WRITE,      /* all; the change is applied as by share_state_apply */
    SHARE_STATE_DELETE,     /* generation */
    SHARE_STATE_SUMMARIZE,  /* none; the result has no batches, and is SHARE_STATE_NONE if there is no state */
    SHARE_STATE_END_OFFSET, /* none; asks the partition's leader, once, for its high watermark: for the lag */
    SHARE_STATE_LOG_START,  /* none; asks the partition's leader, once, for its log start offset: in start_offset */
    SHARE_STATE_OPERATIONS,
};

/* Embedded in its owner, which zeroes it once and sets the public fields. The group id and the batches are borrowed,
 * and like the fields must not change until `done` or the cancellation. */
struct share_state_call {
    enum share_state_operation operation;
    struct share_key key;
    struct share_state state;
    /* Called once, never inside share_state_send. It may send and cancel calls, and free this one. `result` is borrowed
     * for the call, and is filled after a successful read or summary. Errors:
     *
     *     FENCED_LEADER_EPOCH          a later leader of the partition has read the state
     *     FENCED_STATE_EPOCH           the state was reset or deleted since this leader read it, or it has a later
     *                                  generation
     *     UNKNOWN_TOPIC_OR_PARTITION   a read found no state: the group coordinator has not initialized it
     *     INVALID_REQUEST              the change is malformed or too large
     *     COORDINATOR_NOT_AVAILABLE    no answer in time, or the node stops; the call may have taken effect */
    void (*done)(struct share_state_call *call, int16_t error, const struct share_state *result);
    struct share_state_attempt *attempt; /* private; NULL unless the call is under way */
};

struct share_state_client_options {
    struct env *env;
    int32_t node_id;
    const struct peer_settings *network; /* copied */
    void (*create_topic)(void *context); /* asks for __share_group_state, which the metadata lacks */
    void *context;
};

struct share_state_client *share_state_client_create(const struct share_state_client_options *options);
/* Takes a reference to the metadata image. */
void share_state_client_set_image(struct share_state_client *client, const struct image *image);
/* Starts closing the connections. Calls under way, and later ones, fail soon afterwards. */
void share_state_client_stop(struct share_state_client *client);
/* After the stop: whether the client has no call or connection left, so that it may be destroyed. */
bool share_state_client_idle(const struct share_state_client *client);
void share_state_client_destroy(struct share_state_client *client);

/* The call must not be under way. */
void share_state_send(struct share_state_client *client, struct share_state_call *call);
/* `done` is not called, but the request may still take effect. Does nothing if the call is not under way. */
void share_state_cancel(struct share_state_call *call);

#endif
