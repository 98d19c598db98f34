/* The metrics of damage, repairs and the scrub. */
#ifndef MONITOR_DAMAGE_METRICS_H
#define MONITOR_DAMAGE_METRICS_H

#include "storage-node/scrub/damage_report.h"

struct exposition;
struct node_view;

/* Of one shard. */
struct damage_snapshot {
    uint64_t replicas[REPAIR_STATE_COUNT];
    struct repair_counts counts;
};

/* On the set's loop. */
void damage_snapshot_take(struct damage_snapshot *snapshot, const struct replica_set *set);
void damage_metrics_write(const struct node_view *view, struct exposition *out);

#endif
