/* Collects the ISR change proposals of all loops and sends them to the active controller in AlterPartition requests
 * (KIP-497, KIP-903). The sender has its own connection: producers may be waiting for an ISR change, which must not
 * queue behind a forwarded CreateTopics. One request is in flight at a time; proposals that arrive meanwhile go into
 * the next. Runs on the first loop. */
#ifndef CLUSTER_ALTER_PARTITION_SENDER_H
#define CLUSTER_ALTER_PARTITION_SENDER_H

#include "common/base/list.h"
#include "common/base/uuid.h"
#include "common/env/env.h"
#include "storage-node/replica/followers.h"

struct controller_link;
struct alter_partition_sender;
struct rpc_channel;

/* One proposal and its outcome. Embedded in its owner. */
struct isr_proposal {
    struct list link;
    void (*done)(struct isr_proposal *proposal); /* called once, on the first loop */
    struct uuid topic_id;
    int32_t partition;
    int32_t leader_epoch;
    int32_t partition_epoch; /* the epoch that the proposal is based on; with `committed`, the resulting epoch */
    bool committed;          /* true: `isr` is the committed ISR; false: see `answer` */
    bool has_eligible;       /* with `committed`: see struct partition_role */
    enum isr_result answer;
    int16_t isr_count; /* a proposal omits the leader; a committed ISR includes it */
    struct isr_member isr[PARTITION_REPLICAS_MAX];
};

struct alter_partition_sender *alter_partition_sender_create(struct env *env, int32_t node_id,
                                                             struct controller_link *link, uint32_t timeout_ms);
/* Queues the proposal and borrows it until its `done` is called. A stopping sender calls that at once. */
void alter_partition_sender_add(struct alter_partition_sender *sender, struct isr_proposal *proposal);
/* The channel to the active controller, for other requests that must go there directly; the sender owns it. Close it
 * when the controller has rejected a whole request, which means that another controller is active or that this node's
 * registration is lost. */
struct rpc_channel *alter_partition_sender_channel(struct alter_partition_sender *sender);
/* Fails all proposals and closes the connection. Calls `done`, possibly at once, when nothing is in flight any more. */
void alter_partition_sender_stop(struct alter_partition_sender *sender, void (*done)(void *context), void *context);
void alter_partition_sender_destroy(struct alter_partition_sender *sender); /* after the stop's `done` */

#endif
