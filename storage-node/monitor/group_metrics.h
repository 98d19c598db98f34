/* Writes the consumer lag metrics. The names are those of kafka-lag-exporter for whole groups and of kafka_exporter for
 * partitions. An unknown value has no series. */
#ifndef MONITOR_GROUP_METRICS_H
#define MONITOR_GROUP_METRICS_H

#include "common/metrics/exposition.h"
#include "storage-node/lag/lag_table.h"

/* The bytes of /metrics that all groups together may use. Beyond that, only the groups that lag most have series. */
#define GROUP_METRICS_BYTES ((size_t)300 << 10)

/* In both functions `table` may be NULL if no lag is known yet. `now_ms` is the wall clock. */
void group_metrics_write(const struct lag_table *table, int64_t now_ms, struct exposition *out);
void group_metrics_write_partitions(const struct lag_table *table, int64_t now_ms, struct exposition *out);

#endif
