/* The metrics of tiered storage, which only a node with a store has. Sizes cover the partitions that the node leads,
 * and are those of common/tier/status.h, so they agree with `millrace status`. */
#ifndef MONITOR_TIER_METRICS_H
#define MONITOR_TIER_METRICS_H

#include "common/env/store.h"
#include "common/metrics/exposition.h"
#include "storage-node/tier/cache/cache.h"
#include "storage-node/tier/report.h"
#include "storage-node/tier/tier.h"

/* One loop's part of a metrics snapshot. */
struct tier_snapshot {
    bool backups_stopped;
    bool configured; /* false: the node has no store, and the rest is zero */
    bool usable;
    struct tier_figures led;
    struct tier_counters uploads;
    struct tier_cache_counts cache;
    struct store_counters store; /* of the whole node */
    int64_t copy_age_ms;         /* -1: the loop leads no partition that is copied whole */
    uint64_t copy_failures;
    uint64_t copies_unconfirmed;
};

/* On the shard's loop. Sets all but `led`, which the walk over the partitions adds up. */
void tier_snapshot_take(struct tier_snapshot *snapshot, const struct shard *shard);
/* Adds a loop's snapshot to a total, which begins as a copy of the first loop's. */
void tier_snapshot_add(struct tier_snapshot *total, const struct tier_snapshot *loop);
void tier_metrics_write(const struct tier_snapshot *total, struct exposition *out);

#endif
