/* What a shard reports about tiered storage, for `millrace status`, the console and the metrics. */
#ifndef NODE_TIER_REPORT_H
#define NODE_TIER_REPORT_H

#include "common/tier/status.h"
#include "storage-node/server/shard/shard.h"

struct problems;

/* False unless the partition is tiered and this shard leads it. `status->error` is borrowed until the caller returns to
 * the loop. */
bool tier_report_partition(const struct shard *shard, const struct partition *partition,
                           struct tier_partition_status *status);
/* Adds a notice if the node cannot use the cluster's store. On the first shard. */
void tier_report_problems(const struct shard *shard, struct problems *problems);
/* Adds a problem and returns true if the shard knows of records in the store that it cannot read. Otherwise it may
 * add a notice about records that were given up. */
bool tier_report_unreadable(const struct shard *shard, struct problems *problems);

#endif
