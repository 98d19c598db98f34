/* Whether a partition forbids stopping one of its in-sync replicas. The console and `millrace node restart-check` both
 * decide by it. */
#ifndef METADATA_RESTART_RULE_H
#define METADATA_RESTART_RULE_H

#include "common/metadata/min_isr.h"

/* `in_sync` counts the replica that is to stop. `replicas` does not count those that a reassignment is still adding.
 * True: the partition would lose its leader, or refuse writes with acks=all. */
static inline bool partition_blocks_restart(int32_t in_sync, int32_t replicas, int32_t min_isr)
{
    return in_sync <= min_isr_for(min_isr, replicas) && in_sync <= replicas;
}

#endif
