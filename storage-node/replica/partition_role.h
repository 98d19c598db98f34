/* What the metadata says of a partition to a node that has a replica of it. */
#ifndef REPLICA_PARTITION_ROLE_H
#define REPLICA_PARTITION_ROLE_H

#include <stdbool.h>
#include <stdint.h>

#define PARTITION_REPLICAS_MAX 32

struct partition_role {
    bool leader;          /* this node is */
    bool lost;            /* the controllers know that this node's replica has lost records: it does not lead */
    bool has_eligible;    /* the controllers may elect a replica outside the ISR as one that lacks nothing (KIP-966) */
    int32_t leader_id;    /* -1: nobody leads it */
    int32_t leader_epoch;
    int32_t partition_epoch;
    /* This node among them; at most PARTITION_REPLICAS_MAX. With 0 of both this node is the only one. */
    int16_t replica_count;
    int16_t isr_count;
    int16_t adding_count; /* of the replicas: those that a move or a larger factor adds, in sync or not yet */
    const int32_t *replicas;
    const int32_t *isr;
};

#endif
