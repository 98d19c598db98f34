/* A partition's leader, epochs, replicas and ISR, as the metadata describes them to a node that hosts a replica. */
#ifndef REPLICA_PARTITION_ROLE_H
#define REPLICA_PARTITION_ROLE_H

#include "common/base/ids.h"
#include "common/metadata/log_starts.h"

#include <stdbool.h>
#include <stdint.h>

#define PARTITION_REPLICAS_MAX 32

struct remote_log;

/* What a replica must know about mirroring. It changes only together with the leader epoch. */
struct mirror_role {
    bool active;              /* the log is a copy of another cluster's partition, and takes no other writes */
    int32_t first_own_epoch;  /* after promotion: the batches of lower epochs were copied; otherwise 0 */
    int64_t undeleted_end;    /* or the end of an undeleted whole copy, which may be a mirror's; otherwise 0 */
    int64_t producer_ids_end; /* with either: copied producers with lower ids may collide with this cluster's */
    int32_t cut_epoch;        /* after a reversal, also once promoted: the source's first own epoch; otherwise 0 */
    int64_t cut_offset;       /* ... and the offset at which that begins there */
    int64_t cut_end;          /* ... and the end of the records here that are discarded */
};

struct partition_role {
    bool leader;          /* this node is the leader */
    bool lost;            /* the controllers know that this node's replica has lost records; it does not lead */
    bool has_eligible;    /* there are eligible leader replicas outside the ISR (KIP-966) */
    uint32_t eligible;    /* which ones, by index in `replicas`; it may lag behind `has_eligible` */
    int32_t leader_id;    /* -1: no leader */
    int32_t leader_epoch;
    int32_t partition_epoch;
    int32_t unclean_epoch; /* see image_unclean_epoch */
    /* Both counts are at most PARTITION_REPLICAS_MAX, and replica_count includes this node. If both are 0, this node
     * has the only replica. */
    int16_t replica_count;
    int16_t isr_count;
    int16_t adding_count; /* how many of the replicas a reassignment is adding, whether in sync or not */
    struct log_start log_start; /* as DeleteRecords has set it */
    bool holds_removed;         /* removed records wait for their backup (common/tier/removals.h), ... */
    int64_t held_start;         /* ... from this offset on */
    struct mirror_role mirror;
    const struct remote_log *remote; /* remote_log.h; NULL: the topic has never used the store */
    const int32_t *replicas;
    const int32_t *isr;
};

/* Whether node `id` is in the ISR or the ELR. False for an only replica, whose lists are empty. */
static inline bool role_is_electable(const struct partition_role *role, int32_t id)
{
    for (int16_t i = 0; i < role->replica_count; i++) {
        if (role->replicas[i] == id && (role->eligible >> i & 1U) != 0) {
            return true;
        }
    }
    return ids_have(role->isr, role->isr_count, id);
}

#endif
