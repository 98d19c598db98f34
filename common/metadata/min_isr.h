/* The min.insync.replicas of one partition. Controllers, leaders and health checks all derive it here. */
#ifndef METADATA_MIN_ISR_H
#define METADATA_MIN_ISR_H

#include "common/metadata/image.h"

/* The replication factor with which a partition survives the loss of a disk and still accepts writes. */
#define SAFE_REPLICAS 3

/* Stands for a min.insync.replicas that nobody has set, and that therefore follows the number of replicas. */
#define MIN_ISR_UNSET 0

/* The minimum, at least 1, for a topic's `setting`. `replicas` excludes those that a reassignment is still adding, so
 * that a partition stays writable while it grows. */
static inline int32_t min_isr_for(int32_t setting, int32_t replicas)
{
    if (setting != MIN_ISR_UNSET) {
        return setting;
    }
    return replicas >= SAFE_REPLICAS ? SAFE_REPLICAS - 1 : 1;
}

static inline int32_t partition_image_min_isr(const struct partition_image *partition, int32_t setting)
{
    return min_isr_for(setting, partition->replica_count - partition->adding_count);
}

#endif
