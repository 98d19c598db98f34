/* Wishes of this node's partitions for other in-sync replicas (ISR), gathered from all loops into AlterPartition
 * (KIP-497, KIP-903). They have a connection of their own to the active controller: producers may wait for the answer,
 * which is not to come behind a CreateTopics. One request is under way; what comes meanwhile goes with the next. On the
 * first loop. */
#ifndef CLUSTER_ALTER_PARTITION_SENDER_H
#define CLUSTER_ALTER_PARTITION_SENDER_H

#include "common/base/list.h"
#include "common/base/uuid.h"
#include "common/env/env.h"
#include "storage-node/replica/followers.h"

struct controller_link;
struct alter_partition_sender;
struct rpc_client;

/* One wish, and what came of it. Made by the partition's loop, which gets it back. */
struct isr_proposal {
    struct env_message message;
    struct list link;
    void *owner;
    void (*done)(struct isr_proposal *report); /* on the first loop */
    struct uuid topic_id;
    int32_t partition;
    int32_t leader_epoch;
    int32_t partition_epoch; /* that the wish builds on; if `committed` the one that came of it */
    bool committed;          /* `isr` is now the ISR; else see `answer` */
    bool has_eligible;       /* with `committed`: as in struct partition_role */
    enum isr_result answer;
    int16_t isr_count; /* of a wish without the leader, of what is committed with it */
    struct isr_member isr[PARTITION_REPLICAS_MAX];
};

struct alter_partition_sender *alter_partition_sender_create(struct env *env, int32_t node_id,
                                                             struct controller_link *link, uint32_t timeout_ms);
/* Borrows it until `done`. */
void alter_partition_sender_add(struct alter_partition_sender *reports, struct isr_proposal *report);
/* The connection to the active controller, for what else has to reach it itself; NULL: it is being made. Borrowed for
 * the turn. */
struct rpc_client *alter_partition_sender_client(struct alter_partition_sender *reports);
/* It refused a whole request: another controller is the active one, or our registration is lost. */
void alter_partition_sender_reconnect(struct alter_partition_sender *reports);
/* Ends all wishes; `done` is called when nothing is left. */
void alter_partition_sender_stop(struct alter_partition_sender *reports, void (*done)(void *context), void *context);
void alter_partition_sender_destroy(struct alter_partition_sender *reports); /* after done */

#endif
