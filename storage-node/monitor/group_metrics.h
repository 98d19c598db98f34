/* Writes the consumer lag metrics. Names with the label `group` are kafka-lag-exporter's, those with `consumergroup`
 * kafka_exporter's, and both keep their owners' meanings. The millrace_ ones agree with `millrace group lag`.
 * An unknown value has no series. */
#ifndef MONITOR_GROUP_METRICS_H
#define MONITOR_GROUP_METRICS_H

#include "common/metrics/exposition.h"
#include "storage-node/lag/lag_table.h"

/* The bytes of /metrics that all groups together may use. Beyond that, only the groups that lag most have series. */
#define GROUP_METRICS_BYTES ((size_t)380 << 10)

/* In both functions `table` may be NULL if no lag is known yet. `now_ms` is the wall clock. */
void group_metrics_write(const struct lag_table *table, int64_t now_ms, struct exposition *out);
void group_metrics_write_partitions(const struct lag_table *table, int64_t now_ms, struct exposition *out);

#endif
