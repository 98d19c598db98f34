/* A partition's leader, epochs, replicas and ISR, as the metadata describes them to a node that hosts a replica. */
#ifndef REPLICA_PARTITION_ROLE_H
#define REPLICA_PARTITION_ROLE_H

#include "common/metadata/log_starts.h"

#include <stdbool.h>
#include <stdint.h>

#define PARTITION_REPLICAS_MAX 32

struct partition_role {
    bool leader;          /* this node is the leader */
    bool lost;            /* the controllers know that this node's replica has lost records; it does not lead */
    bool has_eligible;    /* there are eligible leader replicas outside the ISR (KIP-966) */
    int32_t leader_id;    /* -1: no leader */
    int32_t leader_epoch;
    int32_t partition_epoch;
    /* Both counts are at most PARTITION_REPLICAS_MAX, and replica_count includes this node. If both are 0, this node
     * has the only replica. */
    int16_t replica_count;
    int16_t isr_count;
    int16_t adding_count; /* how many of the replicas a reassignment is adding, whether in sync or not */
    struct log_start log_start; /* as DeleteRecords has set it */
    const int32_t *replicas;
    const int32_t *isr;
};

#endif
